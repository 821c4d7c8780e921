package console

import (
	"math"

	"odradek/broker/base/fair"
	"odradek/broker/server"
)

// readsMax limits the GET requests of one user that a node handles at a time. Each can hold a
// listing of everything that the user may see.
const readsMax = 16

func newReadSlots() *fair.Semaphore { return fair.NewSemaphore(math.MaxInt64, readsMax) }

// newSlots returns a semaphore of which one user can hold half, so that others are still served.
func newSlots(total int64) *fair.Semaphore { return fair.NewSemaphore(total, total/2) }

// slotUser returns the user to whose share of newSlots a call counts. Anonymous sessions may use all
// slots, because they can belong to any number of people.
func (c *call) slotUser() string {
	if c.User == server.Anonymous.Name {
		return fair.Everyone
	}
	return c.User
}
