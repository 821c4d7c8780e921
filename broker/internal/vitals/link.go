package vitals

import (
	"math/bits"
	"time"
)

const (
	// A peer gets a ping after quietTicks without a response, and otherwise every pingTicks.
	quietTicks, pingTicks = 2, 8
	// unreachableTicks leaves time to replace a dead connection first.
	unreachableTicks = quietTicks + patienceTicks
	// A response is late after lateMin, which exceeds most round trips between continents, and after
	// lateFactor times the round trip to the fastest other peer.
	lateMin    = 300 * time.Millisecond
	lateFactor = 4
	// A peer is slow if it was late in lateTicks of each of the last periods, and until a period has
	// at most one late tick.
	periods, periodTicks, lateTicks = 4, 10, 3
)

// history records this node's requests to one process of another broker. It does no I/O.
type history struct {
	// fastest is the shortest round trip in the current tick, or 0 without a response.
	fastest time.Duration
	// roundTrip is that of the last successful ping.
	roundTrip time.Duration
	pinged    bool   // a ping was in flight during the current tick
	silent    int    // ticks since the last response
	late      uint64 // a bit for each tick, the latest lowest
	slow      bool
	// dialErr is the result of the last trial connection. undialable is set if the peer has responded
	// since that failed, which shows that it runs.
	dialErr    error
	undialable bool
}

func (l *history) dialed(err error) {
	l.dialErr, l.undialable = err, l.undialable && err != nil
}

func (l *history) responded(took time.Duration) {
	l.undialable = l.dialErr != nil
	if took = max(took, 1); l.fastest == 0 || took < l.fastest {
		l.fastest = took
	}
}

// tick ends an interval. usual is the round trip to the fastest other peer, or 0 if none responds.
func (l *history) tick(usual time.Duration) {
	l.late <<= 1
	if l.pinged && usual > 0 && (l.fastest == 0 || l.fastest > max(lateMin, lateFactor*usual)) {
		l.late |= 1
	}
	if l.silent++; l.fastest > 0 {
		l.silent = 0
	}
	if l.silent >= 2*periodTicks {
		l.late = 0 // One long outage is over when it ends.
	}
	l.slow = l.slow && l.lateIn(0) > 1 || l.keepsBeingLate()
	l.fastest, l.pinged = 0, false
}

// lateIn returns the number of late ticks in a period. Period 0 is the latest.
func (l *history) lateIn(period int) int {
	return bits.OnesCount64(l.late >> (period * periodTicks) & (1<<periodTicks - 1))
}

func (l *history) suspect() bool {
	return l.silent >= quietTicks || l.lateIn(0) > 0 || l.roundTrip == 0
}

func (l *history) unreachable() bool { return l.silent >= unreachableTicks }

func (l *history) keepsBeingLate() bool {
	for period := range periods {
		if l.lateIn(period) < lateTicks {
			return false
		}
	}
	return true
}
