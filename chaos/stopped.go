package chaos

import "strconv"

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

// stoppedSeeds is the fraction of plans that get each of these faults, if their others allow it.
const stoppedSeeds = 0.5

// generateStoppedFaults adds the faults late in the run, when the logs have a history.
func generateStoppedFaults(p *Plan) {
	if len(p.Schedule) == 0 || p.Gentle() || p.Schedule.destroysData() || len(p.Promises().MayLoseAcksAll) > 0 ||
		len(p.ReplicaMoves)+len(p.Operations)+len(p.Left()) > 0 {
		return
	}
	r := Stream(p.Seed, "stopped")
	percent := func(least, most int) Duration { return p.Phases.Faults / 100 * Duration(between(r, least, most)) }
	outage := func(kind Kind) Fault {
		return Fault{At: p.Phases.Calm + percent(60, 80), For: percent(10, 19), Kind: kind, Target: Node(between(r, 1, p.Cluster.Nodes))}
	}
	if f := outage(CopyTwice); r.Float64() < stoppedSeeds {
		p.adoptFaults([]Fault{{At: p.Phases.Calm + percent(0, 40), Kind: Backup, Target: f.Target}, f})
	}
	if f := outage(DecayActive); r.Float64() < stoppedSeeds {
		if r.IntN(2) == 0 {
			f.Target = Everyone // so that a damaged replica leads
		}
		candidate := p.clone()
		candidate.Cluster.Config[scrubIntervalKey] = strconv.FormatInt(scrubIntervalMax.Milliseconds(), 10)
		if candidate.adoptFaults([]Fault{f}) {
			*p = candidate
		}
	}
}
