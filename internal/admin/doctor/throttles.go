package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// Throttle is a replication throttle setting that no reassignment in progress needs.
type Throttle struct {
	// Entity names the throttled topic or broker for the user. Selector holds the flags of `odradek
	// config` that select the same entity.
	Entity, Selector string
	Key, Value       string
	// ByCommand is set if one of odradek's commands set the throttle for a reassignment and did not
	// remove it.
	ByCommand bool
}

// leftThrottles reports throttles that remain after their reassignments have ended. A throttle that
// lists individual replicas is always a leftover, whichever tool set it, and gets a warning. A rate
// or the wildcard list "*" may be an operator's policy, and gets only advice unless an odradek
// command set it.
func leftThrottles(c *Cluster) (found []Finding) {
	const effect = "a replica that has to catch up may be slowed down"
	var entities []string
	for _, t := range c.Throttles {
		if t.ByCommand {
			entities = append(entities, t.Entity)
			continue
		}
		remove := fmt.Sprintf("odradek config --alter %s --delete-config %s", t.Selector, t.Key)
		if strings.HasSuffix(t.Key, ".replicas") && t.Value != "*" {
			found = append(found, Finding{Warning, fmt.Sprintf("%s has %s set, although none of these replicas is being moved: %s", t.Entity, t.Key, effect), "Remove it: " + remove})
		} else {
			found = append(found, Finding{Advice, fmt.Sprintf("%s=%s is set for %s, and no move needs it", t.Key, t.Value, t.Entity), "If that is not intended: " + remove})
		}
	}
	if entities = slices.Compact(entities); len(entities) > 0 {
		found = slices.Insert(found, 0, Finding{Warning, fmt.Sprintf("replication is still throttled for moves that have ended (%s): %s", list(entities), effect),
			"Remove the throttles and restore the earlier values: odradek cluster unthrottle"})
	}
	return found
}
