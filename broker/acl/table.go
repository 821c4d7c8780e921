package acl

import (
	"net/netip"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/persistent"
	"odradek/broker/base/strset"
	"odradek/broker/metadata"
)

// Principal is the identity of a client, such as type User with name alice.
type Principal struct{ Type, Name string }

// everyone is the principal whose ACLs apply to all principals.
var everyone = Principal{"User", "*"}

// ParsePrincipal parses a principal such as "User:alice". The name may contain colons.
func ParsePrincipal(text string) (p Principal, ok bool) {
	p.Type, p.Name, ok = strings.Cut(text, ":")
	return p, ok && p.Type != ""
}

// String returns the principal as it is written in ACLs.
func (p Principal) String() string { return p.Type + ":" + p.Name }

// ClusterName is the name of the one resource of type CLUSTER.
const ClusterName = "kafka-cluster"

// Options holds a node's authorization settings.
type Options struct {
	// SuperUsers may do everything (super.users).
	SuperUsers []Principal
	// AllowUnlisted allows all operations on resources that have no ACLs
	// (allow.everyone.if.no.acl.found).
	AllowUnlisted bool
	// UpToDate returns the last time at which the ACLs were known to be current. They count as
	// stale once that time is more than StaleMax ago (acl.stale.max.ms). If UpToDate is nil, the
	// ACLs are never stale.
	UpToDate func() time.Time
	StaleMax time.Duration
}

// Action is an operation that a principal wants to perform on a resource.
type Action struct {
	Principal Principal
	// Host is the client's address, without a zone and never an IPv4-mapped IPv6 address. It is the
	// zero Addr if the address is unknown.
	Host netip.Addr
	// HostHidden means that the client's address is unknown, for example because the client is
	// behind a proxy. The client could have any address, so deny rules apply to it regardless of
	// their host.
	HostHidden bool
	Operation  kmsg.ACLOperation
	Resource   kmsg.ACLResourceType
	Name       string // the resource name
	// LegacyName is the name that earlier releases derived from the principal's certificate
	// (env.CertificateUser). ACLs for that name apply to the principal too. It is empty for most
	// principals.
	LegacyName string
	// Groups are the groups in the client's OAuth token. ACLs and super.users for Group:NAME apply to
	// the client too.
	Groups strset.Set
}

// Reason identifies the authorization rule that produced a decision.
type Reason int8

// The reasons for a decision.
const (
	SuperUser    Reason = iota // allowed
	ByACL                      // allowed or denied by an ACL
	NoACL                      // denied: none of the resource's ACLs applies, or there are none
	DefaultAllow               // allowed: the resource has no ACLs
)

// Decision is whether an action is allowed, and why.
type Decision struct {
	Allowed bool
	Reason  Reason
	// ACL is the ACL that decided. It is nil unless Reason is ByACL.
	ACL *metadata.ACL
}

// Table holds the ACLs of a cluster, indexed by principal and resource. It is immutable.
type Table struct {
	options  Options
	acls     persistent.Map[metadata.ACL, struct{}]
	subjects persistent.Map[Principal, *subject]
	everyone *subject // nil if no ACL names User:*
	// commaGroups repeats the deny rules of the groups with commas in their names.
	commaGroups persistent.Map[string, *commaGroup]
}

// resourceTypesMax is greater than every resource type number.
const resourceTypesMax = 8

// subject holds the rules of one principal. It is immutable.
type subject struct {
	super   bool
	count   int // the number of rules
	denials int // the number of deny rules
	rules   [resourceTypesMax]patterns
}

// Compile builds a table from ACLs, which must be sorted by metadata.CompareACLs. An ACL whose
// principal or host is malformed applies to no client, as in Kafka.
func Compile(options Options, acls []metadata.ACL) *Table {
	t := &Table{
		options: options,
		acls:    persistent.New[metadata.ACL, struct{}](metadata.CompareACLs),
		subjects: persistent.New[Principal, *subject](func(a, b Principal) int {
			if order := strings.Compare(a.Name, b.Name); order != 0 {
				return order
			}
			return strings.Compare(a.Type, b.Type)
		}),
		commaGroups: persistent.New[string, *commaGroup](strings.Compare),
	}
	for _, user := range options.SuperUsers {
		t.setSubject(user, &subject{super: true})
	}
	for _, acl := range acls {
		t.set(acl, true)
	}
	return t
}

// With returns a new table that has t's options, and acls in place of t's ACLs.
func (t *Table) With(acls []metadata.ACL) *Table { return Compile(t.options, acls) }

// withChanges returns a copy of t that is updated for the changed ACLs. Each of them is added if
// image contains it, and removed otherwise. The copy shares everything else with t.
func (t *Table) withChanges(image *metadata.Image, changed []metadata.ACL) *Table {
	next := *t
	for _, acl := range changed {
		next.set(acl, image.HasACL(acl))
	}
	return &next
}

// set adds or removes an ACL. t must not be shared yet.
func (t *Table) set(acl metadata.ACL, exists bool) {
	if t.acls.Has(acl) == exists {
		return
	}
	if exists {
		t.acls = t.acls.With(acl, struct{}{})
	} else {
		t.acls = t.acls.Without(acl)
	}
	who, ok := ParsePrincipal(acl.Principal)
	compiled, applies := compile(&acl)
	if !ok || !applies || !knownResourceType(acl.ResourceType) {
		return
	}
	var s subject
	if old := t.subjects.Get(who); old != nil {
		s = *old
	}
	s.set(acl.ResourceType, compiled, exists)
	t.setSubject(who, &s)
	if compiled.denies && who.Type == GroupType && strings.Contains(who.Name, ",") {
		t.setCommaDenial(who.Name, acl.ResourceType, compiled, exists)
	}
}

// set adds or removes a rule. s must not be shared yet.
func (s *subject) set(resource kmsg.ACLResourceType, r rule, exists bool) {
	s.rules[resource].set(r, exists)
	change := -1
	if exists {
		change = 1
	}
	s.count += change
	if r.denies {
		s.denials += change
	}
}

func (t *Table) setSubject(who Principal, s *subject) {
	if s.super || s.count > 0 {
		t.subjects = t.subjects.With(who, s)
	} else {
		t.subjects = t.subjects.Without(who)
	}
	if who == everyone {
		t.everyone = nil
		if s.count > 0 {
			t.everyone = &subject{rules: s.rules} // as in Kafka, User:* in super.users is no wildcard
		}
	}
}

func knownResourceType(resource kmsg.ACLResourceType) bool {
	return resource >= 0 && resource < resourceTypesMax
}

// Decide returns whether an action is allowed, and why. It takes no lock and does not allocate.
func (t *Table) Decide(a *Action) Decision {
	var found verdict
	known := knownResourceType(a.Resource)
	for s := range t.subjectsOf(a) {
		if s.super {
			return Decision{Allowed: true, Reason: SuperUser}
		}
		if known && found.denies == nil {
			s.rules[a.Resource].evaluate(a, &found)
		}
	}
	switch {
	case found.denies != nil:
		return Decision{Reason: ByACL, ACL: found.denies}
	case found.allows != nil:
		return Decision{Allowed: true, Reason: ByACL, ACL: found.allows}
	case known && t.options.AllowUnlisted && !hasACLs(t.acls, a.Resource, a.Name):
		return Decision{Allowed: true, Reason: DefaultAllow}
	}
	return Decision{Reason: NoACL}
}

// placeholderName stands for a resource that has no ACLs of its own. Kafka uses the same name.
const placeholderName = "hardcode"

// DecideAny reports whether an action is allowed on at least one resource of its type, ignoring
// a.Name (KIP-679). For example, a producer that may write to some topic may obtain a producer ID.
// Implied operations are not considered.
func (t *Table) DecideAny(a *Action) bool {
	some := *a
	some.Name = placeholderName
	if t.Decide(&some).Allowed {
		return true
	}
	if !knownResourceType(a.Resource) {
		return false
	}
	for who := range t.subjectsOf(a) {
		rules := &who.rules[a.Resource]
		if allows(rules.all, a) && !t.deniesPrefix(a, "") {
			return true
		}
		for name, own := range rules.literal.All() {
			some.Name = name
			if allows(own, a) && t.Decide(&some).Allowed {
				return true
			}
		}
		for prefix, own := range rules.prefixed.All() {
			if allows(own, a) && !t.deniesPrefix(a, prefix) {
				return true
			}
		}
	}
	return false
}

// deniesPrefix reports whether an action is denied for all names that start with prefix.
func (t *Table) deniesPrefix(a *Action, prefix string) bool {
	var found verdict
	for who := range t.subjectsOf(a) {
		who.rules[a.Resource].evaluatePrefix(a, prefix, &found)
	}
	return found.denies != nil
}
