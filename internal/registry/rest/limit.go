package rest

import (
	"math"
	"net/http"
	"runtime"

	"odradek/broker/base/fair"
	"odradek/internal/registry/store"
)

const (
	// bodiesBytesMax limits the request bodies that are in memory at the same time.
	bodiesBytesMax = 8 * bodyMax
	// userBodiesBytesMax is the part of bodiesBytesMax that one user can occupy.
	userBodiesBytesMax = 2 * bodyMax
	// workersMax limits the requests that parse or compare schemas concurrently. This bounds their
	// memory use on machines with many processors.
	workersMax = 4
)

// limits holds the semaphores that bound the memory and CPU use of expensive requests. Cheap
// requests acquire none of them.
type limits struct {
	bodies  *fair.Semaphore // counts bytes
	workers *fair.Semaphore
	// writers allows each user one write request at a time in the registry's write queue. A write
	// therefore waits for at most one write from each other user.
	writers *fair.Semaphore
}

func newLimits() *limits {
	workers := int64(min(max(runtime.GOMAXPROCS(0)/2, 2), workersMax))
	return &limits{
		bodies:  fair.NewSemaphore(bodiesBytesMax, userBodiesBytesMax),
		workers: fair.NewSemaphore(workers, workers/2),
		writers: fair.NewSemaphore(math.MaxInt64, 1),
	}
}

var errBusy = &store.Error{Code: http.StatusServiceUnavailable, Text: "The schema registry is busy with other requests. Try again later"}

// acquire waits until amount units of a semaphore are available to the call's user, and returns a
// function that releases them.
func (c *call) acquire(from *fair.Semaphore, amount int64) (release func(), err error) {
	release, ok := from.Acquire(c.Context(), c.user(), amount)
	if !ok {
		return nil, errBusy
	}
	return release, nil
}
