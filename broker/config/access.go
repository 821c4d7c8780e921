package config

import (
	"strings"
	"time"
)

// Access configures authorization on a node.
type Access struct {
	Authorizer    string // empty disables ACLs, and everything is allowed
	SuperUsers    string // separated by semicolons
	AllowUnlisted bool   // allow all operations on resources without ACLs
	StaleMax      time.Duration
}

// standardAuthorizer is the value of authorizer.class.name that enables ACLs, as in Kafka.
const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

var accessKeys = table(func(a *Access) []Key {
	return []Key{
		{Name: "authorizer.class.name", Field: &a.Authorizer, Type: String, Default: "", Rule: oneOf("", standardAuthorizer), Importance: Low, Agreement: OfAccess,
			Doc: "Set to Kafka's StandardAuthorizer class name to enable ACLs. If it is empty, every client that can connect may do everything."},
		{Name: "super.users", Field: &a.SuperUsers, Type: String, Default: "", Rule: principals, Importance: Medium, Agreement: OfAccess, WhenSet: true,
			Doc: "Principals that are allowed every operation, separated by semicolons. The nodes' own principal must be one of them."},
		{Name: "allow.everyone.if.no.acl.found", Field: &a.AllowUnlisted, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfAccess, WhenSet: true,
			Doc: "Allows every user all operations on resources that have no ACLs."},
		{Name: "acl.stale.max.ms", Field: &a.StaleMax, Never: true, Type: Long, Default: "-1", Importance: Low, Agreement: OfAccess, WhenSet: true,
			Doc: "How long a node that cannot reach the active controller keeps using its current ACLs. After that, it closes the connections of all but super users. A negative value means no limit, as in Kafka."},
	}
})

// principals allows a list of TYPE:NAME principals.
var principals = Rule{"principals, as User:admin;User:broker", func(value any) string {
	for _, each := range SplitPrincipals(value.(string)) {
		if kind, _, ok := strings.Cut(each, ":"); !ok || kind == "" {
			return each + " is not a principal: it needs a type and a name, as User:admin"
		}
	}
	return ""
}}

// SplitPrincipals splits a list of principals in the format of super.users.
func SplitPrincipals(text string) (all []string) {
	for each := range strings.SplitSeq(text, ";") {
		if each = strings.TrimSpace(each); each != "" {
			all = append(all, each)
		}
	}
	return all
}
