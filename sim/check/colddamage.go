package check

import (
	"bytes"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
)

// coldAge is the age from which a broker must verify a batch before it sends it. It allows for a
// clock that drifts.
const coldAge = 5 * time.Second

// A coldBatch is a batch that a fault has corrupted, and that was old enough to be verified at that time.
type coldBatch struct {
	StoredBatch
	decayedAt clock.Time
}

// DecayedAtAge records that a batch was corrupted when its file had not been written for age, by the
// node's wall clock.
func (c *Cluster) DecayedAtAge(now clock.Time, damaged StoredBatch, age time.Duration) {
	stepsClocks := slices.ContainsFunc(c.Plan.Schedule, func(f chaos.Fault) bool { return f.Kind == chaos.ClockStep })
	if age >= coldAge && !stepsClocks {
		c.cold = append(c.cold, coldBatch{damaged, now})
	}
}

// ColdDamage returns a batch among records that node should have rejected in a fetch that was sent at
// the given time.
func (c *Cluster) ColdDamage(node string, sent clock.Time, records []byte) (StoredBatch, bool) {
	for _, b := range c.cold {
		if b.decayedAt < sent && c.Brokers[b.Node-1].Name() == node && bytes.Contains(records, b.Content) {
			return b.StoredBatch, true
		}
	}
	return StoredBatch{}, false
}
