package room

import (
	"slices"
	"sync/atomic"
)

// calls tracks the age of the disk calls in progress in one directory, without locks or a clock.
type calls struct {
	current atomic.Pointer[generation] // nil before the first tick
	earlier []*generation              // oldest first
}

// generation counts the unfinished calls that started between two ticks.
type generation struct {
	calls atomic.Int32
	age   int // in ticks
}

// startCall counts a call until finish is called on the result.
func (r *Reserve) startCall() *generation {
	if r == nil {
		return nil
	}
	g := r.calls.current.Load()
	if g != nil {
		g.calls.Add(1)
	}
	return g
}

func (g *generation) finish() {
	if g != nil {
		g.calls.Add(-1)
	}
}

// Tick returns for how many complete intervals between calls of Tick the directory's oldest disk call
// has been in progress. Only one goroutine may call it.
func (r *Reserve) Tick() (age int) {
	c := r.calls
	c.earlier = slices.DeleteFunc(c.earlier, func(g *generation) bool { return g.calls.Load() == 0 })
	for _, g := range c.earlier {
		g.age++
		age = max(age, g.age)
	}
	if last := c.current.Swap(new(generation)); last != nil {
		c.earlier = append(c.earlier, last)
	}
	return age
}
