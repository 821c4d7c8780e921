package acl

import (
	"net/netip"

	"odradek/broker/metadata"
)

// HostRuleBypassed checks whether a principal would evade a host-based ACL if its requests came
// from the address via instead of the address client. It returns an ACL that denies client but not
// via, or that allows via but not client. It returns nil if there is no such ACL. If client is
// unknown, every deny rule matches it.
func (a *Authorizer) HostRuleBypassed(who Principal, client, via netip.Addr) *metadata.ACL {
	return a.HostRuleBypassedBy(Action{Principal: who, Host: client}, via)
}

// HostRuleBypassedBy is like HostRuleBypassed for the client of an action, including its groups.
func (a *Authorizer) HostRuleBypassedBy(action Action, via netip.Addr) *metadata.ACL {
	table, client := a.table.Load(), action.Host
	if client == via || table.isSuper(&action) {
		return nil
	}
	for s := range table.subjectsOf(&action) {
		for resource := range s.rules {
			for r := range s.rules[resource].byHost.Values() {
				direct, indirect := r.from.Contains(client) || r.denies && !client.IsValid(), r.from.Contains(via)
				if direct != indirect && direct == r.denies {
					return &r.acl
				}
			}
		}
	}
	return nil
}
