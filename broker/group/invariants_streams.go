package group

import (
	"cmp"
	"fmt"
	"maps"

	"odradek/broker/group/streams"
)

func (s *streamsGroup) checkMembers() error {
	if s.topology == nil && len(s.members) > 0 {
		return fmt.Errorf("%d members, but no topology", len(s.members))
	}
	owners, targets := map[element[string]]string{}, map[element[string]]string{}
	for id, each := range s.members {
		if err := cmp.Or(checkOwned(owners, id, each.assigned.Active), checkOwned(owners, id, each.revoking.Active), checkOwned(targets, id, s.target[id].Active)); err != nil {
			return err
		}
		away := each.epoch == epochLeaveStatic
		hasEpoch := func(subtopology string, index int32) bool {
			since, ok := each.assignedEpochs[streamsTask{subtopology, index}]
			return ok && (away || since <= each.epoch)
		}
		switch {
		case each.id != id || each.epoch > max(s.assignmentEpoch, 1) || each.previous > each.epoch && !away,
			each.instance != nil && s.static[*each.instance] != id,
			each.revoking.Empty() == (each.state == memberUnrevoked),
			each.epoch == s.assignmentEpoch && !within(each.assigned, s.target[id]),
			len(each.assignedEpochs) != each.assigned.Active.Count()+each.revoking.Active.Count(),
			!allElements(each.assigned.Active, hasEpoch), !allElements(each.revoking.Active, hasEpoch):
			return fmt.Errorf("member %+v is invalid with target %v at assignment epoch %d", *each, s.target[id], s.assignmentEpoch)
		}
	}
	return checkTargets(s.epoch, s.assignmentEpoch, s.target, s.members)
}

func (s *streamsGroup) checkIndexes() error {
	want, withEndpoint, static := newHoldings(), 0, map[string]string{}
	for _, each := range s.members {
		for t := range each.assignedEpochs {
			want.active[t]++
		}
		for _, roles := range []streams.Roles{each.assigned, each.revoking} {
			for _, tasks := range []streams.Tasks{roles.Active, roles.Standby, roles.Warmup} {
				eachTask(tasks, func(t streamsTask) { want.onProcess[processTask{each.process, t}]++ })
			}
		}
		if each.endpoint != nil {
			withEndpoint++
		}
		if each.instance != nil {
			static[*each.instance] = each.id
		}
	}
	if !maps.Equal(static, s.static) {
		return fmt.Errorf("the static members are %v, but the group lists %v", static, s.static)
	}
	if withEndpoint != s.withEndpoint || !maps.Equal(want.active, s.holdings.active) || !maps.Equal(want.onProcess, s.holdings.onProcess) {
		return fmt.Errorf("members hold %v and have %d endpoints, but the group counts %v and %d", want, withEndpoint, s.holdings, s.withEndpoint)
	}
	return nil
}

// check checks the result of a heartbeat before its records are written. It returns a postcondition
// that checks the group after the records are applied, or nil.
func (b *streamsBeat) check(before *streamsMember, response any) func() error {
	m, after := b.m, b.member
	m.checkAdmission(b.g, len(b.s.members), b.size, m.cfg.Streams.SizeMax)
	if after != before {
		m.require("group/single-owner", b.g, b.checkNewTasks(before))
	}
	if !m.audits(b.g.id) {
		return nil
	}
	m.require("group/heartbeat-applied", b.g, b.checkRequestApplied(before))
	m.require("group/topics-current", b.g, b.checkNotified())
	m.require("group/reconciliation", b.g, b.checkReconciled(before))
	resp, known := response.(StreamsAnswer), before.assigned
	if resp.ActiveTasks != nil || b.req.MemberEpoch == epochJoin {
		known = streams.Roles{Active: tasksOf(resp.ActiveTasks), Standby: tasksOf(resp.StandbyTasks), Warmup: tasksOf(resp.WarmupTasks)}
	}
	if resp.MemberEpoch != after.epoch || !known.Equal(after.assigned) {
		m.violate("group/heartbeat-response", "member %+v of group %q was told epoch %d and tasks %v", *after, b.g.id, resp.MemberEpoch, known)
	}
	if len(b.records) == 0 && after == before {
		return nil
	}
	assigned := b.delayed == "" && b.assignmentEpoch != b.s.assignmentEpoch
	earlier := b.s.activeTargets()
	if inherited, has := earlier[b.storedID()]; has {
		delete(earlier, b.storedID())
		earlier[after.id] = inherited
	}
	return m.postcondition(func() {
		s := m.streamsOf(b.g.id)
		if s == nil {
			s = newStreamsGroup()
		}
		got := []any{s.epoch, s.hash, s.standbys, s.validated != notValidated, len(s.members), s.members[after.id], s.topology}
		want := []any{b.epoch, b.hash, b.times.Standbys, b.configured.Ready && b.topology.Epoch != notValidated, b.size, after, b.topology}
		if !equivalent(got, want) || b.delayed == "" && (s.assignmentEpoch != b.assignmentEpoch || !s.target[after.id].Equal(b.target)) {
			m.violate("group/records-replayed", "group %q is %+v with member %+v, want %+v with %+v", b.g.id, got, s.members[after.id], want, after)
		}
		if assigned {
			m.require("group/assignment", b.g, cmp.Or(s.checkAssignment(b.configured, b.times.Standbys), checkSticky(earlier, s.activeTargets())))
		}
	})
}

// checkNewTasks checks that the active tasks that a member gains are not active on another member.
// It takes time linear in the member's assignment, like the record that was just encoded.
func (b *streamsBeat) checkNewTasks(before *streamsMember) error {
	if b.replaced != nil && b.replaced.epoch == epochLeaveStatic {
		before = b.replaced // it has stopped its tasks
	}
	for id, list := range b.member.assigned.Active {
		for _, index := range list {
			if b.s.holdings.active[streamsTask{id, index}] > 0 && !before.assigned.Active.Has(id, index) && !before.revoking.Active.Has(id, index) {
				return fmt.Errorf("task %s-%d was assigned to %s while another member runs it", id, index, b.member.id)
			}
		}
	}
	return nil
}

// checkRequestApplied checks that an accepted heartbeat had a valid epoch, and that its fields were
// applied to the member and the group.
func (b *streamsBeat) checkRequestApplied(before *streamsMember) error {
	req, after := b.req, b.member
	rejoined := b.s.members[b.storedID()] == nil || after.process != before.process
	switch {
	case req.MemberEpoch != epochJoin && req.MemberEpoch != before.epoch && (req.MemberEpoch != before.previous || req.ActiveTasks == nil):
		return fmt.Errorf("member %s at epoch %d (previously %d) was not fenced for epoch %d", after.id, before.epoch, before.previous, req.MemberEpoch)
	case req.ProcessID != nil && after.process != *req.ProcessID, after.client != b.client,
		req.InstanceID != nil && !sameValue(req.InstanceID, after.instance),
		req.RebalanceTimeoutMillis != -1 && after.rebalanceTimeout != duration(req.RebalanceTimeoutMillis):
		return fmt.Errorf("member %+v does not match its request %+v", *after, req)
	case b.epoch != b.s.epoch+1 && (b.epoch != b.s.epoch || rejoined || b.hash != b.s.hash):
		return fmt.Errorf("the group epoch went from %d to %d; member is new: %t", b.s.epoch, b.epoch, rejoined)
	}
	return b.m.checkSessionExtended(b.g, after.id, b.now.Add(b.times.SessionTimeout), b.img)
}

// checkReconciled checks that the member's change from before is a valid reconciliation step
// towards its target assignment.
func (b *streamsBeat) checkReconciled(before *streamsMember) error {
	after := b.member
	if after == before && after.state == memberStable && after.epoch == b.assignmentEpoch {
		return nil
	}
	reported, had := b.owned(), before.assigned.With(before.revoking)
	_, lost := had.Split(after.assigned.With(after.revoking))
	_, gained := after.assigned.Split(had)
	duplicated := false
	gained.Each(func(tasks streams.Tasks) {
		eachTask(tasks, func(t streamsTask) {
			for id, other := range b.s.members {
				held := other.assigned.Has(t.subtopology, t.index) || other.revoking.Has(t.subtopology, t.index)
				duplicated = duplicated || held && id != b.storedID() && other.process == after.process
			}
		})
	})
	var problem string
	switch {
	case !lost.Empty() && (reported == nil || reported.Overlaps(lost)):
		problem = "lost a task without confirming its revocation"
	case duplicated:
		problem = "got a task that its process already has"
	case after.state == memberUnrevoked && reported != nil && !reported.Overlaps(after.revoking):
		problem = "has revoked its tasks, but did not advance"
	case after.state != memberUnrevoked && after.epoch != b.assignmentEpoch, after.epoch != before.epoch && after.previous != before.epoch:
		problem = "has the wrong epoch"
	case after.state != memberUnrevoked && (after.epoch != before.epoch || before.state != memberStable) && after.assigned.Equal(b.target) != (after.state == memberStable):
		problem = "has the wrong state for its target"
	default:
		return nil
	}
	return fmt.Errorf("member %s %s: from %+v to %+v with target %v at epoch %d", after.id, problem, *before, *after, b.target, b.assignmentEpoch)
}
