package aim

import (
	"time"

	"odradek/chaos"
)

// inputs schedules the records of the app's largest input. The other inputs follow in proportion.
type inputs struct {
	total, reserve int // the reserve has not been scheduled yet
	ramps          []ramp
}

// A ramp releases records at even intervals. The first is due at from, and the last before to.
type ramp struct {
	count    int
	from, to time.Duration
}

// schedule takes up to count records from the reserve.
func (in *inputs) schedule(count int, from, to time.Duration) {
	count = min(count, in.reserve)
	in.reserve -= count
	in.ramps = append(in.ramps, ramp{count, from, to})
}

// due returns the number of records that have been released by a time.
func (in *inputs) due(now time.Duration) (count int) {
	for _, r := range in.ramps {
		switch {
		case now < r.from || r.count == 0:
		case now >= r.to:
			count += r.count
		default:
			count += 1 + int(float64(r.count)*float64(now-r.from)/float64(r.to-r.from))
		}
	}
	return count
}

// weight returns the relative number of records that a fault needs. One record causes a commit, but
// it takes many to keep an instance busy, or to have several requests of a partition in flight.
func weight(f chaos.AimedFault) int {
	switch {
	case f.Kind == chaos.AimedRejection:
		return 4
	case f.Moment == chaos.WhileWorking, f.Moment == chaos.WhileProducing && f.Kind != chaos.AimedISRShrink:
		return 2
	case f.Moment == chaos.AfterFetch || f.Kind == chaos.AimedISRShrink || interruptsHandler(f):
		return 3
	}
	return 1
}
