package acl

import (
	"net/netip"

	"odradek/broker/metadata"
)

// HostRuleBypassedBy checks whether the client of an action would evade a host-based ACL if its
// requests came from the address via instead of its own. It returns an ACL that denies the client's
// address but not via, or that allows via but not the client's address. It returns nil if there is no
// such ACL. If the client's address is unknown, every deny rule matches it.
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
