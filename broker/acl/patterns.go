package acl

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/persistent"
	"odradek/broker/metadata"
)

// wildcard is the resource name that matches all resources, and the host that matches all hosts.
const wildcard = "*"

// patterns holds one principal's rules for one resource type. Each list of rules is immutable and
// sorted by metadata.CompareACLs, so deny rules come first.
type patterns struct {
	all      []rule                         // for every name
	literal  persistent.Map[string, []rule] // by name
	prefixed persistent.Map[string, []rule] // by prefix
	// byHost is an additional index of the few rules that depend on the client's address.
	byHost persistent.Map[metadata.ACL, rule]
}

var (
	noRules     = persistent.New[string, []rule](strings.Compare)
	noHostRules = persistent.New[metadata.ACL, rule](metadata.CompareACLs)
)

// set adds r if exists is true, and removes it otherwise. The caller must only add a rule that p
// lacks, and only remove a rule that p has. Copies of p are not affected.
func (p *patterns) set(r rule, exists bool) {
	switch name := r.acl.ResourceName; {
	case r.acl.PatternType == kmsg.ACLResourcePatternTypePrefixed:
		p.prefixed = withRules(p.prefixed, name, toggle(p.prefixed.Get(name), r))
	case name == wildcard:
		p.all = toggle(p.all, r)
	default:
		p.literal = withRules(p.literal, name, toggle(p.literal.Get(name), r))
	}
	switch {
	case r.anyHost:
	case exists:
		p.byHost = cmp.Or(p.byHost, noHostRules).With(r.acl, r)
	default:
		p.byHost = p.byHost.Without(r.acl)
	}
}

// toggle returns a copy of rules in which r is added if it was absent, and removed if it was
// present.
func toggle(rules []rule, r rule) []rule {
	at, found := slices.BinarySearchFunc(rules, r, func(a, b rule) int { return metadata.CompareACLs(a.acl, b.acl) })
	if found {
		return slices.Concat(rules[:at], rules[at+1:])
	}
	return slices.Concat(rules[:at], []rule{r}, rules[at:])
}

func withRules(m persistent.Map[string, []rule], name string, rules []rule) persistent.Map[string, []rule] {
	if len(rules) == 0 {
		return m.Without(name)
	}
	return cmp.Or(m, noRules).With(name, rules)
}

// evaluate checks an action against the rules that cover its resource, and records the matches in
// found.
func (p *patterns) evaluate(a *Action, found *verdict) {
	found.apply(p.literal.Get(a.Name), a)
	p.evaluatePrefix(a, a.Name, found)
}

// evaluatePrefix checks an action against the wildcard rules, and against the prefixed rules whose
// prefix matches name, longest prefix first. It records the matches in found.
func (p *patterns) evaluatePrefix(a *Action, name string, found *verdict) {
	found.apply(p.all, a)
	for found.denies == nil {
		prefix, rules, ok := longestPrefix(name, p.prefixed.Floor)
		found.apply(rules, a)
		if !ok || prefix == "" {
			return
		}
		name = prefix[:len(prefix)-1]
	}
}

// longestPrefix returns the entry of a sorted collection whose key is the longest prefix of name.
// floor returns the entry with the greatest key that does not sort after its argument.
//
// If the key from floor is a prefix of name, it is the longest one. Otherwise that key and name
// both start with the longest prefix, so the search continues with their common part. Each
// iteration finds the result or shortens name, so the number of iterations doesn't depend on the
// number of keys.
func longestPrefix[V any](name string, floor func(string) (string, V, bool)) (prefix string, value V, ok bool) {
	for {
		if prefix, value, ok = floor(name); !ok || strings.HasPrefix(name, prefix) {
			return prefix, value, ok
		}
		name = name[:commonPrefixLength(name, prefix)]
	}
}

func commonPrefixLength(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// verdict holds the deny and allow ACLs that have matched an action so far.
type verdict struct{ denies, allows *metadata.ACL }

// apply checks an action against rules, and records the first matching deny rule in v. If no deny
// rule matches, it records the first matching allow rule. The deny rules must come first in the
// list.
func (v *verdict) apply(rules []rule, a *Action) {
	for i := range rules {
		r := &rules[i]
		switch {
		case v.denies != nil, v.allows != nil && !r.denies:
			return
		case !r.applies(a):
		case r.denies:
			v.denies = &r.acl
		default:
			v.allows = &r.acl
		}
	}
}

// rule is the compiled form of an ACL's operation, permission and host.
type rule struct {
	operations uint32 // bit n for operation n
	denies     bool
	anyHost    bool // matches any host
	from       netip.Prefix
	acl        metadata.ACL
}

func (r *rule) applies(a *Action) bool {
	return r.operations>>uint(a.Operation)&1 != 0 && (r.anyHost || r.from.Contains(a.Host) || r.denies && a.HostHidden)
}

// allows reports whether any of rules allows the action's operation, either by naming it or by
// naming ALL. It ignores implied operations, such as DESCRIBE through READ.
func allows(rules []rule, a *Action) bool {
	for i := range rules {
		if r := &rules[i]; !r.denies && r.applies(a) && (r.acl.Operation == a.Operation || r.acl.Operation == kmsg.ACLOperationAll) {
			return true
		}
	}
	return false
}

// implied maps an allowed operation to the operation that it implies.
var implied = map[kmsg.ACLOperation]kmsg.ACLOperation{
	kmsg.ACLOperationRead: kmsg.ACLOperationDescribe, kmsg.ACLOperationWrite: kmsg.ACLOperationDescribe,
	kmsg.ACLOperationDelete: kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter: kmsg.ACLOperationDescribe,
	kmsg.ACLOperationAlterConfigs: kmsg.ACLOperationDescribeConfigs,
}

// compile converts an ACL to a rule. It returns false if the host is not a valid address.
func compile(acl *metadata.ACL) (r rule, ok bool) {
	r = rule{operations: 1 << uint(acl.Operation), denies: acl.Permission != kmsg.ACLPermissionTypeAllow, anyHost: acl.Host == wildcard, acl: *acl}
	if acl.Operation == kmsg.ACLOperationAll {
		r.operations = ^uint32(0)
	} else if more, has := implied[acl.Operation]; has && !r.denies {
		r.operations |= 1 << uint(more)
	}
	if !r.anyHost {
		r.from, ok = ParseHost(acl.Host)
		return r, ok
	}
	return r, true
}

// ParseHost parses an IP address, or a range in CIDR notation such as "10.0.0.0/8" (KIP-1276).
func ParseHost(text string) (netip.Prefix, bool) {
	if strings.Contains(text, "/") {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return p, false
		}
		if p.Addr().Is4In6() && p.Bits() >= 96 {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		return p.Masked(), true
	}
	address, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}, false
	}
	address = address.Unmap().WithZone("")
	return netip.PrefixFrom(address, address.BitLen()), true
}

// hasACLs reports whether any principal has an ACL that covers a resource.
func hasACLs(acls persistent.Map[metadata.ACL, struct{}], resource kmsg.ACLResourceType, name string) bool {
	const literal, prefixed = kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed
	for _, exactly := range [...]string{name, wildcard} {
		if key, ok := floorName(acls, resource, literal, exactly); ok && key == exactly {
			return true
		}
	}
	_, _, ok := longestPrefix(name, func(limit string) (string, struct{}, bool) {
		key, ok := floorName(acls, resource, prefixed, limit)
		return key, struct{}{}, ok
	})
	return ok
}

// floorName returns the greatest resource name of a type and pattern that does not sort after name.
func floorName(
	acls persistent.Map[metadata.ACL, struct{}], resource kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name string,
) (string, bool) {
	last, _, ok := acls.Floor(metadata.ACL{ResourceType: resource, PatternType: pattern, ResourceName: name, Permission: math.MaxInt8})
	return last.ResourceName, ok && last.ResourceType == resource && last.PatternType == pattern
}
