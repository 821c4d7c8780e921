package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// ACL is the part of an ACL that is checked.
type ACL struct {
	Principal string
	Denies    bool
}

func ineffectiveACLs(c *Cluster) []Finding { return ExamineACLs(c.ACLs) }

// ExamineACLs reports the principals that no client can have. On Kafka, a plug-in can provide them.
func ExamineACLs(acls []ACL) []Finding {
	urgency, consequence := Advice, ""
	var principals []string
	for _, acl := range acls {
		if strings.HasPrefix(acl.Principal, "User:") {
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
	return []Finding{{urgency, fmt.Sprintf("the ACLs for %s never match, because every principal has the type User%s", list(slices.Compact(principals)), consequence),
		"Replace them by ACLs for each user; odradek acl --list shows them"}}
}
