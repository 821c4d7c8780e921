//go:build wasip1

package buggify

import (
	"math/rand/v2"
	"sync"
	"time"
)

// restMax is the maximum delay that Rest injects at each point.
var restMax = map[Point]time.Duration{
	LateMetadata: 400 * time.Millisecond, LateSync: 2 * time.Second, SlowCompaction: 4 * time.Second, LateMarkers: 3 * time.Second,
	LateRequest: 1500 * time.Millisecond, LateResponse: 1500 * time.Millisecond, LateFence: 3 * time.Second, SlowSeek: time.Second,
}

// seldom holds the points that a broker reaches only a few times a minute. They fire with a
// probability of at least seldomShare, because most runs would otherwise never trigger them.
var seldom = map[Point]bool{SlowCompaction: true, LateMetadata: true, LateRequest: true, LateResponse: true}

const seldomShare = 0.25

var state struct {
	mu     sync.Mutex
	share  float64
	random *rand.Rand
	fired  map[Point]bool // for each enabled point, whether it has fired
	report func(Point)
}

// Start enables points. Each fires with probability share, using a generator seeded with seed.
// report is called the first time that a point fires in this process.
func Start(points []Point, share float64, seed uint64, report func(Point)) {
	state.mu.Lock()
	defer state.mu.Unlock()
	state.share, state.random, state.report = share, rand.New(rand.NewPCG(seed, 3)), report
	state.fired = map[Point]bool{}
	for _, p := range points {
		state.fired[p] = false
	}
}

// Stop turns every point off.
func Stop() {
	state.mu.Lock()
	defer state.mu.Unlock()
	clear(state.fired)
}

// Fires reports whether the broker should take the rare path now.
func Fires(p Point) bool {
	state.mu.Lock()
	defer state.mu.Unlock()
	fired, on := state.fired[p]
	share := state.share
	if seldom[p] {
		share = max(share, seldomShare)
	}
	if !on || state.random.Float64() >= share {
		return false
	}
	if !fired {
		state.fired[p] = true
		state.report(p)
	}
	return true
}

// Rest sleeps if the point fires: usually briefly, occasionally for seconds.
func Rest(p Point) {
	if !Fires(p) {
		return
	}
	state.mu.Lock()
	part := state.random.Float64()
	state.mu.Unlock()
	time.Sleep(time.Duration(part * part * float64(restMax[p])))
}
