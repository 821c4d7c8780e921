package clients

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/workload"
)

// A List derives the tasks of a plan's clients.
type List struct {
	Plan *chaos.Plan
	// Prefix is that of the plan's group names on an external cluster. The members' names omit it.
	Prefix string
	// Prepare, if not nil, adds what only the runner knows to each task, such as the brokers' addresses.
	Prepare func(*Task)
}

// Grace is how long a client may run past its planned end. The runner stops it much earlier.
const Grace = time.Hour

// HandOverName is the name of the client that requests leader changes.
const HandOverName = "hand-over"

// Client returns the task of a client with the deadline until.
func (l List) Client(role, name string, until chaos.Duration) Task {
	task := Task{Role: role, Name: name, UntilNs: int64(until), Seed: l.Plan.Seed, Cluster: l.Plan.Cluster}
	if l.Prepare != nil {
		l.Prepare(&task)
	}
	return task
}

// Setup returns the task of the client that creates the topics.
func (l List) Setup() Task {
	task := l.Client(RoleSetup, "setup", l.Plan.Phases.HealEnd())
	task.Cluster.Topics = l.Plan.ClusterWithAppTopics().Topics
	return task
}

// All returns the tasks of the clients that start once the topics exist. They include more, the
// clients of the parts that only this runner has.
func (l List) All(more ...Task) (all []Task) {
	add := func(role string, number int, with func(*Task)) {
		task := l.Client(role, fmt.Sprintf("%s-%d", role, number), l.Plan.Phases.HealEnd())
		with(&task)
		all = append(all, task)
	}
	for i := range l.Plan.Producers {
		add(RoleProducer, i+1, func(task *Task) { task.Producer = &l.Plan.Producers[i] })
	}
	for i := range l.Plan.Consumers {
		add(RoleConsumer, i+1, func(task *Task) {
			task.Consumer, task.Timeless = &l.Plan.Consumers[i], l.Plan.Timeless()
		})
	}
	for i := range l.Plan.Copiers {
		add(RoleCopier, i+1, func(task *Task) { task.Copier = &l.Plan.Copiers[i] })
	}
	for i := range l.Plan.Deleters {
		add(RoleDeleter, i+1, func(task *Task) { task.Deleter = &l.Plan.Deleters[i] })
	}
	for _, one := range l.Plan.Side.Each() {
		task := l.Client(RoleSide, one.Name, l.Plan.Phases.HealEnd())
		task.Side = one.Plan
		all = append(all, task)
	}
	if len(l.Plan.Reassignments)+len(l.Plan.ReplicaMoves) > 0 {
		task := l.Client(RoleOperator, "operator", l.Plan.Phases.HealEnd())
		task.Moves, task.ReplicaMoves = l.Plan.Wishes(), l.Plan.ReplicaMoves
		all = append(all, task)
	}
	if len(l.Plan.Operations) > 0 {
		task := l.Client(RoleNodes, "nodes-operator", l.Plan.Phases.HealEnd())
		task.Operations = l.Plan.Operations
		all = append(all, task)
	}
	if slices.ContainsFunc(l.Plan.Schedule, func(f chaos.Fault) bool { return f.Kind == chaos.HandOver }) {
		all = append(all, l.Client(RoleHandOver, HandOverName, l.Plan.Phases.HealEnd()))
	}
	if l.Plan.Activity != nil {
		task := l.Client(RoleActivity, RoleActivity, l.Plan.Phases.HealEnd())
		task.Activity = l.Plan.Activity
		all = append(all, task)
	}
	all = append(all, more...)
	if len(l.Plan.VoterChanges) > 0 {
		task := l.Client(RoleElector, "elector", l.Plan.Phases.HealEnd())
		task.Voters = l.Plan.VoterWishes()
		all = append(all, task)
	}
	return slices.Concat(all, l.copiersToMirrors(), l.members())
}

// copiersToMirrors returns the tasks of the mirror clients. Like group members, they keep running
// after the producers have stopped.
func (l List) copiersToMirrors() (all []Task) {
	for i := range l.Plan.Mirrors {
		for number := 1; number <= l.Plan.Mirrors[i].Copiers; number++ {
			task := l.Client(RoleMirror, fmt.Sprintf("mirror-%d-%d", i+1, number), l.Plan.Phases.HealEnd()+workload.MemberMargin)
			task.Mirror, task.Number = &l.Plan.Mirrors[i], number
			all = append(all, task)
		}
	}
	return all
}

// members returns the tasks of the group members. They keep running for a while after the producers
// have stopped, so that they can read to the end.
func (l List) members() (all []Task) {
	add := func(role, group string, members int, with func(*Task)) {
		for number := 1; number <= members; number++ {
			task := l.Client(role, fmt.Sprintf("%s-member-%d", strings.TrimPrefix(group, l.Prefix), number), l.Plan.Phases.HealEnd()+workload.MemberMargin)
			task.Number = number
			with(&task)
			all = append(all, task)
		}
	}
	for i := range l.Plan.Groups {
		group := &l.Plan.Groups[i]
		add(RoleMember, group.Name, group.Members, func(task *Task) {
			member := group.Member(task.Number)
			task.Group = &member
		})
	}
	for i := range l.Plan.Shares {
		group := &l.Plan.Shares[i]
		add(RoleSharer, group.Name, group.Members, func(task *Task) { task.Share = group })
	}
	return all
}

// The clients that start after all others have finished.
const (
	ObserverName    = "observer"
	successionName  = "succession"
	FinalReaderName = "final-reader"
)

// Observer returns the task of the client that reports how far the groups have come.
func (l List) Observer() Task {
	task := l.Client(RoleObserver, ObserverName, l.Plan.Phases.HealEnd())
	task.Cluster, task.Groups, task.Shares, task.GraceNs = l.Plan.AtEnd(), l.Plan.GroupNames(), l.Plan.ShareNames(), int64(Grace)
	return task
}

// Succession returns the task of the client that makes each replica lead in turn.
func (l List) Succession(until chaos.Duration) Task {
	task := l.Client(RoleSuccession, successionName, until)
	task.Cluster, task.Groups, task.Shares = l.Plan.Successors(), l.Plan.GroupNames(), l.Plan.ShareNames()
	return task
}

// FinalReader returns the task of the client that reads everything after all writes have stopped.
func (l List) FinalReader(until chaos.Duration) Task {
	task := l.Client(RoleFinalRead, FinalReaderName, until)
	task.Cluster, task.Committed, task.DeadLetters = l.Plan.AtEnd(), l.Plan.Transacts(), l.Plan.DeadLetterGroups()
	task.Groups, task.Shares, task.Timeless = l.Plan.GroupNames(), l.Plan.ShareNames(), l.Plan.Timeless()
	return task
}
