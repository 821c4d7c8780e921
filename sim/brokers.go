package sim

import (
	"log/slog"

	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// addBroker adds the machine of a node.
func (r *run) addBroker(number int) (n *host.Node, err error) {
	n, err = r.Add(r.tasks.layout.Address(number), r.tasks.broker(number, 0), parts.Handlers{
		Stdout: func(at clock.Time, line []byte) { r.brokerReported(n, at, line) },
		Stderr: func(at clock.Time, line []byte) {
			if r.logAtLevel(n, at, line) > slog.LevelDebug {
				r.processes.Logged(n, at, line)
			}
		},
		Exited:  func(exit host.Exit) { r.brokerEnded(n, exit) },
		Covered: true,
	})
	if err != nil {
		return nil, err
	}
	if d := r.plan.Cluster.Disk; d != nil {
		params := n.Disk().Params()
		params.Cache = disksim.Cache{Bytes: d.CacheBytes, Latency: d.ReadLatency.D(), BytesPerSecond: d.ReadBytesPerSecond}
		params.Queue = disksim.Queue{Depth: d.Queue.Depth.D(), SyncLatency: d.Queue.SyncLatency.D(), BytesPerSecond: d.Queue.BytesPerSecond}
		n.Disk().SetParams(params)
	}
	return n, nil
}

// brokerReported handles a line of a broker's standard output, which is a report about the cluster.
func (r *run) brokerReported(n *host.Node, at clock.Time, line []byte) {
	if r.target.Foreign(n) {
		if !guest.IsChange(line) {
			r.violate("wrong-disk", n.Name()+" runs on another node's disk: "+string(line))
		}
		return
	}
	told, ok := r.view.Take(n.Name(), at, line)
	if !ok {
		return
	}
	r.offices.Take(n.Name(), at, told)
	r.resting.Take(n.Name(), at, told)
	r.duplicates.Take(at, told)
	r.options.Recording.recordReport(n, at, told)
	for _, part := range r.parts {
		if part.Reported != nil {
			part.Reported(n, at, told)
		}
	}
	r.followProbe(n, at, told)
	r.elections.observe(told)
}

func (r *run) brokerEnded(n *host.Node, exit host.Exit) {
	r.view.Exited(n.Name())
	if r.target.Recovered(n, exit) {
		return
	}
	if exit.Reason == host.Exited && exit.Code == 0 {
		r.view.Stopped(n.Name())
	}
	byItself := exit.Own() || exit.Reason == host.Exited && !r.target.Stopping(n)
	justified := r.checks.Superseded(exit) || r.processes.NamesDamagedFile(n, exit)
	r.processes.Ended(n, r.simulation.Now(), exit, byItself, justified || r.target.Excused(n))
	if err := r.target.Ended(n, byItself); err != nil {
		r.Fail(err)
	}
	if justified {
		r.target.Supervise(n)
	}
}
