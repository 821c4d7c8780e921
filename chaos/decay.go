package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Decay is the fault that flips bits in old segments on the medium itself, in several replicas. It
// leaves one intact copy of each batch, so no record may be lost, and all replicas must end intact.
// That holds only if nothing else in the plan takes copies away: see [Plan.checkDecay].
const Decay Kind = "decay"

// Media are disks whose stored bytes can change without a write.
type Media interface{ Decay(Act) error }

const (
	// scrubIntervalKey is the setting by which brokers find decay within a run, if it is at most
	// scrubIntervalMax.
	scrubIntervalKey = "log.scrub.interval.ms"
	scrubIntervalMax = 4 * time.Second
	// scrubSeeds is the share of plans with a fast scrub. Those that allow it also have decay.
	scrubSeeds = 0.5
)

// checkDecay rejects plans in which decay may destroy the last copy of a batch or go unnoticed.
func (p *Plan) checkDecay() error {
	if !p.Schedule.has(Decay) {
		return nil
	}
	value := p.Cluster.Config[scrubIntervalKey]
	if ms, err := strconv.ParseInt(value, 10, 64); err != nil || ms > scrubIntervalMax.Milliseconds() {
		return fmt.Errorf("%s: cluster.config must set %s to at most %d, got %q", Decay, scrubIntervalKey, scrubIntervalMax.Milliseconds(), value)
	}
	for _, f := range p.Schedule {
		if f.Kind.has(losesSynced|givesUpCopies|byOperator) || f.Kind == OldVersion {
			return fmt.Errorf("%s is not allowed with %s, which may take the last intact copy of a batch away", Decay, f.Kind)
		}
	}
	if len(p.Reassignments)+len(p.Operations)+len(p.Left()) > 0 {
		return fmt.Errorf("%s is not allowed with reassignments, operations or nodes that stay down, which may take the last intact copy of a batch away", Decay)
	}
	return nil
}

// drawDecay gives some plans a fast scrub, which then runs under all of their faults, and decay.
func drawDecay(p *Plan) {
	r := Stream(p.Seed, "decay")
	if r.Float64() >= scrubSeeds {
		return
	}
	p.Cluster.Config[scrubIntervalKey] = strconv.Itoa(between(r, 1500, int(scrubIntervalMax.Milliseconds())))
	if len(p.Schedule) == 0 || p.Gentle() || len(p.ReplicaMoves) > 0 || len(p.Promises().MayLoseAcksAll) > 0 {
		return
	}
	with := *p
	with.Schedule = slices.Clone(p.Schedule)
	for range between(r, 1, 3) { // not too early, so that logs have old segments
		at := p.Phases.Calm + p.Phases.Faults/100*Duration(between(r, 25, 90))
		with.Schedule = append(with.Schedule, Fault{At: at, Kind: Decay, Target: Everyone})
	}
	with.Schedule.sort()
	p.adopt(with)
}
