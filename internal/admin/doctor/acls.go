package doctor

import (
	"fmt"
	"slices"
	"strings"

	"odradek/broker/config"
)

// ACL is the part of an ACL that is checked.
type ACL struct {
	Principal string
	Denies    bool
}

// ineffectiveACLs reports the ACLs that match no client, on all nodes or on some.
func ineffectiveACLs(c *Cluster) []Finding {
	var with, without []int32
	for _, n := range c.Nodes {
		switch {
		case n.NoBroker || len(n.Settings) == 0:
		case ReadsGroups(n.Settings):
			with = append(with, n.ID)
		default:
			without = append(without, n.ID)
		}
	}
	// If no node shows its settings, groups may be in use.
	found := ExamineACLs(c.ACLs, len(with) > 0 || len(without) == 0)
	if len(with) > 0 && len(without) > 0 {
		found = append(found, Finding{Warning, "the ACLs for groups, including DENY rules, have no effect on " + nodes(without),
			"Set " + config.GroupsClaim + " as on " + nodes(with)})
	}
	return found
}

// ReadsGroups reports whether a node's settings enable authorization by group on any listener.
func ReadsGroups(settings map[string]string) bool {
	for key, value := range settings {
		if strings.HasSuffix(key, config.GroupsClaim) && strings.TrimSpace(value) != "" {
			return true
		}
	}
	return false
}

// ExamineACLs reports the principals that no client can have. On Kafka, a plug-in can provide them.
func ExamineACLs(acls []ACL, readsGroups bool) []Finding {
	urgency, consequence := Advice, ""
	types, remedy := "User", "Replace them by ACLs for each user, or set "+config.GroupsClaim+" if tokens name the groups"
	if readsGroups {
		types, remedy = "User or Group", "Replace them by ACLs for users or groups"
	}
	var principals []string
	for _, acl := range acls {
		if strings.HasPrefix(acl.Principal, "User:") || readsGroups && strings.HasPrefix(acl.Principal, "Group:") {
			continue
		}
		principals = append(principals, acl.Principal)
		if acl.Denies {
			urgency, consequence = Warning, ", and their DENY rules restrict no client"
		}
	}
	if len(principals) == 0 {
		return nil
	}
	slices.Sort(principals)
	return []Finding{{urgency, fmt.Sprintf("the ACLs for %s never match, because every principal has the type %s%s", list(slices.Compact(principals)), types, consequence),
		remedy + "; odradek acl --list shows them"}}
}
