package workload

import (
	"math/rand/v2"
	"slices"
	"time"
)

// rewindMax is the maximum time by which a reader seeks back from its last record.
const rewindMax = 20 * time.Second

// rewind seeks back in one partition, by offset or by timestamp.
func (r *reader) rewind(random *rand.Rand) {
	at := r.order[random.IntN(len(r.order))]
	if r.positions[at] <= 0 {
		return
	}
	delete(r.epochs, at)
	if random.IntN(2) == 0 && !slices.Contains(r.process.Timeless, at.topic) {
		r.since[at] = r.times[at].Add(-time.Duration(random.Int64N(int64(rewindMax))))
		return
	}
	r.positions[at] = random.Int64N(r.positions[at])
}
