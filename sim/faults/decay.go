package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/check"
	"odradek/sim/disksim"
)

const (
	// One Decay fault corrupts at most decayPlaces ranges of a partition. Each range has at most
	// decayRun consecutive batches.
	decayPlaces, decayRun = 3, 4
	// After a Decay fault, the replicas are checked for copies of the corrupt batches every
	// decayCheckInterval, until decayCheckTime has passed. That period includes the brokers' next
	// scrub pass.
	decayCheckInterval, decayCheckTime = 500 * time.Millisecond, 6 * time.Second
	// checksumAt is the position of a batch's CRC. Of the bytes before it, only framingBytes are
	// corrupted. The base offset and leader epoch are spared: clients cannot detect wrong values
	// there, so the checks would fail until the scrubber repairs them. DecayActive covers those.
	checksumAt = 17
)

// framingBytes are the positions of a batch's length and magic.
var framingBytes = []int64{8, 9, 10, 11, 16}

// Decay implements chaos.Media. It corrupts a few ranges of consecutive batches in each partition.
// Each batch stays intact on at least one replica. Different replicas get different, overlapping
// corruption.
func (t *Target) Decay(act chaos.Act) error {
	random := t.Simulation.Generator(fmt.Sprintf("decay %d", act.Index))
	for _, batches := range t.Checks.OldBatches() {
		var hit []int
		for range 1 + random.IntN(decayPlaces) {
			first := random.IntN(len(batches))
			for j := first; j < min(first+1+random.IntN(decayRun), len(batches)); j++ {
				hit = append(hit, j)
			}
		}
		slices.Sort(hit)
		// If two batches have a corrupt length or magic byte, a broker cannot trust the batches
		// between them, even those that look intact. So each replica gets at most one such batch,
		// and none if its log is compacted and may have offset gaps.
		framed := map[int]bool{}
		for _, j := range slices.Compact(hit) {
			copies := batches[j]
			spared := random.IntN(len(copies))
			for k, at := range copies {
				if k == spared || !slices.Contains(act.Nodes, at.Node) || random.IntN(4) == 0 {
					continue
				}
				framing := !framed[at.Node] && !t.Checks.Plan.Compacts(at.Partition.Topic) && random.IntN(3) == 0
				framed[at.Node] = framed[at.Node] || framing
				t.decay(at, framing, random)
			}
		}
	}
	t.watchCopies()
	return nil
}

// snapshotStateMin is less than the size of any snapshot's state. The footer that follows the state is
// spared, because the checks read the voters from it.
const snapshotStateMin = 16

// DecaySnapshot implements chaos.Media.
func (t *Target) DecaySnapshot(act chaos.Act) error {
	number, random := act.Nodes[0], t.Simulation.Generator(fmt.Sprintf("decay %d", act.Index))
	name, err := t.Checks.SnapshotInUse(number)
	if err != nil || name == "" {
		return err
	}
	t.onHealthyDisk(t.node(number), func(d *disksim.Disk) error {
		return t.flipBits(d, name, random.Int64N(snapshotStateMin), 1<<random.IntN(8))
	})
	return nil
}

// watchCopies schedules the checks for copies of corrupt batches.
func (t *Target) watchCopies() {
	for after := decayCheckInterval; after <= decayCheckTime; after += decayCheckInterval {
		at := t.Simulation.Now().Add(after)
		t.Simulation.At(at, func() {
			if err := t.Checks.CopiedDamage(at); err != nil {
				t.Fail(err)
			}
		})
	}
}

// decay flips one bit of a stored batch.
func (t *Target) decay(at check.StoredBatch, framing bool, random *rand.Rand) {
	position := checksumAt + random.Int64N(int64(len(at.Content))-checksumAt)
	if framing {
		position = framingBytes[random.IntN(len(framingBytes))]
	}
	mask := byte(1) << random.IntN(8)
	t.onHealthyDisk(t.node(at.Node), func(d *disksim.Disk) error { return t.flipInBatch(d, at, position, mask) })
}

func (t *Target) flipInBatch(d *disksim.Disk, at check.StoredBatch, position int64, mask byte) error {
	at.Content = slices.Clone(at.Content)
	at.Content[position] ^= mask
	t.Checks.Decayed(at)
	if info, err := d.Stat(at.File); err == nil {
		now := t.Simulation.Now()
		t.Checks.DecayedAtAge(now, at, time.Duration(t.node(at.Node).Clock().Wall(now)-info.ModifiedNs))
	}
	return t.flipBits(d, at.File, at.Position+position, mask)
}
