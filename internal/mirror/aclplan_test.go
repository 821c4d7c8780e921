package mirror

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/acl"
	_ "odradek/broker/base/steady"
	"odradek/broker/metadata"
)

var (
	testKinds      = []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId, kmsg.ACLResourceTypeCluster}
	testNames      = []string{"a", "ab", "b"}
	testOperations = []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe}
)

func generateRules(t *rapid.T, label string, most int) map[rule]bool {
	set := map[rule]bool{}
	for range rapid.IntRange(0, most).Draw(t, label) {
		r := rule{
			resource:   testKinds[rapid.SampledFrom([]int{0, 0, 0, 0, 1, 1, 2, 3}).Draw(t, "kind")],
			name:       rapid.SampledFrom(append([]string{"*"}, testNames...)).Draw(t, "name"),
			pattern:    rapid.SampledFrom([]kmsg.ACLResourcePatternType{kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed}).Draw(t, "pattern"),
			principal:  rapid.SampledFrom([]string{"User:ann", "User:bob", anyUser}).Draw(t, "principal"),
			host:       rapid.SampledFrom([]string{"*", "*", "127.0.0.2"}).Draw(t, "host"),
			operation:  rapid.SampledFrom(append([]kmsg.ACLOperation{kmsg.ACLOperationAll}, testOperations...)).Draw(t, "operation"),
			permission: rapid.SampledFrom([]kmsg.ACLPermissionType{kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny}).Draw(t, "permission"),
		}
		set[r] = true
	}
	return set
}

func compileRules(set map[rule]bool, allowUnlisted bool) *acl.Table {
	var acls []metadata.ACL
	for r := range set {
		acls = append(acls, metadata.ACL{
			ResourceType: r.resource, PatternType: r.pattern, ResourceName: r.name,
			Permission: r.permission, Principal: r.principal, Host: r.host, Operation: r.operation,
		})
	}
	slices.SortFunc(acls, metadata.CompareACLs)
	return acl.Compile(acl.Options{AllowUnlisted: allowUnlisted}, acls)
}

// allowedActions returns every action that the test covers, and whether the broker allows it.
func allowedActions(set map[rule]bool, allowUnlisted bool) map[acl.Action]bool {
	table, allowed := compileRules(set, allowUnlisted), map[acl.Action]bool{}
	for _, user := range []string{"ann", "bob", "eve"} {
		for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
			for _, operation := range testOperations {
				for _, kind := range testKinds {
					for _, name := range append([]string{"abc"}, testNames...) {
						a := acl.Action{Principal: acl.Principal{Type: "User", Name: user}, Host: netip.MustParseAddr(host), Operation: operation, Resource: kind, Name: name}
						allowed[a] = table.Decide(&a).Allowed
					}
				}
			}
		}
	}
	return allowed
}

// TestCopiedACLsStayWithinScope changes the source's ACLs several times, and checks each plan
// against the broker's authorizer, with and without allow.everyone.if.no.acl.found.
func TestCopiedACLsStayWithinScope(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		sourceOpen, targetOpen := rapid.Bool().Draw(t, "sourceOpen"), rapid.Bool().Draw(t, "targetOpen")
		own := generateRules(t, "own", 3)
		s := aclState{source: map[rule]bool{}, target: maps.Clone(own), copied: map[rule]bool{}, scope: map[aclResource]aclMode{}, lock: targetOpen && !sourceOpen}
		for _, kind := range testKinds[:2] {
			for _, name := range testNames {
				if rapid.Bool().Draw(t, "mirrored") {
					s.scope[aclResource{kind, name}] = copyACLs
				}
			}
		}
		original, ownIndex := allowedActions(own, targetOpen), indexRules(own)
		for round := range 3 {
			for _, r := range sortedRules(s.source) {
				if rapid.Bool().Draw(t, "revoked") {
					delete(s.source, r)
				}
			}
			maps.Copy(s.source, generateRules(t, "granted", 6))
			if shared := (aclResource{kmsg.ACLResourceTypeTopic, "a"}); round == 2 && s.scope[shared] != 0 {
				s.scope[shared] = revokeACLs
			}
			before, plan := allowedActions(s.target, targetOpen), planACLs(s)
			var interrupted map[acl.Action]bool
			stop := rapid.IntRange(0, len(plan.create)+len(plan.remove)).Draw(t, "interrupted")
			for i, r := range slices.Concat(plan.create, plan.remove) {
				if i == stop {
					interrupted = allowedActions(s.target, targetOpen)
				}
				if s.target[r] = true; i >= len(plan.create) {
					delete(s.target, r)
				}
			}
			previous := indexRules(s.copied)
			s.copied = plan.managed
			source, sourceIndex := allowedActions(s.source, sourceOpen), indexRules(s.source)
			for a, allowed := range allowedActions(s.target, targetOpen) {
				resource := aclResource{a.Resource, a.Name}
				mode, hasOwn := s.scope[resource], len(ownIndex.matching(resource)) > 0
				switch {
				case mode == 0 && allowed != original[a]:
					t.Fatalf("%+v is outside the mirrored resources, but its decision changed to allowed=%v", a, allowed)
				case allowed && !source[a] && !original[a] && !hasOwn:
					t.Fatalf("%+v is allowed, but neither the source nor the target's own ACLs allowed it", a)
				case allowed && !source[a] && !allowedByOwn(own, a) && (hasOwn && mode != 0 && stillListed(s.target, resource) || len(previous.literal[resource]) > 0 && s.lock):
					t.Fatalf("%+v is allowed, but the source denies it and none of the target's own ACLs allows it", a)
				case mode == copyACLs && !hasOwn && len(sourceIndex.matching(resource)) > 0 && allowed != source[a]:
					t.Fatalf("%+v: expected the source's decision allowed=%v, got %v", a, source[a], allowed)
				case interrupted[a] && !before[a] && !allowed:
					t.Fatalf("%+v is allowed after %d steps of the plan, but neither before nor after it", a, stop)
				}
			}
			if again := planACLs(s); len(again.create)+len(again.remove) > 0 {
				t.Fatalf("expected no further changes, got %v to create and %v to remove", again.create, again.remove)
			}
		}
	})
}

func stillListed(set map[rule]bool, resource aclResource) bool {
	return len(indexRules(set).matching(resource)) > 0
}

// allowedByOwn reports whether one of the target's own ALLOW ACLs covers an action.
func allowedByOwn(own map[rule]bool, a acl.Action) bool {
	allows := maps.Clone(own)
	maps.DeleteFunc(allows, func(r rule, _ bool) bool { return r.denies() })
	return compileRules(allows, false).Decide(&a).Allowed
}
