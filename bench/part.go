package bench

import (
	"os"
	"runtime"
	"time"
)

// Part is one stage of a run, such as producing: its volume, duration and resource usage. CPU times
// are in seconds.
type Part struct {
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
	// Broker is the total usage of the broker processes, and Processes is the usage of each.
	Broker    Usage     `json:"broker"`
	Processes []Process `json:"processes,omitempty"`
	Wire      Wire      `json:"wire"` // summed over all clients
	Client    float64   `json:"client_cpu_s"`
	// Threads is the number of producers or consumers, which is roughly the number of cores that
	// the client can use.
	Threads int `json:"client_threads"`
	// Busy is the CPU utilization of the whole machine, from 0 to 1.
	Busy  float64 `json:"busy"`
	Cores int     `json:"cores"`
	// Bound names the bottleneck: "rate", "client", "broker", "others" or "waiting".
	Bound string `json:"bound"`
}

// saturated is the CPU utilization at which a run counts as CPU-bound. It is compared both with the
// utilization of the whole machine and with that of the client's threads.
const saturated = 0.85

// bound returns the bottleneck of a Part:
//   - "rate" if a target rate was set and reached;
//   - "client" if the client's threads were saturated;
//   - "client", "broker" or "others" if all cores were saturated, whichever used the most CPU;
//   - "waiting" otherwise, meaning that the run waited for a disk, a replica or a response.
func (p *Part) bound(rate int) string {
	others := max(p.Busy*p.Seconds*float64(p.Cores)-p.Client-p.Broker.CPUSeconds, 0)
	switch {
	case rate > 0 && float64(p.Records) > 0.98*float64(rate)*p.Seconds:
		return "rate"
	case p.Threads > 0 && p.Client >= saturated*p.Seconds*float64(min(p.Cores, p.Threads)):
		return "client"
	case p.Busy < saturated:
		return "waiting"
	case p.Client >= max(others, p.Broker.CPUSeconds):
		return "client"
	case p.Broker.CPUSeconds >= others:
		return "broker"
	default:
		return "others"
	}
}

// Bottleneck is like Bound, but also names what was saturated if a rate was kept.
func (p *Part) Bottleneck() string { return p.bound(0) }

// MiBPerSecond returns the throughput in MiB of values per second.
func (p *Part) MiBPerSecond() float64 { return ratio(float64(p.Bytes)/mib, p.Seconds) }

// PerSecond returns the throughput in records per second.
func (p *Part) PerSecond() float64 { return ratio(float64(p.Records), p.Seconds) }

// BrokerCPUPerGiB returns the brokers' CPU seconds per GiB of values.
func (p *Part) BrokerCPUPerGiB() float64 { return ratio(p.Broker.CPUSeconds, float64(p.Bytes)/gib) }

// ratio returns a/b, or 0 if b is 0.
func ratio(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

const (
	mib = 1 << 20
	gib = 1 << 30
)

// gauge measures the resource usage of a Part. It holds the CPU, I/O and network counters from the
// start of the Part.
type gauge struct {
	pids                     []int
	began                    time.Time
	broker                   []Process
	client                   Usage
	machineBusy, machineIdle time.Duration
	wire                     *wire
	wireAtStart              Wire
}

func newGauge(pids []int, carrier *wire) (g gauge, err error) {
	g.pids, g.wire, g.wireAtStart = pids, carrier, carrier.since(Wire{})
	if g.broker, err = usagesOf(pids); err != nil {
		return g, err
	}
	g.client, _ = UsageOf([]int{os.Getpid()})
	g.machineBusy, g.machineIdle = machineTime()
	g.began = time.Now()
	return g, nil
}

// read returns the Part measured since newGauge. threads is the number of client threads.
func (g *gauge) read(r *recorder, rate, threads int) (Part, error) {
	processes, err := usagesOf(g.pids)
	if err != nil {
		return Part{}, err
	}
	for i := range processes {
		processes[i].Usage = processes[i].since(g.broker[i].Usage)
	}
	client, _ := UsageOf([]int{os.Getpid()})
	busy, idle := machineTime()
	p := Part{Broker: sum(processes), Processes: processes, Wire: g.wire.since(g.wireAtStart), Client: client.since(g.client).CPUSeconds, Threads: threads, Cores: runtime.NumCPU()}
	p.Busy = ratio((busy - g.machineBusy).Seconds(), (busy - g.machineBusy + idle - g.machineIdle).Seconds())
	p.Records, p.Bytes = r.measured()
	p.Seconds = max(r.end().Sub(g.began).Seconds(), 0)
	p.Bound = p.bound(rate)
	return p, nil
}
