package replica

import "sync"

// fetchers assigns the partitions that this node follows to one fetcher per leader. A fetcher stops
// when it has no partitions.
type fetchers struct {
	manager *Manager

	mu sync.Mutex
	// bySource maps each leader's node ID to its fetcher.
	bySource map[int32]*fetcher
	// assigned maps each partition to its fetcher.
	assigned map[*Partition]*fetcher
}

func newFetchers(m *Manager) *fetchers {
	return &fetchers{manager: m, bySource: make(map[int32]*fetcher), assigned: make(map[*Partition]*fetcher)}
}

// assign starts fetching p from source, in p's current leader epoch. p.mu is held.
func (s *fetchers) assign(p *Partition, source int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.assigned[p]; f != nil && f.source != source {
		s.unassign(p, f)
	}
	f := s.bySource[source]
	if f == nil {
		f = newFetcher(s.manager, source)
		if !s.manager.spawn(f.run) {
			return
		}
		s.bySource[source] = f
	}
	if s.assigned[p] == nil {
		s.assigned[p] = f
		f.size++
	}
	f.inbox.put(p, true)
}

// interrupt makes p's fetcher, if it has one, repeat its fetch if a new connection works. p.mu is held.
func (s *fetchers) interrupt(p *Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.assigned[p]; f != nil {
		f.inbox.put(p, true)
	}
}

// remove stops fetching p, if it is being fetched. p.mu is held.
func (s *fetchers) remove(p *Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.assigned[p]; f != nil {
		s.unassign(p, f)
	}
}

// unassign removes p from f, and stops f if p was its last partition. s.mu is held.
func (s *fetchers) unassign(p *Partition, f *fetcher) {
	delete(s.assigned, p)
	f.size--
	if f.size == 0 {
		delete(s.bySource, f.source)
		f.cancel()
		return
	}
	f.inbox.put(p, false)
}
