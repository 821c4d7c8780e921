package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/internal/base/testutil"
	"odradek/internal/harness/outage"
	"odradek/linearizability/history"
)

var (
	safeguardsSeed   = flag.Uint64("safeguards-seed", 1, "first seed of TestSafeguardsCostNoAvailability; 0 chooses one at random")
	safeguardsRounds = flag.Uint64("safeguards-rounds", 0, "number of seeds for each of its situations")
)

// clearlyLonger is how much longer an outage may be with the safeguards. It covers the request timeout
// of a client whose leader has moved.
const clearlyLonger = 6 * time.Second

// The fault phase of steadyPlan, in seconds.
const steadyFrom, steadyUntil = 6, 76

// steadyPlan has three nodes with default timeouts, and keeps writing to a partition of each.
func steadyPlan(seed uint64, replicas, minISR int, schedule ...chaos.Fault) chaos.Plan {
	p := smallPlan(schedule...)
	p.Seed, p.Phases = seed, chaos.Phases{Calm: seconds(steadyFrom), Faults: seconds(steadyUntil - steadyFrom), Heal: seconds(40), Read: seconds(8)}
	p.Cluster.Config = map[string]string{}
	p.Cluster.Topics[0].ReplicationFactor, p.Cluster.Topics[0].Config = replicas, map[string]string{"min.insync.replicas": strconv.Itoa(minISR)}
	p.Producers[0].RecordsPerSecond = 5
	p.Side.Canaries = []chaos.Canary{{Topics: []string{"t0"}, Every: seconds(0.5)}}
	return p
}

// lastingFault starts at the given second of steadyPlan's fault phase, and lasts until its end.
func lastingFault(at float64, kind chaos.Kind, target chaos.Selector, delay float64) chaos.Fault {
	f := chaos.Fault{At: seconds(steadyFrom + at), For: seconds(steadyUntil - steadyFrom - at), Kind: kind, Target: target}
	if delay > 0 {
		f.Params.Delay = &chaos.Delay{Distribution: "constant", Mean: seconds(delay)}
	}
	return f
}

// strainedPlans returns situations in which a node looks unhealthy, but may be needed.
func strainedPlans(seed uint64) map[string]chaos.Plan {
	r := chaos.Stream(seed, "safeguards")
	nodes, syncTime := r.Perm(3), float64(8+r.IntN(5))
	sick, other := chaos.Node(nodes[0]+1), chaos.Node(nodes[1]+1)
	slowSync, farSite := lastingFault(5, chaos.SlowSync, sick, syncTime), lastingFault(0, chaos.SlowLink, sick, 0.25)
	maintenance, lateStop := lastingFault(0, chaos.Stop, other, 0), lastingFault(55, chaos.Stop, other, 0)
	recovers := slowSync
	recovers.For = seconds(48 - syncTime)
	pause := func(target chaos.Selector) chaos.Fault {
		return chaos.Fault{At: seconds(steadyFrom + 30), For: seconds(3 + 3*r.Float64()), Kind: chaos.Pause, Target: target}
	}
	return map[string]chaos.Plan{
		"pause with two replicas":       steadyPlan(seed, 2, 2, pause(other)),
		"pause with one replica":        steadyPlan(seed, 1, 1, pause(other)),
		"pause of the controller":       steadyPlan(seed, 2, 2, pause("controller")),
		"pause and slow sync":           steadyPlan(seed, 3, 2, slowSync, pause(other)),
		"pause without new connections": steadyPlan(seed, 2, 2, lastingFault(5, chaos.NoConnects, other, 0), pause(other)),
		"pause and a far site":          steadyPlan(seed, 3, 2, farSite, pause(other)),
		"slow sync in maintenance":      steadyPlan(seed, 3, 2, maintenance, slowSync),
		"slow sync with two replicas":   steadyPlan(seed, 2, 2, slowSync),
		"slow sync with durable writes": durable(steadyPlan(seed, 2, 2, slowSync)),
		"slow sync everywhere":          steadyPlan(seed, 3, 2, lastingFault(5, chaos.SlowSync, chaos.Everyone, syncTime)),
		"slow sync and then a stop":     steadyPlan(seed, 2, 1, recovers, lateStop),
		"slow sync and a far site":      steadyPlan(seed, 3, 2, farSite, lastingFault(5, chaos.SlowSync, other, syncTime)),
		"far site and then a stop":      steadyPlan(seed, 2, 1, farSite, lateStop),
		"blocked port in maintenance":   steadyPlan(seed, 3, 2, maintenance, lastingFault(5, chaos.BlockPort, sick, 0)),
	}
}

// writeGaps returns each partition's longest time without a write, in ascending order. Two runs may
// place their partitions differently.
func (o *observed) writeGaps() (gaps []time.Duration) {
	table, err := history.Collect(&o.written)
	testutil.Must(o.t, err)
	plan := o.plan
	plan.ResumeWithin = 1 // only plans with a lasting fault are measured
	for _, each := range outage.Measure(&plan, table) {
		if each.Activity == outage.Writes {
			gaps = append(gaps, each.Longest.Round(time.Millisecond))
		}
	}
	if len(gaps) != plan.Cluster.Topics[0].Partitions {
		o.t.Fatalf("got the gaps %v, want one for each partition", gaps)
	}
	slices.Sort(gaps)
	return gaps
}

// vacancy returns the longest time for which a controller that gave up its role had no successor.
func (o *observed) vacancy() (longest time.Duration) {
	var since, now float64
	for line := range strings.Lines(o.log.String()) {
		if _, err := fmt.Sscan(line, &now); err == nil && since > 0 {
			longest = max(longest, seconds(now-since).D())
		}
		if strings.Contains(line, "this node is the active controller") {
			since = 0
		} else if since == 0 && strings.Contains(line, ` leadership of the metadata quorum"`) {
			since = now
		}
	}
	return longest
}

func TestSafeguardsCostNoAvailability(t *testing.T) {
	if *safeguardsRounds == 0 {
		t.Skip("a campaign: run make safeguards")
	}
	first := *safeguardsSeed
	if first == 0 {
		first = uint64(rand.Uint32())
	}
	for seed := first; seed < first+*safeguardsRounds; seed++ {
		for name := range strainedPlans(seed) {
			t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
				t.Parallel()
				measure := func(enabled string) []time.Duration {
					plan := strainedPlans(seed)[name]
					plan.Cluster.Config["broker.demotion.enable"] = enabled
					o := observe(t, plan)
					o.pass()
					return append(o.writeGaps(), o.vacancy())
				}
				on, off := measure("true"), measure("false")
				t.Logf("outages of the partitions and the quorum: %v with the safeguards, %v without", on, off)
				for i := range on {
					if on[i] > off[i]+clearlyLonger {
						t.Errorf("the safeguards lengthen an outage from %v to %v", off[i], on[i])
					}
				}
			})
		}
	}
}

func TestWritesContinueWhileOnlyNewConnectionsFail(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates two minutes")
	}
	plan := steadyPlan(1, 3, 2, lastingFault(5, chaos.NoConnects, chaos.Node(2), 0))
	plan.Schedule[0].Params.Refuse = true                   // so that clients don't wait for their own new connections
	plan.Cluster.Config["broker.demotion.enable"] = "false" // it would hide the lost connections
	plan.Cluster.Topics = append(plan.Cluster.Topics, chaos.Topic{Name: "t1", Partitions: 3, ReplicationFactor: 2})
	plan.Side.TopicChanges = []chaos.TopicChange{{At: seconds(20), Topic: "t1", Partitions: 6}}
	for index := range 3 {
		plan.Reassignments = append(plan.Reassignments, chaos.Reassignment{At: seconds(30), Topic: "t1", Partition: index, Replicas: []int{1, 2, 3}})
	}
	o := observe(t, plan)
	o.at(steadyUntil-1, func() {
		for index, want := range []int{3, 3, 3, 2, 2, 2} {
			if line, _ := o.view.Partition("t1", index); len(line.ISR) != want {
				t.Errorf("t1-%d has the ISR %v, want %d replicas", index, line.ISR, want)
			}
		}
	})
	o.pass()
	if gaps := o.writeGaps(); slices.Max(gaps) > clearlyLonger {
		t.Errorf("got gaps of %v between writes, want at most %v", gaps, clearlyLonger)
	}
}

// Followers disconnect from a node that leads nothing, so only a demotion helps if it leads again.
func TestWritesResumeAfterElectionsWhileNewConnectionsFail(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates two minutes")
	}
	plan := steadyPlan(1, 3, 2, lastingFault(5, chaos.NoConnects, chaos.Node(2), 0))
	plan.Schedule[0].Params.Refuse = true
	for i, node := range []int{2, 1, 3} {
		plan.Schedule = append(plan.Schedule, chaos.Fault{At: seconds(float64(20 + 2*i)), Kind: chaos.HandOver, Target: chaos.Node(node)})
	}
	o := observe(t, plan)
	o.pass()
	gaps, limit := o.writeGaps(), 10*time.Second+clearlyLonger
	if slices.Max(gaps) > limit {
		t.Errorf("got gaps of %v between writes, want at most %v", gaps, limit)
	}
}

func TestVanishedMachineLeavesTheISRsBeforeItsSessionExpires(t *testing.T) {
	const at = 10
	for _, target := range []chaos.Selector{chaos.Node(3), "controller"} {
		t.Run(string(target), func(t *testing.T) {
			t.Parallel()
			plan := steadyPlan(1, 3, 2, chaos.Fault{At: seconds(at), For: seconds(8), Kind: chaos.Isolate, Target: target, Params: chaos.Params{Clients: true}})
			plan.Phases.Faults, plan.Phases.Heal = seconds(12), seconds(15)
			within := 4.0
			if target == "controller" {
				within = 6
			}
			o := observe(t, plan)
			o.at(at+within, func() {
				for index := range plan.Cluster.Topics[0].Partitions {
					if line, _ := o.view.Partition("t0", index); len(line.ISR) != 2 || line.Leader < 0 {
						t.Errorf("after %v s, t0-%d has leader %d and the ISR %v, want two replicas", within, index, line.Leader, line.ISR)
					}
				}
			})
			o.pass()
		})
	}
}
