package app

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"uuid"

	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/clients"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
	"odradek/sim/netsim"
)

// A trafficTap feeds a run's connections, processes, faults and leaders to a traffic.Observer. It
// affects the run only through the director's faults.
type trafficTap struct {
	apps     *apps
	observer *traffic.Observer
	brokers  []string
	conns    map[[2]netsim.End]*traffic.Conn // by client and broker
	// exchanges follows the connections from instances to dependencies, by their two ends.
	exchanges map[[2]netsim.End]*aim.Exchange
}

func newTrafficTap(a *apps) *trafficTap {
	t := &trafficTap{apps: a, conns: map[[2]netsim.End]*traffic.Conn{}, exchanges: map[[2]netsim.End]*aim.Exchange{}}
	for number := 1; number <= a.Plan.Cluster.Nodes; number++ {
		t.brokers = append(t.brokers, result.NodeName(number))
	}
	config := traffic.Config{Brokers: t.brokers, Settings: a.Plan.Cluster.Config, SASL: a.options.External.Login != nil}
	if a.Plan.App == nil {
		t.observer = traffic.NewObserver(config)
		return t
	}
	a.traffic = &appTraffic{}
	for _, spec := range a.Plan.App.AllInstances() {
		a.traffic.machines = append(a.traffic.machines, spec.Name)
	}
	config.Count = a.traffic.count
	t.observer = traffic.NewObserver(config)
	a.traffic.observer, a.traffic.director = t.observer, aim.NewDirector(a.Plan, t.observer)
	return t
}

func (t *trafficTap) now() time.Duration { return t.apps.Simulation.Now().Sub(0) }

// sent observes data that one end of a connection sends to the other.
func (t *trafficTap) sent(at clock.Time, from, to netsim.End, data []byte) {
	switch {
	case t.isListener(to):
		if t.apps.Plan.App != nil && from.Host == clients.FinalReaderName {
			return // the final reader is not part of the user's program
		}
		key := [2]netsim.End{from, to}
		if c := t.conns[key]; c == nil || c.Orphaned() { // a later process may reuse the port
			t.conns[key] = t.observer.Connect(from.Host, to.Host)
			t.conns[key].Link = appLink{t.apps, from, to}
		}
		t.conns[key].ClientSent(at.Sub(0), data)
	case t.isListener(from):
		if c := t.conns[[2]netsim.End{to, from}]; c != nil {
			if !slices.Contains(t.brokers, to.Host) && !t.apps.Simulation.Network().Open(to, from) {
				c.ClientClosed()
			}
			c.BrokerSent(at.Sub(0), data)
		}
	default:
		t.followExchange(at.Sub(0), from, to, data)
	}
}

func (t *trafficTap) isListener(end netsim.End) bool {
	return (end.Port == parts.BrokerPort || end.Port == parts.InternalPort) && slices.Contains(t.brokers, end.Host)
}

func (t *trafficTap) ended(n *host.Node, exit host.Exit) {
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
	// A later process may reuse the ports.
	maps.DeleteFunc(t.exchanges, func(ends [2]netsim.End, _ *aim.Exchange) bool { return ends[0].Host == n.Name() })
}

// recordReport learns topic IDs and leaders from a broker's report.
func (t *trafficTap) recordReport(_ *host.Node, at clock.Time, line guest.Line) {
	if line.Event != guest.EventPartition {
		return
	}
	if id, err := uuid.Parse(line.TopicID); err == nil {
		t.observer.NameTopic(at.Sub(0), line.Topic, id)
	}
	t.observer.SetLeader(at.Sub(0), traffic.Partition{Topic: line.Topic, Index: line.Partition}, line.Leader, line.LeaderEpoch)
}

// recordStep records the start or end of a fault of the cluster.
func (t *trafficTap) recordStep(o chaos.Outcome) {
	t.observer.AddStep(t.now(), o, t.apps.Plan)
}

// finish adds the faults of the app, which always occur as planned, and returns the log.
func (t *trafficTap) finish() *traffic.Log {
	t.observer.FinishFaults(t.now(), t.apps.Plan.App)
	return t.observer.Log()
}

// readFinal reads the final contents of all partitions from the brokers' disks.
func (t *trafficTap) readFinal() {
	t.observer.Log().Final = map[traffic.Partition]traffic.Contents{}
	for _, p := range t.apps.View.AllPartitions() {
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
	a := t.apps
	line, _ := a.View.Partition(p.Topic, int(p.Index))
	if line.Leader < 1 {
		return errors.New("it has no leader")
	}
	var err error
	for _, number := range append([]int32{line.Leader}, line.ISR...) {
		var data []byte
		if data, err = a.Checks.WholeLog(a.Faults.Brokers[number-1], p); err != nil {
			continue
		}
		if err = t.observer.SetFinal(traffic.Partition{Topic: p.Topic, Index: p.Index}, data, a.Answers.LogStart(p), false); err == nil {
			break
		}
	}
	return err
}
