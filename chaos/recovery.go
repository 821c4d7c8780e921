package chaos

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// # Operator faults
//
// The kinds in this file are operator mistakes and recovery steps. Four of them destroy data that
// was synced: restore, delete-segments, replace and lose-quorum. Their targets are the victims. A
// record that was acknowledged with acks=all survives if
//
//	(a) the victims, together with the nodes that lose power, are selected by number and are fewer
//	    than min.insync.replicas, so that an intact replica has the record;
//	(b) no other fault damages a disk;
//	(c) the intact replicas are available when a victim returns. The controller may wait for
//	    them only for leader.recovery.timeout.ms, so other faults must end well within that time,
//	    and must not start again until the victim has caught up. After a quorum recovery, the wait
//	    starts with the survivor. This does not apply if the only victim is a restored node that
//	    is not a voter: its partitions wait for another replica without a limit;
//	(d) if a voter is restored after a fault that may have made a running replica lag, no other
//	    fault is active when the voter starts. The restored ISRs may list that replica, and the
//	    controller only distrusts them if it hears from a node with newer metadata in time;
//	(e) no other fault is active when lost voters return with their disks. If they do not reach the
//	    recovered quorum then, they elect a leader, and a working quorum never yields.
//
// One of several voters that is restored counts as no voter in (c) and (d), unless a machine loses
// power or the restore is not declared (see voterWaits). It elects no leader with outdated metadata.
//
// Committed metadata may be lost as well: see [Plan.MetadataRollback].

// The operator faults.
const (
	Backup         Kind = "backup"
	Restore        Kind = "restore"
	DeleteSegments Kind = "delete-segments"
	Clone          Kind = "clone"
	ReplaceHung    Kind = "replace-hung"
	Readdress      Kind = "readdress"
	ChangeLogDirs  Kind = "change-log-dirs"
	LoseQuorum     Kind = "lose-quorum"
)

// The values of segments, a parameter of delete-segments.
const (
	NewestSegment = "newest"
	OldestSegment = "oldest"
	MiddleSegment = "middle"
	AllSegments   = "all"
)

// The values of order, a parameter of change-log-dirs.
const (
	NewDirFirst  = "new-first"
	DirsReversed = "reversed"
)

// The values of disks, a parameter of lose-quorum.
const (
	OldDisks        = "old"         // the lost voters return with their data
	EmptyDisks      = "empty"       // they start on empty disks after the recovery
	EmptyDisksEarly = "empty-early" // they start on empty disks before the recovery
)

var (
	segmentChoices = []string{NewestSegment, OldestSegment, MiddleSegment, AllSegments}
	diskChoices    = []string{OldDisks, EmptyDisks, EmptyDisksEarly}
)

// operatorKinds returns the table rows of the operator faults.
func operatorKinds() []kindSpec {
	return []kindSpec{
		{
			kind: Backup, on: onBackup, traits: instant | gentle,
			doc:   "copy the node's data directories as they are at this moment, for a later restore",
			apply: actionOf(Operators.BackUp),
		},
		{
			kind: Restore, on: onProcess, traits: losesSyncedData | byOperator,
			doc: "kill the process and replace its data directories with their latest backup, if there is one; " +
				"the machine's boot ID and mounts do not change, and with new_files=false neither do the files' identities; " +
				"the restore is declared unless new_container=true and new_files=false; without_metadata=true leaves out the metadata log and meta.properties",
			params: []param{{name: "new_files"}, {name: "new_container"}, {name: "without_metadata"}},
			apply:  actionOf(Operators.Restore), undo: actionOf(Processes.Start),
		},
		{
			kind: DeleteSegments, on: onProcess, traits: losesSyncedData | byOperator,
			doc:    "kill the process and delete the files of the newest, the oldest, a middle or all segments of each of its logs",
			params: []param{{name: "segments", need: required, validate: oneOf(segmentChoices...)}},
			apply:  actionOf(Operators.DeleteSegments), undo: actionOf(Processes.Start),
		},
		{
			kind: Clone, on: onBackup, traits: gentle | exclusive, targets: singleNode,
			doc:   "start a copy of the running node's disk on another machine; the copy must have stopped itself by the end of the fault",
			apply: actionOf(Operators.StartClone), undo: actionOf(Operators.RemoveClone),
		},
		{
			kind: ReplaceHung, on: onProcess, traits: losesSyncedData | byOperator | exclusive | restarts, minNodes: 3, targets: numberedNode,
			doc: "suspend the process and start a node with its ID on another machine with an empty disk; " +
				"when the fault ends, the old process resumes and must stop itself",
			apply: actionOf(Operators.ReplaceHung), undo: actionOf(Pauses.Continue),
		},
		{
			kind: Readdress, on: onProcess, targets: everyNode,
			doc: "kill all processes, give each machine that does not stay down a new address, or with swap=true that of another node, " +
				"and update the configuration files",
			params: []param{{name: "swap"}},
			apply:  actionOf(Operators.Readdress), undo: actionOf(Processes.Start),
		},
		{
			kind: ChangeLogDirs, on: onProcess,
			doc:    "kill the process and change log.dirs: put an empty directory first (order=new-first), or reverse the list (order=reversed)",
			params: []param{{name: "order", need: required, validate: oneOf(NewDirFirst, DirsReversed)}},
			apply:  actionOf(Operators.ChangeLogDirs), undo: actionOf(Processes.Start),
		},
		{
			kind: LoseQuorum, on: onProcess, traits: losesSyncedData | byOperator, minNodes: 2,
			doc: "kill a majority of the voters and, halfway through the fault, recover the quorum on node survivor; the voters return at its end " +
				"with their data (disks=old) or without (disks=empty), or start without it immediately (disks=empty-early)",
			params: []param{
				{name: "survivor", need: required, validate: nodeNumbers()},
				{name: "disks", need: required, validate: oneOf(diskChoices...)},
			},
			apply: actionOf(Operators.LoseQuorum), undo: actionOf(Processes.Start),
		},
	}
}

func nodeNumbers() validator {
	return validator{"the number of a node", func(value any, c *Cluster) error { return inRange(1, c.Nodes).check(value, c) }}
}

// numbers returns the nodes that a selector may hit. For a role, that is every node.
func (s Selector) numbers(c *Cluster) []int {
	if choice, err := s.parse(); err == nil && choice.nodes != nil {
		return choice.nodes
	}
	all := make([]int, c.Nodes)
	for i := range all {
		all[i] = i + 1
	}
	return all
}

// overlaps reports whether the fault may be active at any time between from and to.
func (f Fault) overlaps(from, to Duration) bool { return f.At < to && (f.Stays || f.End() > from) }

// MetadataRollback reports whether the plan's faults may make the quorum lose committed metadata,
// and the earliest time at which that can happen. A quorum recovery may always lose metadata.
// Restoring a voter from a backup may lose it too, unless the other voters form a majority and no
// other fault disturbs them.
func (p *Plan) MetadataRollback() (from Duration, possible bool) {
	disruptive := 0
	for _, f := range p.Schedule {
		if !f.Kind.has(gentle) {
			disruptive += f.firingsMax()
		}
	}
	for _, f := range p.Schedule {
		harmless := disruptive == 1 && len(f.Target.numbers(&p.Cluster)) == 1 && p.Cluster.InitialVoters() == voters && len(p.VoterChanges) == 0
		if (f.Kind == LoseQuorum || p.restoresVoter(f) && !harmless) && (!possible || f.At < from) {
			from, possible = f.At, true
		}
	}
	return from, possible
}

// ChangesAddresses reports whether a node may get another address during the run.
func (s Schedule) ChangesAddresses() bool { return s.has(Readdress) || s.has(ReplaceHung) }

// NewLogDir returns the directory that change-log-dirs adds to a node, given its first one.
func NewLogDir(first string) string { return first + "-0" }

// AllLogDirs returns the log directories that a node may have at some time of the run.
func (p *Plan) AllLogDirs(first string) []string {
	dirs := p.Cluster.LogDirs(first)
	if slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Params.Order == NewDirFirst }) {
		dirs = append(dirs, NewLogDir(first))
	}
	return dirs
}

// destroysData reports whether the schedule has an operator fault that destroys synced data.
func (s Schedule) destroysData() bool {
	return slices.ContainsFunc(s, func(f Fault) bool { return f.Kind.has(byOperator) })
}

// operatorSurvivable reports whether records acknowledged with acks=all survive the plan's operator
// faults. The conditions are listed under "Operator faults" at the top of this file.
func (p *Plan) operatorSurvivable(minInsyncReplicas int) bool {
	victims, delayed := map[int]bool{}, false
	for _, f := range p.Schedule {
		if f.Kind.has(losesSyncedData|discardsReplicas) && !f.Kind.has(byOperator) || p.hidesRecovery(f) {
			return false
		}
		if f.Kind.has(byOperator | losesUnsyncedData) {
			for _, number := range f.Target.numbers(&p.Cluster) {
				victims[number] = true
			}
		}
		late := f.Kind.has(byOperator) && f.Kind != ReplaceHung && p.delaysIntactReplicas(f)
		if (late && (f.Kind != Restore || p.restoresVoter(f)) || p.hidesStaleISR(f)) && !p.voterWaits(f) {
			return false
		}
		delayed = delayed || late
	}
	return len(victims) < minInsyncReplicas && (!delayed || len(victims) == 1)
}

// DeclaresRestore reports whether the operator declares the restore that a fault makes.
func (f Fault) DeclaresRestore() bool { return !f.Params.NewContainer || f.Params.NewFiles }

// voterWaits reports whether f is the declared restore of only one of several voters, which then
// waits for the others.
func (p *Plan) voterWaits(f Fault) bool {
	return p.restoresVoter(f) && !f.Params.WithoutMetadata && f.DeclaresRestore() &&
		len(f.Target.numbers(&p.Cluster)) == 1 && p.Cluster.InitialVoters() > 1 &&
		!slices.ContainsFunc(p.Schedule, func(other Fault) bool { return other != f && other.Kind.has(losesUnsyncedData|byOperator) })
}

// returnMargin is the time that a node may need from the end of a fault to its first heartbeat.
const returnMargin = Duration(2 * time.Second)

// delaysIntactReplicas reports whether another fault may keep the intact replicas unavailable after
// the nodes damaged by lost have restarted. The controller may wait for intact replicas only for
// leader.recovery.timeout.ms.
func (p *Plan) delaysIntactReplicas(lost Fault) bool {
	returns := lost.At + lost.For
	if lost.Kind == LoseQuorum {
		returns = lost.At + lost.For/2
	}
	deadline := returns + p.Cluster.duration("leader.recovery.timeout.ms", 5*time.Second) - returnMargin
	return slices.ContainsFunc(p.Schedule, func(f Fault) bool {
		return !f.Kind.has(gentle) && (f != lost || f.After.waits()) && f.overlaps(deadline, lost.End()+copyingTime)
	})
}

// hidesStaleISR reports whether restoring a voter from a backup may bring back stale ISRs without
// the controller noticing. That requires an earlier fault that may have made a running replica lag,
// and a fault that is active when the voter restarts. The second fault may keep the controller from
// hearing from a node with newer metadata.
func (p *Plan) hidesStaleISR(restore Fault) bool {
	lags := func(f Fault) bool { return f.At < restore.End() && !f.Kind.KeepsDown() && !f.Kind.acts(onBackup) }
	hides := func(f Fault) bool { return f.Lasts() && f.overlaps(restore.At+restore.For, restore.End()+returnMargin) }
	return p.restoresVoter(restore) && slices.ContainsFunc(p.Schedule, lags) && slices.ContainsFunc(p.Schedule, hides)
}

// hidesRecovery reports whether another fault may keep the voters that return with their disks at the
// end of lost from learning that the quorum was recovered.
func (p *Plan) hidesRecovery(lost Fault) bool {
	return lost.Params.Disks == OldDisks && slices.ContainsFunc(p.Schedule, func(f Fault) bool {
		return f != lost && !f.Kind.acts(onBackup) && f.overlaps(lost.End()-returnMargin/2, lost.End()+returnMargin)
	})
}

func (p *Plan) restoresVoter(f Fault) bool {
	mayVote := func(node int) bool {
		return node <= p.Cluster.InitialVoters() || slices.ContainsFunc(p.VoterChanges, func(c VoterChange) bool { return c.Node == node })
	}
	return f.Kind == Restore && slices.ContainsFunc(f.Target.numbers(&p.Cluster), mayVote)
}

// quietTime is the period without other faults that must precede a fault with the trait exclusive,
// such as a clone. It ensures that the target node is registered. Otherwise, a second process with
// the same node ID would be a legitimate successor, not a duplicate.
const quietTime = Duration(6 * time.Second)

// takeoverTime returns how long the cluster may need to decide which of two processes with the same
// node ID stays. ReplaceHung needs longer: the hung process may have been the active controller,
// and its session timeout starts again after the election.
func (c *Cluster) takeoverTime(kind Kind) Duration {
	needed := c.session() + Duration(3*time.Second)
	if kind == ReplaceHung {
		needed += 3 * c.duration("controller.quorum.fetch.timeout.ms", 2*time.Second)
	}
	return needed
}

// checkOperatorFaults validates the operator faults against the rest of the plan. Removing a fault
// never makes a valid plan invalid.
func (p *Plan) checkOperatorFaults() error {
	for i, f := range p.Schedule {
		if err := p.checkOperatorFault(i); err != nil {
			return fmt.Errorf("schedule[%d]: %s: %w", i, f.Kind, err)
		}
	}
	if _, possible := p.MetadataRollback(); possible && p.changesMetadata() {
		return errors.New("the faults may roll back metadata, so the plan must not have reassignments, replica moves, " +
			"operations, rights, voter changes, quotas, mirrors, renewers, topic changes or an activity")
	}
	if p.Schedule.ChangesAddresses() && len(p.VoterChanges)+len(p.Operations)+len(p.Rights) > 0 {
		return errors.New("the faults change addresses, so the plan must not have voter changes, operations or rights")
	}
	return nil
}

// changesMetadata reports whether clients change metadata and expect the change to last.
func (p *Plan) changesMetadata() bool {
	return len(p.Reassignments)+len(p.ReplicaMoves)+len(p.Operations)+len(p.Rights)+len(p.VoterChanges)+
		len(p.Cluster.Quotas)+len(p.Mirrors)+len(p.Side.Renewers)+len(p.Side.TopicChanges) > 0 || p.Activity != nil
}

func (p *Plan) checkOperatorFault(index int) error {
	f := p.Schedule[index]
	if f.After.waits() && (f.Kind.has(exclusive) || f.Kind == LoseQuorum || f.Kind == CopyCluster) {
		return errors.New("after is not allowed: this kind of fault cannot be triggered by a probe")
	}
	if p.Cluster.Quorum.Single && (f.Stays || f.Kind == WipeDisk || f.Kind == ReplaceHung) && f.Target.numbers(&p.Cluster)[0] == 1 {
		return fmt.Errorf("node 1 is the only voter; use %s to lose it", LoseQuorum)
	}
	if f.Kind == LoseQuorum {
		return p.checkLostQuorum(f)
	}
	if all := p.Cluster.InitialVoters(); f.Kind == CopyCluster && f.Target.numbers(&p.Cluster)[0] > all {
		return fmt.Errorf("target must include one of the voters, nodes 1 to %d; got %s", all, f.Target)
	}
	if !f.Kind.has(exclusive) {
		return nil
	}
	if least := p.Cluster.takeoverTime(f.Kind); f.For < least {
		return fmt.Errorf("for must be at least %s with the cluster's session and quorum timeouts, got %s", least, f.For)
	}
	for i, other := range p.Schedule {
		unrelated := other.Kind == Backup || other.Kind == CopyCluster || f.Kind == ReplaceHung && p.isMaintenanceDuring(other, f)
		if i != index && !unrelated && other.overlaps(f.At-quietTime, f.End()) {
			return fmt.Errorf("no other fault may be active during this one or in the %s before it, but schedule[%d] is", quietTime, i)
		}
	}
	return nil
}

func (p *Plan) checkLostQuorum(f Fault) error {
	lost, all := f.Target.numbers(&p.Cluster), p.Cluster.InitialVoters()
	if lost[len(lost)-1] > all || 2*len(lost) < all {
		return fmt.Errorf("target must be at least half of the voters, nodes 1 to %d, by number; got %s", all, f.Target)
	}
	for number := 1; number <= all; number++ {
		if !slices.Contains(lost, number) && number != f.Params.Survivor {
			return fmt.Errorf("survivor must be the remaining voter, node %d; got %d", number, f.Params.Survivor)
		}
	}
	if slices.Contains(lost, f.Params.Survivor) {
		return fmt.Errorf("survivor %d is one of the lost nodes", f.Params.Survivor)
	}
	return nil
}
