package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// A condition is why a node does not keep its replicas in sync. Its fields are formats for a list of
// nodes.
type condition struct{ singular, plural, remedy string }

var (
	withoutBrokerRole = condition{"%s is not a broker", "%s are not brokers", "Run %s with the broker role, or move the replicas to other nodes"}
	stopped           = condition{"%s is down", "%s are down", "Start %s"}
	silent            = condition{"%s does not respond", "%s do not respond", "Check the machine, process and network of %s"}
	fenced            = condition{"%s is running but fenced", "%s are running but fenced", "Read the logs of %s and of the active controller, and check the network between them"}
	withoutMetadata   = condition{fenced.singular, fenced.plural, "See the damaged metadata log, which may keep %s from catching up"}
	behind            = condition{"replicas on %s have not caught up", "replicas on %s have not caught up", "If they don't catch up, look for errors and throttling in the log of %s"}
)

func (c *Cluster) conditionOf(id int32) condition {
	switch n, reason := c.node(id), strings.ReplaceAll(string(c.Verdicts.Of(id).Reason), "%", "%%"); {
	case n.NoBroker:
		return withoutBrokerRole
	case reason != "":
		return condition{"%s is unhealthy (" + reason + ")", "%s are unhealthy (" + reason + ")", "Repair %s"}
	case n.Responds && c.hasDamagedMetadata():
		return withoutMetadata
	case n.Responds:
		return fenced
	case n.Unreachable || n.Silent:
		return silent
	case n.Down:
		return stopped
	}
	return behind
}

// explainOutOfSync returns the reason why the replicas on some nodes are out of sync, and a remedy.
func (c *Cluster) explainOutOfSync(outOfSync []int32) (reason, remedy string) {
	var reasons, remedies []string
	for _, id := range outOfSync {
		own := c.conditionOf(id)
		alike := slices.DeleteFunc(slices.Clone(outOfSync), func(other int32) bool { return c.conditionOf(other) != own })
		if alike[0] == id {
			reasons = append(reasons, fmt.Sprintf(english.PluralWord(len(alike), own.singular, own.plural), nodes(alike)))
			remedies = append(remedies, fmt.Sprintf(own.remedy, nodes(alike)))
		}
	}
	return strings.Join(reasons, ", and "), strings.Join(remedies, ". ")
}
