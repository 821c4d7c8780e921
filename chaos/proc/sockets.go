package proc

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A socketIndex finds the process that has a socket open. Its zero value is ready for concurrent use.
//
// The kernel offers only a scan of each process's descriptors. With a scan per connection, a delay
// feeds itself: clients time out and connect again, which makes every scan longer. So the index first
// tries the descriptors that a process is likely to use next, and one scan serves all connections
// that were opened before it.
type socketIndex struct {
	processes sync.Map // of *processSockets, by process ID
}

type processSockets struct {
	likely atomic.Pointer[[]int] // descriptors, the most likely first

	mu      sync.Mutex     // held during a scan
	scanned map[string]int // see socketsOf
	started time.Time      // of that scan
}

// likelyMax limits the descriptors of a process that are tried before a scan.
const likelyMax = 8

// A socketOwner is a process, and the number of the machine to which it belongs.
type socketOwner struct{ pid, machine int }

func (x *socketIndex) process(pid int) *processSockets {
	fresh := &processSockets{}
	fresh.likely.Store(new([]int))
	p, _ := x.processes.LoadOrStore(pid, fresh)
	return p.(*processSockets)
}

// guess returns the machine of the candidate that has a socket at a likely descriptor. It never waits.
func (x *socketIndex) guess(inode string, candidates []socketOwner) (machine int, found bool) {
	for _, c := range candidates {
		p := x.process(c.pid)
		for _, fd := range *p.likely.Load() {
			if socketAt(c.pid, fd) == inode {
				p.expectNear(fd)
				return c.machine, true
			}
		}
	}
	return 0, false
}

// scan returns the machine of the candidate that has a socket, which was open at a time.
func (x *socketIndex) scan(inode string, open time.Time, candidates []socketOwner) (machine int, found bool) {
	for _, c := range candidates {
		p := x.process(c.pid)
		p.mu.Lock()
		if _, known := p.scanned[inode]; !known && !p.started.After(open) {
			p.started = time.Now()
			p.scanned = socketsOf(c.pid)
		}
		fd, ok := p.scanned[inode]
		p.mu.Unlock()
		if ok {
			p.expectNear(fd)
			return c.machine, true
		}
	}
	return 0, false
}

// expectNear records the descriptor of a new socket. The kernel allocates the lowest free one, so the
// next socket usually has the same descriptor or one of the following.
func (p *processSockets) expectNear(fd int) {
	likely := []int{fd, fd + 1, fd + 2}
	for _, old := range *p.likely.Load() {
		if len(likely) < likelyMax && !slices.Contains(likely, old) {
			likely = append(likely, old)
		}
	}
	p.likely.Store(&likely)
}

// owns reports whether a process has a socket open.
func owns(pid int, inode string) bool {
	_, ok := socketsOf(pid)[inode]
	return ok
}
