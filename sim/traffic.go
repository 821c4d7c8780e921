package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"odradek/chaos"
	"odradek/internal/harness/apps/aim"
	"odradek/internal/harness/apps/traffic"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/netsim"
)

// A trafficTap feeds a run's connections, processes, faults and leaders to a traffic.Observer. It
// does not affect the run. Its methods do nothing if it is nil.
type trafficTap struct {
	run      *run
	observer *traffic.Observer
	brokers  []string
	conns    map[[2]netsim.End]*traffic.Conn // by client and broker
}

// newTrafficTap returns nil if the run does not need a traffic log.
func newTrafficTap(r *run) *trafficTap {
	if r.plan.App == nil && !r.options.Traffic {
		return nil
	}
	t := &trafficTap{run: r, conns: map[[2]netsim.End]*traffic.Conn{}}
	for _, n := range r.brokers {
		t.brokers = append(t.brokers, n.Name())
	}
	config := traffic.Config{Brokers: t.brokers, Settings: r.plan.Cluster.Config, SASL: r.tasks.login != nil}
	if r.plan.App != nil {
		config.Count = r.apps.traffic.count
	}
	t.observer = traffic.NewObserver(config)
	if r.plan.App != nil {
		r.apps.traffic.observer, r.apps.traffic.director = t.observer, aim.NewDirector(&r.plan, t.observer)
	}
	return t
}

func (t *trafficTap) now() time.Duration { return t.run.simulation.Now().Sub(0) }

// sent observes data that one end of a connection sends to the other.
func (t *trafficTap) sent(at clock.Time, from, to netsim.End, data []byte) {
	switch {
	case t == nil:
	case t.isListener(to):
		if t.run.plan.App != nil && from.Host == finalReaderName {
			return // the final reader is not part of the user's program
		}
		key := [2]netsim.End{from, to}
		if c := t.conns[key]; c == nil || c.Orphaned() { // a later process may reuse the port
			t.conns[key] = t.observer.Connect(from.Host, to.Host)
			t.conns[key].Link = appLink{t.run, from, to}
		}
		t.conns[key].ClientSent(at.Sub(0), data)
	case t.isListener(from):
		if c := t.conns[[2]netsim.End{to, from}]; c != nil {
			if !slices.Contains(t.brokers, to.Host) && !t.run.simulation.Network().Open(to, from) {
				c.ClientClosed()
			}
			c.BrokerSent(at.Sub(0), data)
		}
	}
}

func (t *trafficTap) isListener(end netsim.End) bool {
	return (end.Port == brokerPort || end.Port == internalPort) && slices.Contains(t.brokers, end.Host)
}

func (t *trafficTap) started(n *host.Node) {
	if t != nil && t.run.apps.has(n) {
		t.observer.Started(t.now(), n.Name()[:strings.LastIndex(n.Name(), "-")], n.Name())
	}
}

func (t *trafficTap) ended(n *host.Node, exit host.Exit) {
	if t == nil {
		return
	}
	how := exit.String()
	switch exit.Reason {
	case host.Crashed:
		how = "killed"
	case host.PowerLost:
		how = traffic.LostPower
	case host.Terminated:
		how = "terminated by SIGTERM"
	}
	t.observer.Ended(t.now(), n.Name(), how)
}

// recordReport learns topic IDs and leaders from a broker's report.
func (t *trafficTap) recordReport(at clock.Time, line guest.Line) {
	if t == nil || line.Event != guest.EventPartition {
		return
	}
	if id, err := uuid.Parse(line.TopicID); err == nil { // older builds do not report it
		t.observer.NameTopic(at.Sub(0), line.Topic, id)
	}
	t.observer.SetLeader(at.Sub(0), traffic.Partition{Topic: line.Topic, Index: line.Partition}, line.Leader, line.LeaderEpoch)
}

// recordStep records the start or end of a fault of the cluster.
func (t *trafficTap) recordStep(o chaos.Outcome) {
	if t != nil {
		t.observer.AddStep(t.now(), o, &t.run.plan)
	}
}

// finish adds the faults of the app, which always occur as planned, and returns the log.
func (t *trafficTap) finish() *traffic.Log {
	if t == nil {
		return nil
	}
	t.observer.FinishFaults(t.now(), t.run.plan.App)
	return t.observer.Log()
}

// readFinal reads the final contents of all partitions from the brokers' disks.
func (t *trafficTap) readFinal() {
	if t == nil {
		return
	}
	t.observer.Log().Final = map[traffic.Partition]traffic.Contents{}
	for _, p := range t.run.view.AllPartitions() {
		if traffic.Internal(p.Topic) {
			continue
		}
		if err := t.readPartition(p); err != nil {
			t.observer.MarkIncomplete(fmt.Sprintf("the final contents of %s are unknown: %v", p, err))
		}
	}
}

// readPartition reads the leader's log or, if that is damaged, that of another in-sync replica.
func (t *trafficTap) readPartition(p history.Partition) error {
	r := t.run
	line, _ := r.view.Partition(p.Topic, int(p.Index))
	if line.Leader < 1 {
		return errors.New("it has no leader")
	}
	var err error
	for _, number := range append([]int32{line.Leader}, line.ISR...) {
		var data []byte
		if data, err = r.checks.WholeLog(r.brokers[number-1], p); err != nil {
			continue
		}
		if err = t.observer.SetFinal(traffic.Partition{Topic: p.Topic, Index: p.Index}, data, r.answers.LogStart(p), false); err == nil {
			break
		}
	}
	return err
}
