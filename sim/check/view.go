package check

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// View collects the metadata that brokers report, and checks that it is consistent. All brokers
// apply the same metadata log, so two reports of one partition epoch must be equal, and each leader
// epoch must have one leader.
type View struct {
	nodes      int // number of nodes, which are numbered from 1
	report     Reporter
	order      []history.Partition // all reported partitions, sorted
	partitions map[history.Partition]nodeReport
	// byEpoch holds the first report of each partition epoch. leaders holds the first report of
	// each leader epoch.
	byEpoch    map[epochKey]nodeReport
	leaders    map[epochKey]nodeReport
	digests    map[uint64]nodeReport    // by metadata version
	byTerm     map[int32]nodeReport     // by term of the metadata quorum
	lastReport map[string]clock.Time    // the time of each node's latest report
	last       map[nodeKey]processEpoch // the partition epoch that a node reported last
	processes  map[string]int           // how many of a node's processes have started serving
	learned    map[nodeKey]nodeReport   // a node's first report of its latest leader epoch
	skipped    map[nodeKey]int32        // the partition epoch at which a node last skipped a leader epoch
	reporters  []string                 // the nodes that have reported a partition, in the order of their first report
	vanished   []vanishedLog
	reads      map[string]readBalance
	settings   map[string]guest.Line // the newest report of each topic's settings
	readyAt    map[string]clock.Time // when each running process became ready
	controller int
	incarnations
	eligible
	rollback
	// Decided, if not nil, is called with each decision of an active controller.
	Decided func(node string, at clock.Time, entry uint64)
	// Damaged, if not nil, is called with each problem in the data directories of a stopped broker.
	Damaged func(node string, at clock.Time, problem string)
	// Mixed is set if brokers run different builds, whose metadata may have different fields.
	Mixed bool
	// Plan is the run's plan. CheckAvailable requires it.
	Plan *chaos.Plan
	// Ledger records what the checks have examined and excused.
	Ledger oracle.Ledger
	// Buggified counts, for each buggify point, the processes in which it fired. Reached counts,
	// for each probe, the processes that reached it.
	Buggified, Reached map[string]int
	// Changed holds the names of the mutants (deliberately injected bugs) whose modified functions
	// have run.
	Changed map[string]bool
	// everInSync holds, by topic ID, the members of all ISRs of the partitions whose creation was reported.
	everInSync map[history.Partition][]int32
}

type epochKey struct {
	history.Partition
	epoch int32
}

type nodeKey struct {
	history.Partition
	node string
}

// processEpoch is a partition epoch and the process that reported it.
type processEpoch struct {
	epoch   int32
	process int
}

// nodeReport is a node's report and its time.
type nodeReport struct {
	node string
	at   clock.Time
	line guest.Line
}

// NewView returns the view of a cluster with the given number of nodes.
func NewView(nodes int, report Reporter) *View {
	return &View{
		nodes: nodes, report: report, incarnations: incarnations{ids: map[string]string{}, epochs: map[history.Partition]int32{}, retired: map[string]bool{}, deletedAt: map[string]clock.Time{}, deletions: map[deletion]bool{}}, eligible: eligible{lost: map[string]int{}, returned: map[string]clock.Time{}, rejoined: map[string]clock.Time{}, cleanlyStopped: map[string]bool{}},
		partitions: map[history.Partition]nodeReport{}, byEpoch: map[epochKey]nodeReport{}, leaders: map[epochKey]nodeReport{},
		byTerm: map[int32]nodeReport{}, digests: map[uint64]nodeReport{}, last: map[nodeKey]processEpoch{}, lastReport: map[string]clock.Time{}, processes: map[string]int{}, learned: map[nodeKey]nodeReport{},
		everInSync: map[history.Partition][]int32{},
		rollback:   rollback{current: map[string]*nodeState{}},
		readyAt:    map[string]clock.Time{},
		skipped:    map[nodeKey]int32{},
		reads:      map[string]readBalance{},
		settings:   map[string]guest.Line{},
		Buggified:  map[string]int{}, Reached: map[string]int{}, Changed: map[string]bool{},
	}
}

// Take parses and checks a line that a broker reported. A malformed line is a violation, and ok is
// false. A line that names a node that does not exist is a violation too.
func (v *View) Take(node string, at clock.Time, text []byte) (line guest.Line, ok bool) {
	if err := json.Unmarshal(text, &line); err != nil {
		v.violate("bad-line", at, "%s wrote a line that is not an event: %q", node, text)
		return line, false
	}
	v.checkReport(nodeReport{node, at, line}, text)
	return line, true
}

func (v *View) checkReport(a nodeReport, text []byte) {
	node, at, line := a.node, a.at, a.line
	unknownNode := func(id int32) bool { return id < 1 || int(id) > v.nodes }
	if line.Leader >= 0 && line.Event != guest.EventServing && unknownNode(line.Leader) ||
		slices.ContainsFunc(line.Replicas, unknownNode) || slices.ContainsFunc(line.ISR, unknownNode) {
		v.violate("bad-line", at, "%s reports a node that does not exist: %s", node, text)
		return
	}
	v.lastReport[node] = at
	v.remember(a)
	switch line.Event {
	case guest.EventServing:
		if v.cleanlyStopped[node] {
			v.restarted = append(v.restarted, node)
		} else if v.processes[node] > 0 {
			v.crashed = append(v.crashed, node)
		}
		if before, lost := v.lost[node]; lost && before == v.processes[node] {
			v.returned[node] = at
		}
		v.processes[node]++
		delete(v.cleanlyStopped, node)
	case guest.EventReady:
		v.readyAt[node] = at
		v.checkEligible(node, at)
	case guest.EventStopped:
		v.Stopped(node)
	case guest.EventController:
		if line.Leader >= 0 {
			v.controller = int(line.Leader)
		}
	case guest.EventReign:
		v.checkTerm(a)
	case guest.EventDecision:
		if v.Decided != nil {
			v.Decided(node, at, line.Entry)
		}
	case guest.EventDamage:
		if v.Damaged != nil {
			v.Damaged(node, at, line.Point)
		}
	case guest.EventAssertion:
		v.violate("assertion", at, "%s: %s", node, line.Point)
	case guest.EventMetadata:
		v.checkDigest(a)
	case guest.EventBuggify:
		v.Buggified[line.Point]++
	case guest.EventProbe:
		v.Reached[line.Point]++
	case guest.EventChanged:
		v.Changed[line.Point] = true
	case guest.EventDeleted:
		v.noteDeletion(at, line)
	case guest.EventSettings:
		if line.Entry > v.settings[line.Topic].Entry {
			v.settings[line.Topic] = line
		}
	case guest.EventOrphan:
		if v.rollingBack {
			break // a quorum recovery unregisters the lost voters
		}
		v.violate("unregistered-with-replicas", at, "node %d was unregistered while it had a replica of %s-%d, which is on %v", line.Leader, line.Topic, line.Partition, line.Replicas)
	case guest.EventPartition:
		v.checkPartition(a)
	}
}

// checkDigest compares the digest of a metadata version with the first one reported for it.
func (v *View) checkDigest(a nodeReport) {
	first, ok := v.digests[a.line.Entry]
	switch {
	case !ok:
		v.digests[a.line.Entry] = a
	case first.line.Point != a.line.Point && !v.Mixed && !v.rollingBack:
		v.violate("metadata-differs", a.at, "version %d of the metadata differs between %s and %s", a.line.Entry, a.node, first.node)
	}
}

// checkTerm checks raft's election safety: a term has at most one leader. A node that leads a term
// twice has forgotten that it did, and therefore also the votes that it granted.
func (v *View) checkTerm(a nodeReport) {
	term := a.line.LeaderEpoch
	if first, ok := v.byTerm[term]; ok && !v.rollingBack {
		v.violate("two-controllers", a.at, "%s leads the metadata quorum in term %d, which %s already led at %v", a.node, term, first.node, first.at.Sub(0))
		return
	}
	v.byTerm[term] = a
}

func (v *View) checkPartition(a nodeReport) {
	line := a.line
	p := history.Partition{Topic: line.Topic, Index: line.Partition}
	v.noteInSync(line)
	if v.outdated(line) {
		return
	}
	key := epochKey{p, line.PartitionEpoch}
	if first, ok := v.byEpoch[key]; !ok || v.rollingBack {
		v.byEpoch[key] = a
	} else if first.line.Leader != line.Leader || first.line.LeaderEpoch != line.LeaderEpoch || !slices.Equal(first.line.ISR, line.ISR) || !slices.Equal(first.line.Replicas, line.Replicas) {
		v.violate("metadata-differs", a.at, "%s, partition epoch %d: %s has leader %d of epoch %d and ISR %v of %v, %s has leader %d of epoch %d and ISR %v of %v",
			p, key.epoch, first.node, first.line.Leader, first.line.LeaderEpoch, first.line.ISR, first.line.Replicas, a.node, line.Leader, line.LeaderEpoch, line.ISR, line.Replicas)
	}
	if line.Leader >= 0 {
		key = epochKey{p, line.LeaderEpoch}
		if first, ok := v.leaders[key]; !ok || v.rollingBack {
			v.leaders[key] = a
		} else if first.line.Leader != line.Leader {
			v.violate("two-leaders", a.at, "%s, leader epoch %d: %s reports leader %d, %s reports leader %d", p, key.epoch, first.node, first.line.Leader, a.node, line.Leader)
		}
	}
	v.checkMove(p, a)
	now := processEpoch{line.PartitionEpoch, v.processes[a.node]}
	if before := v.last[nodeKey{p, a.node}]; before.process == now.process && now.epoch < before.epoch {
		v.violate("metadata-went-back", a.at, "%s, partition epoch %d: %s had reported epoch %d before", p, now.epoch, a.node, before.epoch)
	}
	v.last[nodeKey{p, a.node}] = now
	if before, known := v.learned[nodeKey{p, a.node}]; !known || before.line.LeaderEpoch != line.LeaderEpoch {
		v.learned[nodeKey{p, a.node}] = a
		if line.LeaderEpoch > before.line.LeaderEpoch+1 {
			v.skipped[nodeKey{p, a.node}] = line.PartitionEpoch
		}
	}
	if !slices.Contains(v.reporters, a.node) {
		v.reporters = append(v.reporters, a.node)
	}
	newest, known := v.partitions[p]
	if at, found := slices.BinarySearchFunc(v.order, p, comparePartitions); !found {
		v.order = slices.Insert(v.order, at, p)
	}
	if !known || line.PartitionEpoch > newest.line.PartitionEpoch {
		v.partitions[p] = a
	}
}

// checkMove reports a reassignment that removed a replica before all new replicas were in sync. If
// the leader changes to a node outside the ISR in the same step, the ISR is reset and is not
// checked.
func (v *View) checkMove(p history.Partition, a nodeReport) {
	before, known := v.byEpoch[epochKey{p, a.line.PartitionEpoch - 1}]
	if !known || !slices.Contains(before.line.ISR, a.line.Leader) {
		return
	}
	kept := func(id int32) bool {
		return slices.Contains(a.line.Replicas, id) || slices.Contains(before.line.Adding, id)
	}
	if countExcept(before.line.Replicas, kept) == 0 {
		return // only the new replicas of a cancelled reassignment were removed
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

func (v *View) violate(kind string, at clock.Time, format string, args ...any) {
	v.report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: fmt.Sprintf(format, args...)})
}

func comparePartitions(a, b history.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}

// countExcept counts the nodes for which a predicate is false.
func countExcept(nodes []int32, is func(int32) bool) (n int) {
	for _, id := range nodes {
		if !is(id) {
			n++
		}
	}
	return n
}

// laggingBrokers lists the brokers that lack the latest epoch of a partition, except the absent ones.
func (v *View) laggingBrokers(absent []int) (items []oracle.Item) {
	for _, node := range v.reporters {
		if slices.ContainsFunc(absent, func(number int) bool { return result.NodeName(number) == node }) {
			continue
		}
		for _, p := range v.order {
			newest := v.partitions[p]
			if last, ok := v.last[nodeKey{p, node}]; !v.isDeleted(p) && (!ok || last.epoch < newest.line.PartitionEpoch) {
				items = append(items, oracle.Item{Check: "metadata-behind", Partition: p, Subject: node, Progress: int64(last.epoch), Detail: fmt.Sprintf(
					"%s: %s is at partition epoch %d, but %s reported epoch %d at %v", p, node, last.epoch, newest.node, newest.line.PartitionEpoch, newest.at.Sub(0))})
			}
		}
	}
	return items
}

// Partition returns the latest report of a partition; known is false if there is none.
func (v *View) Partition(topic string, index int) (line guest.Line, known bool) {
	newest, known := v.partitions[history.Partition{Topic: topic, Index: int32(index)}]
	return newest.line, known
}

// Leader returns a partition's leader according to its latest report.
func (v *View) Leader(topic string, index int) (node int, known bool) {
	line, known := v.Partition(topic, index)
	return int(line.Leader), known && line.Leader > 0
}

// KnowsItLeads reports whether a node leads a partition according to the latest report, and learned
// that before the given time.
func (v *View) KnowsItLeads(node, topic string, index int, since clock.Time) bool {
	p := history.Partition{Topic: topic, Index: int32(index)}
	newest, learned := v.partitions[p], v.learned[nodeKey{p, node}]
	return !v.rollingBack && newest.line.Leader > 0 && result.NodeName(int(newest.line.Leader)) == node && learned.line.LeaderEpoch == newest.line.LeaderEpoch &&
		learned.node == node && learned.at < since
}

// Heard returns the time of a node's latest report.
func (v *View) Heard(node string) clock.Time { return v.lastReport[node] }

// Replicas returns a partition's sorted replicas, as they will be after any reassignment in
// progress, and the time at which its latest change was reported.
func (v *View) Replicas(topic string, index int32) (nodes []int32, since clock.Time) {
	newest := v.partitions[history.Partition{Topic: topic, Index: index}]
	nodes = slices.DeleteFunc(slices.Clone(newest.line.Replicas), func(id int32) bool { return slices.Contains(newest.line.Removing, id) })
	slices.Sort(nodes)
	return nodes, newest.at
}

// Partitions returns how many partitions of a topic have been reported.
func (v *View) Partitions(topic string) (n int) {
	for _, p := range v.order {
		if p.Topic == topic {
			n++
		}
	}
	return n
}

// Controller returns the most recently reported active controller.
func (v *View) Controller() (node int, known bool) { return v.controller, v.controller > 0 }

// Reports returns the latest report of each partition, sorted by topic and index.
func (v *View) Reports() []guest.Line {
	lines := make([]guest.Line, len(v.order))
	for i, p := range v.order {
		lines[i] = v.partitions[p].line
	}
	return lines
}

// Quorum returns the latest term in which a node has reported that it leads the metadata quorum,
// and that node's name. The name is empty if there has been no leader.
func (v *View) Quorum() (leader string, term int32) {
	var latest nodeReport
	for _, term := range slices.Sorted(maps.Keys(v.byTerm)) {
		if report := v.byTerm[term]; report.at >= latest.at { // terms restart after a rollback
			latest = report
		}
	}
	return latest.node, latest.line.LeaderEpoch
}

// PartitionNames returns the directory names of the reported partitions, sorted by topic and index.
func (v *View) PartitionNames() []string {
	names := make([]string, len(v.order))
	for i, p := range v.order {
		names[i] = p.String()
	}
	return names
}

// AllPartitions returns the reported partitions, sorted by topic and index.
func (v *View) AllPartitions() []history.Partition { return slices.Clone(v.order) }

// IsPartition reports whether name is the directory name of a reported partition.
func (v *View) IsPartition(name string) bool {
	return slices.ContainsFunc(v.order, func(p history.Partition) bool { return p.String() == name })
}

// FullLeaders reports partitions whose leader has had a full disk since the given time, although
// another ISR member had space. full lists the nodes with full disks; noticed reports whether a
// write has failed on a node.
func (v *View) FullLeaders(now, since clock.Time, full []int, noticed func(node int) bool) {
	for _, p := range v.order {
		newest := v.partitions[p]
		leader := int(newest.line.Leader)
		if leader < 1 || newest.at > since || !slices.Contains(full, leader) || !noticed(leader) {
			continue
		}
		if slices.ContainsFunc(newest.line.ISR, func(id int32) bool { return !slices.Contains(full, int(id)) }) {
			v.violate("full-leader", now, "%s: %d has been the leader since %v with a full disk, although others in the ISR %v have space",
				p, leader, newest.at.Sub(0), newest.line.ISR)
		}
	}
}
