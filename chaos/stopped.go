package chaos

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// These faults change the files of a node that was stopped cleanly. Neither may lose a record.
const (
	CopyTwice   Kind = "copy-twice"
	DecayActive Kind = "decay-active"
)

// StoppedNodes is implemented by targets that can change a stopped node's files. Each method then
// starts the node.
type StoppedNodes interface {
	CopyOverBackup(Act) error
	DecayActive(Act) error
}

// generateStopped generates a plan with CopyTwice and DecayActive faults, transactions and
// compaction. The faults hit all nodes, so that every leader is an affected replica. Few ordinary
// plans would allow DecayActive.
func generateStopped(seed uint64, total time.Duration) Plan {
	f := focus{name: "stopped", probes: []string{"segments-half-replaced", "segment-rolled"}, add: func(r *rand.Rand, p *Plan) {
		gatherCompaction(r, p)
		addCopiers(r, p)
		addTransactors(r, p)
	}}
	p, r := f.generate(seed, total), Stream(seed, "stopped")
	p.Cluster.Config[scrubIntervalKey] = strconv.FormatInt(scrubIntervalMax.Milliseconds(), 10)
	percent := func(least, most int) Duration { return p.Phases.Faults / 100 * Duration(between(r, least, most)) }
	p.adoptFaults([]Fault{
		{At: p.Phases.Calm + percent(5, 25), Kind: Backup, Target: Everyone},
		{At: p.Phases.Calm + percent(45, 55), For: percent(10, 15), Kind: CopyTwice, Target: Everyone},
		{At: p.Phases.Calm + percent(75, 80), For: percent(10, 19), Kind: DecayActive, Target: Everyone},
	})
	return p
}
