package acl

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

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
		if !t.eachGroup(a, func(_ string, group *subject) bool { return yield(group) }) {
			return
		}
		if t.everyone != nil {
			yield(t.everyone)
		}
	}
}

// eachGroup yields the name and the rules of each group that applies to an action's client, and
// reports whether it got to the end. As an iterator within subjectsOf, it would allocate.
func (t *Table) eachGroup(a *Action, yield func(string, *subject) bool) bool {
	for name := range a.Groups.All {
		if group := t.subjects.Get(Principal{GroupType, name}); group != nil && !yield(name, group) {
			return false
		}
		if !strset.IsJoined(name) {
			continue
		}
		for candidate, group := range t.commaGroups.All() {
			if strings.Contains(name, group.joined) && !yield(candidate, &group.denied) {
				return false
			}
		}
	}
	return true
}

// commaGroup holds the deny rules of a group whose name contains a comma. It is immutable.
//
// A token with the string "ops,Sales, EMEA" may or may not name the group "Sales, EMEA". Deny rules
// apply to every group that such a string may name. Allow rules don't.
type commaGroup struct {
	joined string // the name, as strset.Joined returns it
	denied subject
}

// setCommaDenial adds or removes a deny rule of a group whose name contains a comma.
func (t *Table) setCommaDenial(name string, resource kmsg.ACLResourceType, r rule, exists bool) {
	group := commaGroup{joined: strset.Joined(name)}
	if old := t.commaGroups.Get(name); old != nil {
		group = *old
	}
	group.denied.set(resource, r, exists)
	if group.denied.count > 0 {
		t.commaGroups = t.commaGroups.With(name, &group)
	} else {
		t.commaGroups = t.commaGroups.Without(name)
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
	table.eachGroup(&client, func(name string, s *subject) bool {
		if s.denials > 0 {
			group, found = Principal{GroupType, name}, true
		}
		return !found
	})
	return group, found && !table.isSuper(&client)
}

// groupsLoggedBytes limits the list of groups in a line of the audit log.
const groupsLoggedBytes = 512

func formatGroups(groups strset.Set) string {
	var names []string
	size := 0
	for name := range groups.All {
		if strset.IsJoined(name) {
			continue
		}
		size += len(name) + 1
		if size > groupsLoggedBytes {
			names = append(names, "…")
			break
		}
		names = append(names, name)
	}
	return strings.Join(names, ",")
}
