package check

import (
	"maps"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim/clock"
)

// Uncopied checks that a record with acks=1 is lost only to a fault of its leader: a crash, a fault of
// the disk, or an expired session. The checks of the history permit any such loss in a plan with faults.
type Uncopied struct {
	view *View
	acks map[history.Partition][]leaderAck
}

// A leaderAck is the acknowledgement of a batch with acks=1.
type leaderAck struct {
	at     clock.Time
	node   string
	offset int64
}

// NewUncopied returns the check.
func NewUncopied(view *View) *Uncopied {
	return &Uncopied{view: view, acks: map[history.Partition][]leaderAck{}}
}

// Acknowledged is called when a node acknowledges a batch with acks=1.
func (u *Uncopied) Acknowledged(at clock.Time, node string, p history.Partition, offset int64) {
	u.view.Ledger.Examined("needless-loss")
	u.view.acksOne = true
	u.acks[p] = append(u.acks[p], leaderAck{at, node, offset})
}

// Check reports the first loss of each partition that no fault explains.
func (u *Uncopied) Check(lost []verdict.LostRecord, faults []chaos.Outcome) {
	promises, reported := u.view.Plan.Promises(), map[history.Partition]bool{}
	for _, record := range lost {
		p := record.Partition
		ack, found := u.ackOf(record)
		if !found || reported[p] || promises.MayForget(p.Topic) {
			continue
		}
		if excuse := u.excuse(record, ack, faults); excuse != "" {
			u.view.Ledger.Excuse("needless-loss", excuse, p.String())
			continue
		}
		reported[p] = true
		u.view.violate("needless-loss", ack.at, "%s lost %q, which %s acknowledged at offset %d, although no leader crashed, had a fault of its disk, or was silent for a session",
			p, record.Value, ack.node, record.Offset)
	}
}

// ackOf returns the acknowledgement of a record's batch, unless that had other acks.
func (u *Uncopied) ackOf(record verdict.LostRecord) (ack leaderAck, found bool) {
	for _, a := range u.acks[record.Partition] {
		inTime := int64(a.at) >= record.Sent && int64(a.at) <= record.Acked
		if record.Acks == history.AcksOne && inTime && a.offset <= record.Offset && a.offset >= ack.offset {
			ack, found = a, true
		}
	}
	return ack, found
}

// excuse returns the fault that explains a loss, or "". It may have struck the node that acknowledged the
// record, or a later leader that had received it in a handover.
func (u *Uncopied) excuse(record verdict.LostRecord, ack leaderAck, faults []chaos.Outcome) oracle.Excuse {
	v, p, end := u.view, record.Partition, clock.Time(record.Resumed)
	earlier := v.Plan.Cluster.SessionTimeout() + recoveryTime // The controller may act on a fault that has ended.
	if excuse := u.faultOf(result.NodeNumber(ack.node), faults, ack.at, end, earlier); excuse != "" {
		return excuse
	}
	for epoch := range v.partitions[p].line.LeaderEpoch + 1 {
		if next, known := v.leaders[epochKey{p, epoch}]; known && next.at > ack.at && next.at < end {
			if excuse := u.faultOf(int(next.line.Leader), faults, next.at, end, 0); excuse != "" {
				return excuse
			}
		}
	}
	return ""
}

// faultOf returns the excuse that the faults between two times give a leader, or "". Those that leave
// its process running also count if they have ended up to earlier before that.
func (u *Uncopied) faultOf(leader int, faults []chaos.Outcome, from, to clock.Time, earlier time.Duration) oracle.Excuse {
	// The controller that expires the session may be elected only after the leader's last record.
	suspects := append(u.view.controllersBetween(from.Add(-earlier), to.Add(earlier)), leader)
	var silence time.Duration
	var stopped, disturbed bool
	for _, o := range faults {
		f, hit, end := o.Fault, slices.Contains(o.Nodes, leader), clock.Time(o.At+o.Fault.For)
		if f.Stays {
			end = to
		}
		if len(o.Nodes) == 0 || clock.Time(o.At) > to || end.Add(earlier) < from {
			continue
		}
		switch {
		case hit && f.Kind == chaos.Stop && end >= from:
			stopped, disturbed = true, disturbed || f.Stays
			continue
		case hit && f.Kind == chaos.OldVersion && end >= from:
			return oracle.OlderLeader
		case hit && (f.Kind.OnDisk() || f.Kind == chaos.Decay):
			return oracle.LeaderDisk
		case hit && (f.Kind.TakesProcess() && end >= from || f.Kind.MayKill()):
			return oracle.LeaderCrashed
		case f.Kind == chaos.Misconfigure && shareNode(o.Nodes, suspects): // The session may be tiny.
			return oracle.SessionExpired
		case hit && f.Kind == chaos.Pause:
			silence += end.Sub(clock.Time(o.At))
		case u.impairsHeartbeats(o, leader, suspects):
			silence += silenceOf(f, end.Sub(clock.Time(o.At)))
		}
		disturbed = disturbed || f.Kind != chaos.HandOver && (f.Kind != chaos.Stop || u.view.Plan.LimitsRecovery())
	}
	switch {
	case silence >= u.view.Plan.Cluster.SessionTimeout()/2: // The last heartbeat was earlier, and clocks drift.
		return oracle.SessionExpired
	case stopped && disturbed:
		return oracle.StoppedUncopied
	}
	return ""
}

// heartbeatTrips is how often a link is crossed to connect, log in, and exchange a heartbeat.
const heartbeatTrips = 10

// silenceOf returns for how long a fault of a link, which lasts for length, may hold up heartbeats.
func silenceOf(f chaos.Fault, length time.Duration) time.Duration {
	if p := f.Params; f.Kind == chaos.SlowLink && p.BytesPerSecond == 0 && p.Delay != nil && p.Delay.Distribution == "constant" {
		return heartbeatTrips * p.Delay.Mean.D()
	}
	return length + recoveryTime
}

// impairsHeartbeats reports whether a fault affects the connections between a node and the suspects.
func (u *Uncopied) impairsHeartbeats(o chaos.Outcome, node int, suspects []int) bool {
	links := chaos.Links(o.Fault, o.Nodes, u.view.nodes)
	if len(links) == 0 {
		return o.Fault.Kind.OnLinks() && shareNode(o.Nodes, suspects)
	}
	return slices.ContainsFunc(links, func(l chaos.Link) bool {
		return l.From == node && slices.Contains(suspects, l.To) || l.To == node && slices.Contains(suspects, l.From)
	})
}

func shareNode(nodes, wanted []int) bool {
	return slices.ContainsFunc(nodes, func(number int) bool { return slices.Contains(wanted, number) })
}

// controllersBetween returns the nodes that led the metadata quorum between two times.
func (v *View) controllersBetween(from, to clock.Time) (nodes []int) {
	for _, term := range slices.Sorted(maps.Keys(v.byTerm)) {
		reign := v.byTerm[term]
		if reign.at < from {
			nodes = nil
		}
		if reign.at <= to {
			nodes = append(nodes, result.NodeNumber(reign.node))
		}
	}
	return nodes
}
