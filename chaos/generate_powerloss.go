package chaos

import (
	"cmp"
	"slices"
)

// powerLossPoints is the family of faults that cut a machine's power at a chosen disk call. Related
// calls, such as a write and its sync, are microseconds apart, so a power loss at a random time
// would almost never fall between them. A crash between them loses nothing, because the page cache
// survives.
var powerLossPoints = family{kind: PowerAtPoint, name: "dark-points", probability: 0.5}

// generatePowerLossPoints adds faults of powerLossPoints to s if all topics sync every write. It
// adds none if s already destroys a node's synced data, because then only that node may lose power.
func generatePowerLossPoints(p *Plan, s Schedule) Schedule {
	swarm := Stream(p.Seed, powerLossPoints.title())
	if !p.Cluster.allDurable() || swarm.Float64() >= powerLossPoints.probability || len(s) == 0 || slices.ContainsFunc(s, func(f Fault) bool { return f.Kind.has(losesSyncedData) }) {
		return s
	}
	gen := &generator{r: Stream(p.Seed, "faults/"+powerLossPoints.title()), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
	for _, f := range gen.events(powerLossPoints, p.Phases.Calm, span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax)) {
		if f.check(&p.Cluster) == nil {
			s = append(s, f)
		}
	}
	return s
}

// flickerSeeds is the fraction of seeds with repeated power losses.
const flickerSeeds = 0.15

// generateFlicker repeatedly cuts the power of one or all machines. In half of these plans the
// disks are also slow, so that writes are always in flight. Repetition is needed because a log that
// was just recovered has little unsynced data, and each power loss tears it in only one of many
// ways.
func generateFlicker(p *Plan) {
	r := Stream(p.Seed, "flicker")
	if r.Float64() >= flickerSeeds || len(p.Schedule) == 0 || p.Gentle() {
		return
	}
	flicker := p.generator(r).flicker(p.Phases.Calm)
	// In some clusters no other node may crash if one loses power, so the second attempt drops the
	// other faults.
	for _, others := range []Schedule{p.Schedule, nil} {
		candidate := p.clone()
		candidate.Schedule = slices.Concat(others, flicker)
		candidate.Schedule.sort()
		if p.adopt(candidate) {
			return
		}
	}
}

// flicker generates a series of power losses that starts some time after from.
func (gen *generator) flicker(from Duration) []Fault {
	victim, separation, times := Selector(Everyone), 5000, 12 // a quorum needs seconds to recover
	if gen.power != 0 || gen.r.IntN(3) == 0 {
		victim, separation, times = Node(cmp.Or(gen.power, gen.lost)), 2500, 20
	}
	var out []Fault
	begin := from + millis(between(gen.r, 0, 5000))
	at := begin
	for range between(gen.r, 4, times) {
		f := Fault{At: at + millis(between(gen.r, separation/5, separation)), For: millis(between(gen.r, 10, 500)), Kind: PowerLoss, Target: victim}
		if f.End() > gen.end {
			break
		}
		out, at = append(out, f), f.End()
	}
	if gen.coin() {
		out = append(out, Fault{At: begin, For: at - begin, Kind: SlowDisk, Target: victim, Params: Params{Factor: float64(between(gen.r, 5, 50))}})
	}
	return out
}
