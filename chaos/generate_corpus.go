package chaos

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"sync"
	"time"
)

// corpusFiles holds small plans that each set up one rare situation. A plan is named after the known
// mutant that it exposes, or the probe that it reaches. Bugs tend to be near other bugs, so some seeds
// vary these plans instead of generating one from nothing.
//
//go:embed corpus/*.json
var corpusFiles embed.FS

// corpus returns the stored plans, which must not be modified.
var corpus = sync.OnceValue(func() (all []Plan) {
	names, _ := fs.Glob(corpusFiles, "corpus/*.json") // the pattern is valid
	for _, name := range names {
		text, _ := corpusFiles.ReadFile(name) // it was just listed
		p, err := ReadPlan(bytes.NewReader(text))
		if err != nil {
			panic(fmt.Sprintf("chaos: %s: %v", name, err))
		}
		all = append(all, p)
	}
	return all
})

// generateFromCorpus varies the stored plan whose turn it is.
func generateFromCorpus(seed, turn uint64, total time.Duration) Plan {
	return vary(variant(corpus(), turn), seed, phasesOf(max(total, RunMin)))
}

// variations lists the changes to a stored plan.
var variations = []addition{
	{"flush", 0.3, flushEveryRecord},
	{"timeouts", 0.2, func(r *rand.Rand, p *Plan) { p.Cluster.generateTimeouts(r) }},
	{"buggify", 0.5, addBuggifyPoints},
	{"client", 0.5, changeOneClient},
	{"transactors", 0.5, addBusyTransactor},
	{"copiers", 0.15, addCopiers},
	{"quiet", 0.3, addQuiet},
	{"deletions", 0.2, gatherDeletions},
	{"monitor", 0.4, addMonitor},
	{"rewind", 0.3, addRewind},
	{"racks", 0.4, addRacks},
	{"succession", 0.7, addSuccession},
	{"reassignments", 0.25, addReassignments},
	{"triggers", 0.6, addFollowUps},
	{"faults", 0.8, addFurtherFaults},
}

// vary returns a copy of a stored plan with the given phases, and with other settings, clients and
// faults. It skips any variation that would weaken the plan's guarantees.
func vary(stored *Plan, seed uint64, phases Phases) Plan {
	p := stored.clone()
	p.Seed = seed
	p.repeatEvents(Stream(seed, "corpus"), phases)
	p.Cluster.configureInternalTopics()
	p.addSome("corpus/", variations)
	p.fitRecords()
	return p
}

// repeatEvents gives the plan new phases, and fills the fault phase with repetitions of its faults and
// reassignments. Each repetition has a slightly different speed.
func (p *Plan) repeatEvents(r *rand.Rand, phases Phases) {
	stored, end := *p, phases.FaultsEnd()
	p.Phases, p.Schedule, p.Reassignments = phases, nil, nil
	for from := phases.Calm; from < end && len(p.Schedule) < faultsMax/2; {
		percent := between(r, 80, 130)
		scale := func(d Duration) Duration { return millis(int(d.D().Milliseconds()) * percent / 100) }
		for _, f := range stored.Schedule {
			if f.At, f.For = from+scale(f.At-stored.Phases.Calm), scale(f.For); f.End() < end {
				p.Schedule = append(p.Schedule, f)
			}
		}
		for _, move := range stored.Reassignments {
			if move.At = from + scale(move.At-stored.Phases.Calm); move.At < end && len(p.Reassignments) < reassignmentsMax {
				p.Reassignments = append(p.Reassignments, move)
			}
		}
		from += scale(stored.Phases.Faults)
	}
}

func flushEveryRecord(_ *rand.Rand, p *Plan) {
	for _, t := range p.Cluster.Topics {
		t.Config["flush.messages"] = "1"
	}
	p.Cluster.configureInternalTopics()
}

// addBuggifyPoints enables some of the points that reorder events between nodes. It leaves a plan with
// its own points alone: all points have one share, and that plan needs a higher one than these tolerate.
func addBuggifyPoints(r *rand.Rand, p *Plan) {
	if p.Cluster.Buggify != nil {
		return
	}
	b := Buggify{Share: 0.25}
	for _, point := range []string{"sip-fetched", "late-metadata", "late-request", "late-response", "fail-verification"} {
		if r.IntN(2) == 0 {
			b.Points = append(b.Points, point)
			p.Cluster.Buggify = &b
		}
	}
}

func changeOneClient(r *rand.Rand, p *Plan) {
	m := mutation{r: r, plan: *p}
	m.changeClient()
	*p = m.plan
}

// addBusyTransactor writes to the first topic in transactions so short that a delayed request arrives
// in the next one.
func addBusyTransactor(r *rand.Rand, p *Plan) {
	p.Side.Transactors = append(p.Side.Transactors, Transactor{
		Topics: []string{p.Cluster.Topics[0].Name}, Records: between(r, 1, 12), Keys: between(r, 5, 40), Tombstones: 0.1,
		Pause: millis(between(r, 100, 500)), Away: millis(200), Renames: float64(r.IntN(3)) / 2,
		Aborts: 0.4, Abandons: 0.1, Stalls: 0.02, LateEnds: 0.2, EarlyAborts: 0.1,
	})
	p.configureTransactionsTopic(r)
}

// addFollowUps adds triggered faults that move a node's leaderships without a long outage.
func addFollowUps(r *rand.Rand, p *Plan) {
	p.addFamily(r, family{generate: func(gen *generator) []Fault {
		gen.length = min(gen.length, waitMin)
		return gen.triggeredFaultOf([]option[Kind]{{HandOver, 60}, {Crash, 25}, {Pause, 15}})
	}})
}

// addFurtherFaults adds one family of faults. In half of the plans, it is aimed at leaders.
func addFurtherFaults(r *rand.Rand, p *Plan) {
	choices := families
	if r.IntN(2) == 0 {
		choices = []family{
			{serial: true, generate: (*generator).depose}, {serial: true, generate: (*generator).electionBurst},
			{serial: true, generate: (*generator).heldConnections},
		}
	}
	p.addFamily(r, choices[r.IntN(len(choices))])
}

func (p *Plan) addFamily(r *rand.Rand, f family) {
	interval, length := span(r, focusIntervalMin, focusIntervalMax), span(r, lengthMin, focusLengthMax)
	p.Schedule = append(p.Schedule, p.generator(r).events(f, p.Phases.Calm, interval, length)...)
}

// heldConnections stalls the open connections of a leader while its leadership moves. Their requests
// arrive after the retries that used new connections.
func (gen *generator) heldConnections() []Fault {
	leader, at := gen.randomLeader(), gen.at
	out := []Fault{{At: at, For: millis(between(gen.r, 1000, 7000)), Kind: LoseConns, Target: leader, Params: Params{Clients: true}}}
	for range between(gen.r, 1, 3) {
		at += millis(between(gen.r, 100, 1200))
		out = append(out, Fault{At: at, Kind: HandOver, Target: leader})
	}
	return out
}
