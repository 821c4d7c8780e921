package explore

import (
	"fmt"
	"math/rand/v2"

	"odradek/chaos"
)

// Generation is the number of plans that an Explorer chooses at a time. With a smaller number, new
// discoveries influence the choice sooner. It must still be large enough to keep all cores busy.
const Generation = 8

// drawnShare is the fraction of plans that inherit no faults from the corpus. Without them, every
// cluster would get similar faults.
const drawnShare = 0.3

// A Universe is a simulation to run, and where its plan comes from.
type Universe struct {
	Number int // counted from 1
	Plan   chaos.Plan
	Parent int // the simulation whose faults it inherits, or 0
}

// Origin describes where the plan comes from.
func (u *Universe) Origin() string {
	words := fmt.Sprintf("drawn from seed %d", u.Plan.Seed)
	if u.Parent > 0 {
		words += fmt.Sprintf(", with faults of %d", u.Parent)
	}
	return words
}

// An Explorer chooses which simulations to run. It does not run them.
type Explorer struct {
	draw   func(seed uint64) chaos.Plan
	r      *rand.Rand
	next   uint64 // the next seed
	number int
	corpus corpus
}

// New returns an explorer that generates plans from the seeds first, first+1 and so on.
func New(first uint64, draw func(seed uint64) chaos.Plan) *Explorer {
	return &Explorer{draw: draw, r: chaos.Stream(first, "explorer"), next: first, corpus: corpus{seen: map[string]int{}}}
}

// Decide returns the next n simulations. Pass the summaries of the earlier ones to Take first.
func (e *Explorer) Decide(n int) []Universe {
	out := make([]Universe, n)
	for i := range out {
		e.number++
		out[i] = e.decide()
		out[i].Number = e.number
	}
	return out
}

// decide generates a plan with all broker features: the more the brokers do at the same time, the
// more states a simulation reaches.
func (e *Explorer) decide() Universe {
	plan := chaos.Gather(e.draw(e.next))
	e.next++
	if len(e.corpus.members) == 0 || e.r.Float64() < drawnShare {
		return Universe{Plan: plan}
	}
	parent := e.corpus.pick(e.r)
	parent.children++
	return Universe{Plan: chaos.Mutate(e.r.Uint64(), plan, parent.plan), Parent: parent.number}
}

// Take adds the summary of a simulation and returns its new features. Call it in the order of the
// simulations' numbers, and leave out those without a result. The plan of a failed simulation isn't
// added to the corpus: similar plans would fail in the same way.
func (e *Explorer) Take(u *Universe, summary []string, failed bool) (news []string) {
	news = e.corpus.count(summary)
	if news != nil && !failed {
		e.corpus.members = append(e.corpus.members, &member{plan: u.Plan, number: u.Number, features: summary})
	}
	return news
}

// States returns how many features have been seen.
func (e *Explorer) States() int { return len(e.corpus.seen) }

// Corpus returns how many plans are in the corpus.
func (e *Explorer) Corpus() int { return len(e.corpus.members) }
