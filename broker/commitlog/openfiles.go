package commitlog

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// Files limits how many idle files of settled segments stay open across the logs that share it, and
// closes the least recently used ones. Files that are being read and those of active segments don't
// count.
type Files struct {
	max int
	// sealRequests counts the rolled segments, across all logs, that wait for a background task to
	// settle them. Their files stay open until then.
	sealRequests atomic.Int32

	mu    sync.Mutex
	queue list.List // of *sharedFile; the next to be closed is at the front
	place map[*sharedFile]*list.Element
}

// NewFiles returns a Files that keeps at most max idle files open.
func NewFiles(max int) *Files {
	return &Files{max: max, place: map[*sharedFile]*list.Element{}}
}

// add marks s as the most recently used file, and returns the file to evict, or nil.
func (f *Files) add(s *sharedFile) (surplus *sharedFile) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := f.place[s]; at != nil {
		f.queue.MoveToBack(at)
	} else {
		f.place[s] = f.queue.PushBack(s)
	}
	if f.queue.Len() <= f.max {
		return nil
	}
	surplus = f.queue.Remove(f.queue.Front()).(*sharedFile)
	delete(f.place, surplus)
	return surplus
}

func (f *Files) remove(s *sharedFile) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := f.place[s]; at != nil {
		f.queue.Remove(at)
		delete(f.place, s)
	}
}

// Close closes up to n idle files, least recently used first, and returns how many it closed.
func (f *Files) Close(n int) (closed int) {
	f.mu.Lock()
	var idle []*sharedFile
	for ; len(idle) < n && f.queue.Len() > 0; f.queue.Remove(f.queue.Front()) {
		s := f.queue.Front().Value.(*sharedFile)
		delete(f.place, s)
		idle = append(idle, s)
	}
	f.mu.Unlock()
	for _, s := range idle {
		// Don't wait for the lock. Its holder is about to use the file, and may itself be waiting
		// for this call to return.
		if !s.mu.TryLock() {
			continue
		}
		file := s.detachIfIdle()
		s.mu.Unlock()
		if file != nil {
			_ = file.Close() // everything in it is durable
			closed++
		}
	}
	return closed
}
