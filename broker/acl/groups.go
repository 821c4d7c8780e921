package acl

import (
	"strings"

	"odradek/broker/base/strset"
)

// GroupType is the type of the principals that match a client's groups (Action.Groups).
const GroupType = "Group"

// subjectsOf yields the rules of each principal that applies to an action's client: its own, that of
// its legacy name, those of its groups, and User:*. Every decision starts here.
func (t *Table) subjectsOf(a *Action) func(yield func(*subject) bool) {
	return func(yield func(*subject) bool) {
		if own := t.subjects.Get(a.Principal); own != nil && !yield(own) {
			return
		}
		if legacy := t.legacySubject(a); legacy != nil && !yield(legacy) {
			return
		}
		for name := range a.Groups.All {
			if group := t.subjects.Get(Principal{GroupType, name}); group != nil && !yield(group) {
				return
			}
		}
		if t.everyone != nil {
			yield(t.everyone)
		}
	}
}

// isSuper reports whether super.users names an action's client or one of its groups.
func (t *Table) isSuper(a *Action) bool {
	for s := range t.subjectsOf(a) {
		if s.super {
			return true
		}
	}
	return false
}

// RestrictingGroup returns a group of an action's client for which a deny rule exists, unless the
// client is a super user.
//
// Groups are known only while a client is connected. Whatever acts for the client later, such as a
// delegation token, would escape these rules, and must not be created.
func (a *Authorizer) RestrictingGroup(client Action) (group Principal, found bool) {
	table := a.table.Load()
	for name := range client.Groups.All {
		group = Principal{GroupType, name}
		if s := table.subjects.Get(group); s != nil && s.denials > 0 {
			return group, !table.isSuper(&client)
		}
	}
	return Principal{}, false
}

// groupsLoggedBytes limits the list of groups in a line of the audit log.
const groupsLoggedBytes = 512

func formatGroups(groups strset.Set) string {
	var names []string
	size := 0
	for name := range groups.All {
		size += len(name) + 1
		if size > groupsLoggedBytes {
			names = append(names, "…")
			break
		}
		names = append(names, name)
	}
	return strings.Join(names, ",")
}
