package check

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/result"
)

// View collects the metadata that brokers report, and checks it: all brokers apply the same metadata, so that two
// reports of one partition epoch must be equal, and a leader epoch has one leader.
type View struct {
	nodes      int // of the cluster, numbered from 1
	report     Reporter
	order      []history.Partition // those reported, sorted
	partitions map[history.Partition]account
	// told has the first report of each partition epoch, and leaders that of each leader epoch.
	told       map[epochKey]account
	leaders    map[epochKey]account
	digests    map[uint64]account    // by version of the metadata
	reigns     map[int32]account     // by term of the metadata quorum
	spoke      map[string]clock.Time // when a node reported something last
	last       map[nodeKey]heard     // the partition epoch that a node reported last
	processes  map[string]int        // how many processes of a node have served
	learned    map[nodeKey]account   // the first report by a node of the leader epoch that it reported last
	tellers    []string              // the nodes that have reported a partition, in the order of their first report
	vanished   []vanishedLog
	controller int
	incarnations
	eligible
	rollback
	// Decided is called with what active controllers decide; nil for nothing.
	Decided func(node string, at clock.Time, entry uint64)
	// Damaged is called with what is wrong in the data directories of a broker that has stopped; nil for nothing.
	Damaged func(node string, at clock.Time, problem string)
	// Mixed says that brokers run different builds, whose metadata may have different fields.
	Mixed bool
	// Buggified and Reached count the processes in which a buggify point fired, and in which a probe was reached.
	Buggified, Reached map[string]int
	// Changed has the mutants of which a process ran a changed function.
	Changed map[string]bool
}

type epochKey struct {
	history.Partition
	epoch int32
}

type nodeKey struct {
	history.Partition
	node string
}

// heard is a partition epoch and the process that reported it.
type heard struct {
	epoch   int32
	process int
}

// account is a report of a node, and its time.
type account struct {
	node string
	at   clock.Time
	line guest.Line
}

// NewView makes the view of a cluster with so many nodes.
func NewView(nodes int, report Reporter) *View {
	return &View{
		nodes: nodes, report: report, incarnations: incarnations{ids: map[string]string{}, retired: map[string]bool{}}, eligible: eligible{map[string]int{}, map[string]bool{}},
		partitions: map[history.Partition]account{}, told: map[epochKey]account{}, leaders: map[epochKey]account{},
		reigns: map[int32]account{}, digests: map[uint64]account{}, last: map[nodeKey]heard{}, spoke: map[string]clock.Time{}, processes: map[string]int{}, learned: map[nodeKey]account{},
		rollback:  rollback{current: map[string]*nodeState{}},
		Buggified: map[string]int{}, Reached: map[string]int{}, Changed: map[string]bool{},
	}
}

// Take reads a line that a broker reported, and returns it. A malformed line, of which ok is false, or one with a node that doesn't exist, is a violation.
func (v *View) Take(node string, at clock.Time, text []byte) (line guest.Line, ok bool) {
	if err := json.Unmarshal(text, &line); err != nil {
		v.violate("bad-line", at, "%s wrote a line that is no event: %q", node, text)
		return line, false
	}
	v.take(account{node, at, line}, text)
	return line, true
}

func (v *View) take(a account, text []byte) {
	node, at, line := a.node, a.at, a.line
	stranger := func(id int32) bool { return id < 1 || int(id) > v.nodes }
	if line.Leader >= 0 && line.Event != guest.EventServing && stranger(line.Leader) ||
		slices.ContainsFunc(line.Replicas, stranger) || slices.ContainsFunc(line.ISR, stranger) {
		v.violate("bad-line", at, "%s tells of a node that does not exist: %s", node, text)
		return
	}
	v.spoke[node] = at
	v.remember(a)
	switch line.Event {
	case guest.EventServing:
		v.processes[node]++
		delete(v.whole, node)
	case guest.EventReady:
		v.checkEligible(node, at)
	case guest.EventController:
		if line.Leader >= 0 {
			v.controller = int(line.Leader)
		}
	case guest.EventReign:
		v.takeReign(a)
	case guest.EventDecision:
		if v.Decided != nil {
			v.Decided(node, at, line.Entry)
		}
	case guest.EventDamage:
		if v.Damaged != nil {
			v.Damaged(node, at, line.Point)
		}
	case guest.EventMetadata:
		v.takeDigest(a)
	case guest.EventBuggify:
		v.Buggified[line.Point]++
	case guest.EventProbe:
		v.Reached[line.Point]++
	case guest.EventChanged:
		v.Changed[line.Point] = true
	case guest.EventOrphan:
		if v.rollingBack {
			break // a quorum recovery unregisters the lost voters
		}
		v.violate("unregistered-with-replicas", at, "node %d was unregistered while it had a replica of %s-%d, which is on %v", line.Leader, line.Topic, line.Partition, line.Replicas)
	case guest.EventPartition:
		v.takePartition(a)
	}
}

// takeDigest compares all metadata of a version with that of the first node that told of it.
func (v *View) takeDigest(a account) {
	first, ok := v.digests[a.line.Entry]
	switch {
	case !ok:
		v.digests[a.line.Entry] = a
	case first.line.Point != a.line.Point && !v.Mixed && !v.rollingBack:
		v.violate("metadata-differs", a.at, "version %d of the metadata is another on %s than it was on %s", a.line.Entry, a.node, first.node)
	}
}

// takeReign checks raft's election safety: a term has at most one leader. A node that leads a term twice has forgotten
// that it did, and with it the votes that it granted.
func (v *View) takeReign(a account) {
	term := a.line.LeaderEpoch
	if first, ok := v.reigns[term]; ok && !v.rollingBack {
		v.violate("two-controllers", a.at, "%s leads the metadata quorum in term %d, which %s has led at %v", a.node, term, first.node, first.at.Sub(0))
		return
	}
	v.reigns[term] = a
}

func (v *View) takePartition(a account) {
	line := a.line
	p := history.Partition{Topic: line.Topic, Index: line.Partition}
	if v.outdated(line.Topic, line.TopicID) {
		return
	}
	key := epochKey{p, line.PartitionEpoch}
	if first, ok := v.told[key]; !ok || v.rollingBack {
		v.told[key] = a
	} else if first.line.Leader != line.Leader || first.line.LeaderEpoch != line.LeaderEpoch || !slices.Equal(first.line.ISR, line.ISR) || !slices.Equal(first.line.Replicas, line.Replicas) {
		v.violate("metadata-differs", a.at, "%s, partition epoch %d: %s has leader %d of epoch %d and ISR %v of %v, %s has leader %d of epoch %d and ISR %v of %v",
			p, key.epoch, first.node, first.line.Leader, first.line.LeaderEpoch, first.line.ISR, first.line.Replicas, a.node, line.Leader, line.LeaderEpoch, line.ISR, line.Replicas)
	}
	if line.Leader >= 0 {
		key = epochKey{p, line.LeaderEpoch}
		if first, ok := v.leaders[key]; !ok || v.rollingBack {
			v.leaders[key] = a
		} else if first.line.Leader != line.Leader {
			v.violate("two-leaders", a.at, "%s, leader epoch %d: %s says that %d leads, %s says %d", p, key.epoch, first.node, first.line.Leader, a.node, line.Leader)
		}
	}
	v.checkMove(p, a)
	now := heard{line.PartitionEpoch, v.processes[a.node]}
	if before := v.last[nodeKey{p, a.node}]; before.process == now.process && now.epoch < before.epoch {
		v.violate("metadata-went-back", a.at, "%s, partition epoch %d: %s had reported epoch %d before", p, now.epoch, a.node, before.epoch)
	}
	v.last[nodeKey{p, a.node}] = now
	if before, known := v.learned[nodeKey{p, a.node}]; !known || before.line.LeaderEpoch != line.LeaderEpoch {
		v.learned[nodeKey{p, a.node}] = a
	}
	if !slices.Contains(v.tellers, a.node) {
		v.tellers = append(v.tellers, a.node)
	}
	newest, known := v.partitions[p]
	if at, found := slices.BinarySearchFunc(v.order, p, comparePartitions); !found {
		v.order = slices.Insert(v.order, at, p)
	}
	if !known || line.PartitionEpoch > newest.line.PartitionEpoch {
		v.partitions[p] = a
	}
}

// checkMove reports a move that took a replica away before all that it brought in were in sync. Where the leader changes to one outside of the
// ISR in the same step, the ISR begins anew.
func (v *View) checkMove(p history.Partition, a account) {
	before, known := v.told[epochKey{p, a.line.PartitionEpoch - 1}]
	if !known || !before.line.TellsMoves || !a.line.TellsMoves || !slices.Contains(before.line.ISR, a.line.Leader) {
		return
	}
	kept := func(id int32) bool {
		return slices.Contains(a.line.Replicas, id) || slices.Contains(before.line.Adding, id)
	}
	if without(before.line.Replicas, kept) == 0 {
		return // none is gone but those of a move that was taken back
	}
	for _, id := range a.line.Replicas {
		isNew := !slices.Contains(before.line.Replicas, id) || slices.Contains(before.line.Adding, id)
		if isNew && !slices.Contains(a.line.ISR, id) {
			v.violate("replica-dropped-early", a.at, "%s, partition epoch %d: the replicas %v became %v before %d was in sync; the ISR is %v",
				p, a.line.PartitionEpoch, before.line.Replicas, a.line.Replicas, id, a.line.ISR)
			return
		}
	}
}

// unended lists partitions whose move has been in progress, without any change, since before a moment.
func (v *View) unended(before time.Duration) (found []string) {
	for _, p := range v.order {
		newest := v.partitions[p]
		if line := newest.line; len(line.Adding)+len(line.Removing) > 0 && newest.at.Sub(0) < before {
			found = append(found, fmt.Sprintf("%s: replicas are %v since %v, to which a move adds %v and from which it removes %v; the ISR is %v",
				p, line.Replicas, newest.at.Sub(0), line.Adding, line.Removing, line.ISR))
		}
	}
	return found
}

func (v *View) violate(kind string, at clock.Time, format string, args ...any) {
	v.report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: fmt.Sprintf(format, args...)})
}

func comparePartitions(a, b history.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}

// unhealed lists partitions of the plan's topics, and of the brokers' own, that lack a leader or a replica in the ISR, or have other
// replicas than the last reassignment asked for. A node that is left broken must not lead, and may be missing in the ISR.
func (v *View) unhealed(plan *chaos.Plan) []string {
	var found []string
	left := plan.Left()
	isLeft := func(id int32) bool { return slices.Contains(left, int(id)) }
	internal := plan.Cluster.Internal()
	for i, topic := range slices.Concat(internal, plan.AtEnd().Topics) {
		for index := range topic.Partitions {
			p := history.Partition{Topic: topic.Name, Index: int32(index)}
			newest, ok := v.partitions[p]
			if !ok && i < len(internal) {
				continue // nobody has used it
			}
			line := newest.line
			factor := topic.ReplicationFactor
			target, moved := plan.Target(topic.Name, index)
			if moved || plan.Added(p) { // an added partition has as many replicas as the first one had at the time
				factor = len(line.Replicas)
			}
			switch {
			case !ok:
				found = append(found, fmt.Sprintf("%s: no broker ever told of it", p))
			case isLeft(line.Leader):
				found = append(found, fmt.Sprintf("%s: %d, which is left broken, leads since %v (leader epoch %d, ISR %v)", p, line.Leader, newest.at.Sub(0), line.LeaderEpoch, line.ISR))
			case len(line.ISR) > 1 && slices.ContainsFunc(line.ISR, isLeft):
				found = append(found, fmt.Sprintf("%s: the ISR is %v since %v, and %v are left broken", p, line.ISR, newest.at.Sub(0), left))
			case line.Leader < 0:
				found = append(found, fmt.Sprintf("%s: nobody leads since %v (leader epoch %d, ISR %v)", p, newest.at.Sub(0), line.LeaderEpoch, line.ISR))
			case moved && len(target.Replicas) > 0 && !sameNodes(line.Replicas, target.Replicas, !plan.Succession):
				found = append(found, fmt.Sprintf("%s: the replicas are %v since %v, %v were asked for at %v (leader %d of epoch %d, ISR %v)",
					p, line.Replicas, newest.at.Sub(0), target.Replicas, target.At, line.Leader, line.LeaderEpoch, line.ISR))
			case without(line.ISR, isLeft) < factor-len(line.Replicas)+without(line.Replicas, isLeft):
				found = append(found, fmt.Sprintf("%s: the ISR is %v of %v since %v (leader %d of epoch %d)",
					p, line.ISR, line.Replicas, newest.at.Sub(0), line.Leader, line.LeaderEpoch))
			}
		}
	}
	return found
}

// without counts the nodes of which something is not true.
func without(nodes []int32, is func(int32) bool) (n int) {
	for _, id := range nodes {
		if !is(id) {
			n++
		}
	}
	return n
}

// sameNodes compares replicas, the first of which is the preferred leader. A succession gives them another order.
func sameNodes(have []int32, want []int, ordered bool) bool {
	if !ordered {
		have, want = slices.Sorted(slices.Values(have)), slices.Sorted(slices.Values(want))
	}
	return slices.EqualFunc(have, want, func(a int32, b int) bool { return int(a) == b })
}

// behind lists the brokers that don't know a partition epoch that was reported before a moment. Nodes that are left
// broken are not listed.
func (v *View) behind(before time.Duration, left []int) []string {
	var found []string
	for _, p := range v.order {
		newest := v.partitions[p]
		for _, node := range v.tellers {
			if slices.ContainsFunc(left, func(number int) bool { return result.NodeName(number) == node }) {
				continue
			}
			if last, ok := v.last[nodeKey{p, node}]; newest.at.Sub(0) < before && (!ok || last.epoch < newest.line.PartitionEpoch) {
				found = append(found, fmt.Sprintf("%s: %s knows partition epoch %d; %s told of epoch %d at %v", p, node, last.epoch, newest.node, newest.line.PartitionEpoch, newest.at.Sub(0)))
			}
		}
	}
	return found
}

// Partition is the newest report of a partition; known is false if there is none.
func (v *View) Partition(topic string, index int) (line guest.Line, known bool) {
	newest, known := v.partitions[history.Partition{Topic: topic, Index: int32(index)}]
	return newest.line, known
}

// Leader is the leader of a partition in its newest report.
func (v *View) Leader(topic string, index int) (node int, known bool) {
	line, known := v.Partition(topic, index)
	return int(line.Leader), known && line.Leader > 0
}

// KnowsItLeads says whether a node leads a partition by its newest report, and has known that itself since before a time.
func (v *View) KnowsItLeads(node, topic string, index int, since clock.Time) bool {
	p := history.Partition{Topic: topic, Index: int32(index)}
	newest, learned := v.partitions[p], v.learned[nodeKey{p, node}]
	return !v.rollingBack && newest.line.Leader > 0 && result.NodeName(int(newest.line.Leader)) == node && learned.line.LeaderEpoch == newest.line.LeaderEpoch &&
		learned.node == node && learned.at < since
}

// Heard is when a node reported something last.
func (v *View) Heard(node string) clock.Time { return v.spoke[node] }

// Replicas are the nodes that a partition is on, or is to be on when a move has ended, sorted, and when the newest change of the partition was reported.
func (v *View) Replicas(topic string, index int32) (nodes []int32, since clock.Time) {
	newest := v.partitions[history.Partition{Topic: topic, Index: index}]
	nodes = slices.DeleteFunc(slices.Clone(newest.line.Replicas), func(id int32) bool { return slices.Contains(newest.line.Removing, id) })
	slices.Sort(nodes)
	return nodes, newest.at
}

// Partitions is how many partitions of a topic were reported.
func (v *View) Partitions(topic string) (n int) {
	for _, p := range v.order {
		if p.Topic == topic {
			n++
		}
	}
	return n
}

// Controller is the active controller that was reported last.
func (v *View) Controller() (node int, known bool) { return v.controller, v.controller > 0 }

// PartitionNames are the names that the directories of the reported partitions have, sorted by topic and index.
func (v *View) PartitionNames() []string {
	names := make([]string, len(v.order))
	for i, p := range v.order {
		names[i] = p.String()
	}
	return names
}

// IsPartition says whether a directory has the name of a reported partition.
func (v *View) IsPartition(name string) bool {
	return slices.ContainsFunc(v.order, func(p history.Partition) bool { return p.String() == name })
}

// FullLeaders reports partitions whose leader has had no room on its disk since a moment, although another member of the
// ISR had some. full are the nodes with full disks; noticed says whether a node was refused a write.
func (v *View) FullLeaders(now, since clock.Time, full []int, noticed func(node int) bool) {
	for _, p := range v.order {
		newest := v.partitions[p]
		leader := int(newest.line.Leader)
		if leader < 1 || newest.at > since || !slices.Contains(full, leader) || !noticed(leader) {
			continue
		}
		if slices.ContainsFunc(newest.line.ISR, func(id int32) bool { return !slices.Contains(full, int(id)) }) {
			v.violate("full-leader", now, "%s: %d leads since %v, with a full disk, though others of the ISR %v have room",
				p, leader, newest.at.Sub(0), newest.line.ISR)
		}
	}
}
