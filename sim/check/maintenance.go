package check

import (
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// Maintenance checks that a node in maintenance soon leads no partition that another in-sync replica
// could lead. It counts only time without faults that may delay the controller or a handover.
type Maintenance struct {
	view  *View
	calm  *Calm // knows only of those faults
	limit time.Duration
	// newest is the first report of the current list of nodes in maintenance.
	newest nodeReport
	// unfit lists the nodes whose replicas the controller may regard as full or damaged.
	unfit []int
	over  bool // the check does not apply, or has failed
}

// The controller looks for leaders in maintenance once a second, when a heartbeat wakes it. A leader
// with acks=1 records hands over between two such scans, which takes handoverHeartbeats more. vacateTime
// covers the two scans, with a second to spare.
const vacateTime, handoverHeartbeats = 3 * time.Second, 3

// NewMaintenance returns the check for a plan. It does not apply if extreme settings may delay a handover.
func NewMaintenance(plan *chaos.Plan, view *View) *Maintenance {
	heartbeat := plan.Cluster.HeartbeatInterval()
	m := &Maintenance{view: view, calm: NewCalm(plan), limit: vacateTime + heartbeat}
	if len(plan.Side.Canaries) > 0 || slices.ContainsFunc(plan.Producers, func(p chaos.Producer) bool { return p.Acks != "all" }) {
		m.limit += handoverHeartbeats * heartbeat
	}
	for _, e := range plan.Extremes {
		for _, key := range slices.Sorted(maps.Keys(e.Replaced)) {
			prefix, _, _ := strings.Cut(key, ".")
			m.over = m.over || slices.Contains([]string{"broker", "controller", "replica"}, prefix)
		}
	}
	return m
}

// Take inspects a broker's report.
func (m *Maintenance) Take(node string, at clock.Time, line guest.Line) {
	if line.Event == guest.EventMaintenance && line.Entry > m.newest.line.Entry {
		m.checkLeaders(at)
		m.newest = nodeReport{node, at, line}
	}
}

// Took is called when a fault starts or ends.
func (m *Maintenance) Took(now clock.Time, o chaos.Outcome) {
	m.checkLeaders(now)
	k := o.Fault.Kind
	if k.MayKill() || k.LosesSynced() || k.DestroysObjects() || slices.Contains([]chaos.Kind{chaos.Decay, chaos.DecayActive, chaos.StoreCorrupt}, k) {
		m.unfit = append(m.unfit, o.Nodes...)
	}
	if len(o.Nodes) > 0 && !k.OnStore() && k != chaos.CopyCluster && k != chaos.ShortIO || o.Undo && m.calm.activeFaults[o.Index] {
		m.calm.Took(now, o)
	}
}

// checkLeaders checks the leaders as they were up to now.
func (m *Maintenance) checkLeaders(now clock.Time) {
	resting := m.newest.line.Replicas
	since, calm := m.calm.SinceFaults()
	if m.over || !calm || len(resting) == 0 || now.Sub(max(since, m.newest.at)) < m.limit {
		return
	}
	m.view.Ledger.Examined("maintenance-leads")
	couldLead := func(id int32) bool { return !slices.Contains(resting, id) && !slices.Contains(m.unfit, int(id)) }
	for _, p := range m.view.order {
		newest := m.view.partitions[p]
		line := newest.line
		if slices.Contains(resting, line.Leader) && slices.ContainsFunc(line.ISR, couldLead) && now.Sub(newest.at) >= m.limit && !m.view.isDeleted(p) {
			m.over = true
			m.view.violate("maintenance-leads", now, "%s: node %d has been in maintenance since %v, but still leads the ISR %v", p, line.Leader, m.newest.at.Sub(0), line.ISR)
			return
		}
	}
}
