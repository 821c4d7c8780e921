package chaos

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// # Mutation
//
// The search for rare states continues from plans that came close to one, by trying their faults on
// a different cluster. A mutation takes a newly generated plan and splices in part of the schedule
// of the promising plan, its mate. It then makes a few more changes: it inserts, removes, moves,
// resizes, retargets or repeats faults, or regenerates a client or the brokers' timeouts. The
// opposite approach, new faults on the promising cluster, would favour clusters in which nothing
// has failed yet, and those are the ones least likely to fail.
//
// The result is a plan that Draw could have generated. All values come from Draw's own functions
// and ranges, and no guarantee of the plan is weakened (see "Durability limits"). The number of
// nodes, the replication factors and the flush settings do not change.

const (
	// mutationsMax limits the attempts to find a mutation that keeps the plan's guarantees. The
	// first attempt usually succeeds.
	mutationsMax = 50
	// mutatedFaultsMax limits the growth of a schedule; 995 of 1,000 generated plans have fewer
	// faults. A cluster under constant faults stores little that it could lose.
	mutatedFaultsMax = 60
	// clockAheadLimit is the most by which mutations may set wall clocks ahead in total. Beyond it,
	// brokers expire their producer state (see clockStep).
	clockAheadLimit = 24 * time.Hour
	// anotherChange is the probability that a mutation makes one more change. It is applied after
	// the schedules are spliced, and again after each change.
	anotherChange = 0.5
)

// Mutate returns a copy of plan that has part of the schedule of mate, and a few random changes
// determined by seed. The result is valid, keeps the guarantees of plan, and shares no memory with
// either argument. If no mutation meets these conditions, the result equals plan.
func Mutate(seed uint64, plan, mate Plan) Plan {
	r, mateCopy := Stream(seed, "mutation"), mate.clone()
	for range mutationsMax {
		m := mutation{r: r, plan: plan.clone(), mate: &mateCopy}
		m.plan.ResumeWithin, m.plan.Core, m.plan.DiskBounds = 0, 0, DiskBounds{} // they hold only for the original faults
		m.spliceSchedule()
		for r.Float64() < anotherChange {
			weighted(r, changes)(&m)
		}
		m.plan.normalize(r)
		if m.plan.preserves(&plan) && !reflect.DeepEqual(m.plan, plan) {
			return m.plan
		}
	}
	return plan.clone()
}

// A mutation holds a plan while it is being changed.
type mutation struct {
	r    *rand.Rand
	plan Plan
	mate *Plan
}

// changes are the steps of a mutation, with their weights. A step that does not apply to the plan
// does nothing.
var changes = []option[func(*mutation)]{
	{(*mutation).insertFaults, 20},
	{(*mutation).removeFaults, 8},
	{(*mutation).moveFault, 14},
	{(*mutation).resizeFault, 6},
	{(*mutation).retargetFault, 6},
	{(*mutation).repeatFault, 6},
	{(*mutation).changeClient, 8},
	{(*mutation).changeTimeouts, 3},
	{(*mutation).changeMoves, 3},
}

// normalize removes or shortens the faults that the cluster or the plan's guarantees do not allow,
// as generateSchedule does.
func (p *Plan) normalize(r *rand.Rand) {
	end := p.Phases.FaultsEnd()
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.At < p.Phases.Calm || f.At >= end })
	for i := range p.Schedule {
		p.Schedule[i].endBy(end)
	}
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.check(&p.Cluster) != nil })
	p.Schedule = withinLimits(r, disksWithinLimits(r, p.Schedule, p), p)
	p.Schedule.sort()
	p.fitRecords()
}

// preserves reports whether p, a changed copy of before, is valid and has the same guarantees.
func (p *Plan) preserves(before *Plan) bool {
	if p.Validate() != nil || len(p.Schedule) > max(mutatedFaultsMax, len(before.Schedule)) {
		return false
	}
	return p.Schedule.clockAheadMax() <= max(int64(clockAheadLimit), before.Schedule.clockAheadMax()) && !p.promisesLessThan(before)
}

// nearMs is the maximum distance from another fault's start or end at which a mutation places a
// fault. Bugs that need two faults need them in quick succession.
const nearMs = 1500

// generator returns a generator with a random time and length.
func (m *mutation) generator() *generator {
	gen := m.plan.generator(m.r)
	gen.at, gen.length = m.randomTime(), m.length()
	return gen
}

// randomTime returns a time in the fault phase. Half of the time it is near another fault's start
// or end.
func (m *mutation) randomTime() Duration {
	p := &m.plan
	if f := m.fault(); f != nil && m.r.IntN(2) == 0 {
		at := f.At
		if m.r.IntN(2) == 0 {
			at = f.End()
		}
		return max(p.Phases.Calm, at+millis(between(m.r, -nearMs, nearMs)))
	}
	return p.Phases.Calm + millis(m.r.IntN(max(1, int(p.Phases.Faults.D().Milliseconds()))))
}

// length returns a fault length with the distribution that families use.
func (m *mutation) length() Duration {
	return max(millis(10), exponential(m.r, span(m.r, lengthMin, lengthMax), lengthCutoff))
}

// fault returns a random fault of the schedule, or nil if there is none.
func (m *mutation) fault() *Fault {
	if len(m.plan.Schedule) == 0 {
		return nil
	}
	return &m.plan.Schedule[m.r.IntN(len(m.plan.Schedule))]
}

// insertFaults adds one event of a random family, even one that the plan does not use yet.
func (m *mutation) insertFaults() {
	all := append(slices.Concat(families, sequences, nodeFamilies, diskFamilies), triggered)
	if m.plan.Cluster.Dirs > 1 {
		all = append(all, failingDirs)
	}
	if m.plan.Cluster.allDurable() {
		all = append(all, powerLossPoints)
	}
	m.plan.Schedule = append(m.plan.Schedule, all[m.r.IntN(len(all))].event(m.generator())...)
}

// removeFaults removes one fault, or all faults of its kind.
func (m *mutation) removeFaults() {
	gone := m.fault()
	if gone == nil {
		return
	}
	one, all := *gone, m.r.IntN(3) == 0
	m.plan.Schedule = slices.DeleteFunc(m.plan.Schedule, func(f Fault) bool {
		return f.Kind == one.Kind && (all || f.At == one.At && f.Target == one.Target)
	})
}

// moveFault moves a fault to a random time, or shifts it slightly.
func (m *mutation) moveFault() {
	f := m.fault()
	if f == nil {
		return
	}
	if m.r.IntN(2) == 0 {
		f.At = m.randomTime()
		return
	}
	f.At = max(m.plan.Phases.Calm, f.At+millis(between(m.r, -nearMs, nearMs)))
}

// resizeFault changes the length of a fault.
func (m *mutation) resizeFault() {
	if f := m.fault(); f != nil && f.For > 0 {
		f.For = m.length()
	}
}

// retargetFault changes a fault's target, half of the time to that of another fault.
func (m *mutation) retargetFault() {
	f, other := m.fault(), m.fault()
	switch {
	case f == nil:
	case m.r.IntN(2) == 0:
		f.Target = other.Target
	default:
		f.Target = m.generator().victimOrAll()
	}
}

// repeatFault duplicates a fault at another time.
func (m *mutation) repeatFault() {
	if f := m.fault(); f != nil {
		again := *f
		again.At = m.randomTime()
		m.plan.Schedule = append(m.plan.Schedule, again)
	}
}

// spliceSchedule copies the mate's faults in a random interval into the plan. Half of the time they
// replace the plan's own faults in that interval. Faults on topics and nodes that the plan lacks
// are dropped later.
func (m *mutation) spliceSchedule() {
	from, to := m.randomTime(), m.randomTime()
	if to < from {
		from, to = to, from
	}
	within := func(f Fault) bool { return from <= f.At && f.At < to }
	if m.r.IntN(2) == 0 {
		m.plan.Schedule = slices.DeleteFunc(m.plan.Schedule, within)
	}
	for _, f := range m.mate.Schedule {
		if within(f) {
			m.plan.Schedule = append(m.plan.Schedule, f)
		}
	}
}

// changeClient regenerates one client of the plan. Fields that depend on the topics are kept.
func (m *mutation) changeClient() {
	p := &m.plan
	n := m.r.IntN(len(p.Producers) + len(p.Consumers) + len(p.Copiers) + len(p.Groups) + len(p.Shares) + 1)
	switch {
	case n < len(p.Producers):
		m.changeProducer(n)
		return
	case n-len(p.Producers) < len(p.Consumers):
		c := &p.Consumers[n-len(p.Producers)]
		generated := randomConsumer(m.r, c.Topics)
		c.MaxBytes, c.MaxWait, c.Pause = generated.MaxBytes, generated.MaxWait, millis(between(m.r, 300, 4000))*Duration(m.r.IntN(2))
		return
	}
	// There are few copiers and groups, so all of them are regenerated.
	for i := range p.Copiers {
		c := &p.Copiers[i]
		generated := randomCopier(m.r, c.From, c.To)
		c.Records, c.Aborts, c.Pause, c.Overtaken = generated.Records, generated.Aborts, generated.Pause, generated.Overtaken
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		generated := randomGroup(m.r)
		g.Members, g.Stay, g.Away, g.Vanish, g.Zombie, g.Pause = generated.Members, generated.Stay, generated.Away, generated.Vanish, generated.Zombie, generated.Pause
	}
	for i := range p.Shares {
		generated := randomShareGroup(m.r)
		generated.Name, generated.Topics = p.Shares[i].Name, p.Shares[i].Topics
		p.Shares[i] = generated
	}
}

func (m *mutation) changeProducer(i int) {
	before := m.plan.Producers[i]
	generated := randomProducer(m.r, before.Topics, before.RecordsPerSecond)
	generated.Keys, generated.Tombstones = before.Keys, before.Tombstones
	if i == 0 {
		generated.Acks, generated.Idempotent = before.Acks, before.Idempotent
	}
	m.plan.Producers[i] = generated
}

// changeTimeouts regenerates the brokers' timeouts or a topic's segment size.
func (m *mutation) changeTimeouts() {
	c := &m.plan.Cluster
	if m.r.IntN(2) == 0 {
		c.generateTimeouts(m.r)
		return
	}
	t := &c.Topics[m.r.IntN(len(c.Topics))]
	if t.Config != nil && !t.hasCleanup() { // settingsTopic must keep using the nodes' settings
		t.Config["internal.segment.bytes"] = strconv.Itoa(1 << between(m.r, 12, 17))
	}
}

// changeMoves regenerates either the reassignments or the moves between log directories.
func (m *mutation) changeMoves() {
	p := &m.plan
	switch {
	case p.Cluster.Dirs > 1 && m.r.IntN(2) == 0:
		p.ReplicaMoves = nil
		addReplicaMoves(m.r, p)
	case p.Reassignments != nil:
		p.Reassignments = nil
		addReassignments(m.r, p)
	}
}
