package sim

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/outage"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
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

// withAcks1 adds a producer whose records the leader may acknowledge on its own.
func withAcks1(p chaos.Plan) chaos.Plan {
	p.Producers = append(p.Producers, chaos.Producer{Topics: []string{"t0"}, Acks: "1", BatchBytes: 1 << 14, RecordsPerSecond: 10, ValueBytes: 20, MaxInFlight: 5})
	return p
}

// withoutAcks1 leaves the nodes without leases, so that they can be fenced early.
func withoutAcks1(p chaos.Plan) chaos.Plan {
	p.Side.Canaries[0].OnlyAcksAll = true
	return p
}

// zoned has three zones. Each has one voter, and one other node whose number is greater by three.
func zoned(p chaos.Plan) chaos.Plan {
	p.Cluster.Nodes, p.Cluster.Racks, p.Cluster.Topics[0].Partitions = 6, 3, 6
	return p
}

// placed has five nodes, and gives each partition one of the lists of replicas.
func placed(p chaos.Plan, replicas ...[]int) chaos.Plan {
	p.Cluster.Nodes, p.Cluster.Topics[0].Partitions = 5, len(replicas)
	for index, list := range replicas {
		p.Reassignments = append(p.Reassignments, chaos.Reassignment{At: seconds(steadyFrom), Topic: "t0", Partition: index, Replicas: list})
	}
	return p
}

// strainedPlans returns situations in which a node looks unhealthy, but may be needed. Each that
// has no writes with acks=1 also has a twin with them.
func strainedPlans(seed uint64) map[string]chaos.Plan {
	r := chaos.Stream(seed, "safeguards")
	nodes, syncTime := r.Perm(3), float64(8+r.IntN(5))
	sick, other := chaos.Node(nodes[0]+1), chaos.Node(nodes[1]+1)
	slowSync, farSite := lastingFault(5, chaos.SlowSync, sick, syncTime), lastingFault(0, chaos.SlowLink, sick, 0.25)
	maintenance, lateStop := lastingFault(0, chaos.Stop, other, 0), lastingFault(55, chaos.Stop, other, 0)
	recovers := slowSync
	recovers.For = seconds(48 - syncTime)
	pause := func(target chaos.Selector) chaos.Fault {
		return chaos.Fault{At: seconds(steadyFrom + 30), For: seconds(2 + 8*r.Float64()), Kind: chaos.Pause, Target: target}
	}
	var pauses []chaos.Fault // of 2 to 4, 4 to 7 and 7 to 10 s
	for i, node := range nodes {
		pauses = append(pauses, chaos.Fault{At: seconds(float64(steadyFrom + 5 + 20*i)), For: seconds(max(2, float64(1+3*i)+3*r.Float64())), Kind: chaos.Pause, Target: chaos.Node(node + 1)})
	}
	// The active controller's zone reaches two others, which have two nodes each.
	cutZones := steadyPlan(seed, 5, 2, lastingFault(10, chaos.Bridge, chaos.ActiveController, 0))
	cutZones.Cluster.Nodes, cutZones.Cluster.Topics[0].Partitions = 5, 5
	vanishes := func(site chaos.Selector) chaos.Fault {
		f := lastingFault(10, chaos.Isolate, site, 0)
		f.Params.Clients = true
		return f
	}
	plans := map[string]chaos.Plan{
		"pauses with acks=1":            withAcks1(steadyPlan(seed, 3, 2, pauses...)),
		"short isolation with acks=1":   withAcks1(steadyPlan(seed, 3, 2, chaos.Fault{At: seconds(steadyFrom + 30), For: seconds(4 + 3*r.Float64()), Kind: chaos.Isolate, Target: other})),
		"far site with acks=1":          withAcks1(steadyPlan(seed, 3, 2, farSite)),
		"lost zone":                     withoutAcks1(zoned(steadyPlan(seed, 3, 2, vanishes(chaos.Nodes(nodes[0]+1, nodes[0]+4))))),
		"cut link between zones":        cutZones,
		"lost larger site":              withoutAcks1(placed(steadyPlan(seed, 4, 2, vanishes(chaos.Nodes(3, 4, 5))), []int{1, 2, 3, 4}, []int{4, 5, 1, 2}, []int{5, 3, 2, 1})),
		"pause with two replicas":       withoutAcks1(steadyPlan(seed, 2, 2, pause(other))),
		"pause with one replica":        withoutAcks1(steadyPlan(seed, 1, 1, pause(other))),
		"pause of the controller":       withoutAcks1(steadyPlan(seed, 2, 2, pause("controller"))),
		"pause and slow sync":           withoutAcks1(steadyPlan(seed, 3, 2, slowSync, pause(other))),
		"pause without new connections": withoutAcks1(steadyPlan(seed, 2, 2, lastingFault(5, chaos.NoConnects, other, 0), pause(other))),
		"pause and a far site":          withoutAcks1(steadyPlan(seed, 3, 2, farSite, pause(other))),
		"slow sync in maintenance":      steadyPlan(seed, 3, 2, maintenance, slowSync),
		"slow sync with two replicas":   steadyPlan(seed, 2, 2, slowSync),
		"slow sync with durable writes": durable(steadyPlan(seed, 2, 2, slowSync)),
		"slow sync everywhere":          steadyPlan(seed, 3, 2, lastingFault(5, chaos.SlowSync, chaos.Everyone, syncTime)),
		"slow sync and then a stop":     steadyPlan(seed, 2, 1, recovers, lateStop),
		"slow sync and a far site":      steadyPlan(seed, 3, 2, farSite, lastingFault(5, chaos.SlowSync, other, syncTime)),
		"far site and then a stop":      steadyPlan(seed, 2, 1, farSite, lateStop),
		"blocked port in maintenance":   steadyPlan(seed, 3, 2, maintenance, lastingFault(5, chaos.BlockPort, sick, 0)),
		"blocked port":                  withoutAcks1(steadyPlan(seed, 3, 2, lastingFault(5, chaos.BlockPort, sick, 0))),
		"hung disk":                     withoutAcks1(steadyPlan(seed, 3, 2, lastingFault(5, chaos.HungDisk, sick, 0))),
	}
	for name, p := range maps.Clone(plans) {
		if canary := p.Side.Canaries[0]; canary.OnlyAcksAll {
			canary.OnlyAcksAll = false
			p.Side.Canaries = []chaos.Canary{canary}
			plans[name+" with acks=1"] = withAcks1(p)
		}
	}
	return plans
}

// resumeLimits holds the situations in which the safeguards must end an outage, and by when.
var resumeLimits = map[string]time.Duration{
	"cut link between zones": 25 * time.Second, "lost larger site": 20 * time.Second, "blocked port": 25 * time.Second, "hung disk": 25 * time.Second,
}

// table returns the clients' history so far.
func (o *observed) table() *history.Table {
	table, err := history.Collect(bytes.NewReader(o.written.Bytes()))
	testutil.Must(o.t, err)
	return table
}

// writeGaps returns each partition's longest time without a write, in ascending order. Two runs may
// place their partitions differently.
func (o *observed) writeGaps() (gaps []time.Duration) {
	table := o.table()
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

// acksOneGaps is like writeGaps for the writes with acks=1, which continue in many outages of the others.
func (o *observed) acksOneGaps() []time.Duration {
	if o.plan.Side.Canaries[0].OnlyAcksAll {
		return nil
	}
	table := o.table()
	from, end := seconds(steadyFrom).D(), o.plan.Phases.FaultsEnd().D()
	gaps := make([]time.Duration, o.plan.Cluster.Topics[0].Partitions)
	for index := range gaps {
		times := []time.Duration{from, end}
		for _, s := range table.Sends {
			if p, _ := s.Place(); s.Acknowledged() && s.Acks == history.AcksOne && int(p.Index) == index {
				times = append(times, min(max(time.Duration(s.Done), from), end))
			}
		}
		slices.Sort(times)
		for i := range times[1:] {
			gaps[index] = max(gaps[index], (times[i+1] - times[i]).Round(time.Millisecond))
		}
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
				measure := func(enabled string) (outages []time.Duration, lost int) {
					plan := strainedPlans(seed)[name]
					plan.Cluster.Config["broker.demotion.enable"] = enabled
					o := observe(t, plan)
					for _, n := range o.pass().Report.Exceptions[verdict.LostWrite] {
						lost += n
					}
					return append(slices.Concat(o.writeGaps(), o.acksOneGaps()), o.vacancy()), lost
				}
				on, lostOn := measure("true")
				off, lostOff := measure("false")
				if lostOn > lostOff {
					t.Errorf("%d acknowledged records are lost with the safeguards, and %d without", lostOn, lostOff)
				}
				t.Logf("outages of acks=all, acks=1 and the quorum: %v with the safeguards, %v without", on, off)
				limit, isLimited := resumeLimits[name]
				if longest := slices.Max(on); isLimited && longest > limit {
					t.Errorf("got an outage of %v, want at most %v", longest, limit)
				}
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
	o := observe(t, withoutAcks1(plan)) // A leader keeps a partition whose acks=1 records no follower can copy.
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
			o := observe(t, withoutAcks1(plan))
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

// Each probe needs a new connection, and a witness's needs two in a row.
func TestVanishedMachineIsFencedEarlyAlthoughLoginsTakeLong(t *testing.T) {
	const at = 10
	plan := steadyPlan(1, 3, 2, lastingFault(0, chaos.SlowLink, chaos.Everyone, 0.07), chaos.Fault{At: seconds(at), For: seconds(8), Kind: chaos.Isolate, Target: chaos.Node(3), Params: chaos.Params{Clients: true}})
	plan.Cluster.Mechanism, plan.Phases.Faults, plan.Phases.Heal = "SCRAM-SHA-256", seconds(12), seconds(15)
	plan.Schedule[0].For = plan.Phases.Faults
	o := observe(t, withoutAcks1(plan))
	o.at(at+6, func() {
		if line, _ := o.view.Partition("t0", 0); len(line.ISR) != 2 {
			t.Errorf("after 6 s, t0-0 has the ISR %v, want two replicas", line.ISR)
		}
	})
	o.pass()
}
