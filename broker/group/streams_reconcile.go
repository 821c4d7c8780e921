package group

import "odradek/broker/group/streams"

// reconcile moves the member one step towards its target assignment. It uses the same states as a
// consumer group member: a task is revoked from its old owner before it is assigned to the new one.
//
// Unlike a partition, a task can have several copies. It is active on at most one member of the
// group, and a process has it in at most one role. A standby task is therefore revoked before it
// becomes active.
func (b *streamsBeat) reconcile() {
	m, owned := b.member, b.owned()
	switch {
	case m.state == memberStable && m.epoch == b.assignmentEpoch:
		return
	case m.state == memberUnrevoked && (owned == nil || owned.Overlaps(m.revoking)):
		return
	}
	next := *m
	keep, excess := m.assigned.Split(b.target)
	next.previous = m.epoch
	if !excess.Empty() && (owned == nil || owned.Overlaps(excess)) {
		next.state, next.assigned, next.revoking = memberUnrevoked, keep, excess
		b.setAssignment(m, &next, keep.Active, excess.Active)
		return
	}
	_, missing := b.target.Split(keep)
	free, waiting := b.free(missing)
	next.state, next.epoch, next.revoking = memberStable, b.assignmentEpoch, streams.NoRoles()
	if waiting {
		next.state = memberUnreleased
	}
	next.assigned = keep.With(free)
	b.setAssignment(m, &next, next.assigned.Active)
}

// setAssignment makes next the current member, and writes its record if the assignment has changed.
// Tasks that the member already had keep their assignment epoch, and new tasks get the epoch of
// next.
func (b *streamsBeat) setAssignment(before, next *streamsMember, active ...streams.Tasks) {
	next.assignedEpochs = map[streamsTask]int32{}
	for _, tasks := range active {
		for id, list := range tasks {
			for _, index := range list {
				t := streamsTask{id, index}
				if since, had := before.assignedEpochs[t]; had {
					next.assignedEpochs[t] = since
				} else {
					next.assignedEpochs[t] = next.epoch
				}
			}
		}
	}
	if next.epoch == before.epoch && next.previous == before.previous && next.state == before.state &&
		next.assigned.Equal(before.assigned) && next.revoking.Equal(before.revoking) {
		return
	}
	b.member = next
	b.write(next.currentAssignmentRecord(b.g.id))
}

// holdings counts, for each task, the members that hold it. A member holds a task that is assigned
// to it or that it has yet to revoke.
type holdings struct {
	active    counts[streamsTask]
	onProcess counts[processTask] // in any role
}

// processTask is a task on one process of the application.
type processTask struct {
	process string
	task    streamsTask
}

func newHoldings() holdings { return holdings{counts[streamsTask]{}, counts[processTask]{}} }

// add adds n to the counts of all tasks that a member holds. The member may be nil.
func (h holdings) add(m *streamsMember, n int) {
	if m == nil {
		return
	}
	for _, roles := range []streams.Roles{m.assigned, m.revoking} {
		eachTask(roles.Active, func(t streamsTask) { h.active.add(t, n) })
		roles.Each(func(tasks streams.Tasks) {
			eachTask(tasks, func(t streamsTask) { h.onProcess.add(processTask{m.process, t}, n) })
		})
	}
}

func eachTask(tasks streams.Tasks, visit func(streamsTask)) {
	for id, list := range tasks {
		for _, index := range list {
			visit(streamsTask{id, index})
		}
	}
}

// free returns the wanted tasks that the member can start now, because no other member holds a
// conflicting copy. waiting reports whether it must wait for any of the others.
func (b *streamsBeat) free(wanted streams.Roles) (free streams.Roles, waiting bool) {
	all, own := b.s.holdings, newHoldings()
	own.add(b.s.members[b.storedID()], 1)
	pick := func(tasks streams.Tasks, taken func(streamsTask) bool) streams.Tasks {
		can := streams.Tasks{}
		for id, list := range tasks {
			for _, index := range list {
				if taken(streamsTask{id, index}) {
					waiting = true
				} else {
					can.Add(id, index)
				}
			}
		}
		return can
	}
	here := func(t streamsTask) bool {
		at := processTask{b.member.process, t}
		return all.onProcess[at] > own.onProcess[at]
	}
	free.Active = pick(wanted.Active, func(t streamsTask) bool { return all.active[t] > own.active[t] || here(t) })
	free.Standby, free.Warmup = pick(wanted.Standby, here), pick(wanted.Warmup, here)
	return free, waiting
}
