package balance

import (
	"cmp"
	"slices"
)

// evacuate gives the replicas of leaving nodes to others. It returns false if there was none that another node can take.
func (s *state) evacuate() (moved bool) {
	for _, p := range s.partitions {
		for at, from := range p.on {
			if !from.Leaving {
				continue
			}
			if to := s.heir(p, at); to != nil {
				s.move(p, at, to)
				moved = true
			}
		}
	}
	return moved
}

// heir returns the best node for a replica whose node leaves, or nil. Nodes with which the partition is on as many racks as before come
// first, then the successor, then those that are no last resort, then the node with the most racks, the least used disk and the fewest replicas.
func (s *state) heir(p *partition, at int) (best *node) {
	successor, named := s.successors[p.on[at].ID]
	racks := p.racks(at, p.on[at])
	better := func(a, b *node) int {
		return cmp.Or(
			cmp.Compare(min(p.racks(at, b), racks), min(p.racks(at, a), racks)),
			first(named && a.ID == successor, named && b.ID == successor),
			first(!a.LastResort, !b.LastResort),
			cmp.Compare(p.racks(at, b), p.racks(at, a)),
			cmp.Compare(s.fill(a, p.Bytes), s.fill(b, p.Bytes)),
			cmp.Compare(a.replicas, b.replicas),
		)
	}
	for _, to := range s.open {
		roomless := to.Total > 0 && float64(to.Used+p.Bytes) > usableShare*float64(to.Total)
		if !roomless && !slices.Contains(p.on, to) && (best == nil || better(to, best) < 0) {
			best = to
		}
	}
	return best
}

// fill is how full a node's disk would be with more bytes, in steps.
func (s *state) fill(n *node, bytes int64) int64 {
	if !s.sized {
		return 0
	}
	return int64(float64(n.Used+bytes) / float64(n.Total) * steps)
}

// gains is by how much a move brings the cluster closer to each goal; a negative number is the wrong direction.
type gains struct{ full, disk, count int64 }

func gainsOf(from, to *node, bytes int64) gains {
	return gains{
		full:  from.full.miss(from.Used) + to.full.miss(to.Used) - from.full.miss(from.Used-bytes) - to.full.miss(to.Used+bytes),
		disk:  from.disk.miss(from.Used) + to.disk.miss(to.Used) - from.disk.miss(from.Used-bytes) - to.disk.miss(to.Used+bytes),
		count: from.count.unevenness(from.replicas) + to.count.unevenness(to.replicas) - from.count.unevenness(from.replicas-1) - to.count.unevenness(to.replicas+1),
	}
}

// relieve takes replicas from full disks. It prefers those that are not much larger than what the disk has too much.
func (s *state) relieve() bool {
	return s.shift(false, func(g gains, bytes int64) int64 { return worth(g.full, bytes) }) ||
		s.shift(true, func(g gains, _ int64) int64 { return g.full })
}

// evenDisks moves replicas from disks that are used more than others.
func (s *state) evenDisks() bool {
	return s.shift(false, func(g gains, bytes int64) int64 {
		if g.full < 0 {
			return 0
		}
		return worth(g.disk, bytes)
	})
}

// worth is the gain of copying some bytes, or 0 if it is less than half of them.
func worth(gain, bytes int64) int64 {
	if gain < bytes/2 {
		return 0
	}
	return gain
}

// evenReplicas moves replicas from nodes that have more than others, the smallest first.
func (s *state) evenReplicas() bool {
	return s.shift(true, func(g gains, _ int64) int64 {
		if g.full < 0 || g.disk < 0 {
			return 0
		}
		return g.count
	})
}

// shift moves replicas between open nodes while gain is positive, each to where it is largest. No partition gets on fewer racks.
func (s *state) shift(smallestFirst bool, gain func(g gains, bytes int64) int64) (moved bool) {
	for i := range s.partitions {
		p := s.partitions[i]
		if smallestFirst {
			p = s.partitions[len(s.partitions)-1-i]
		}
		for at, from := range p.on {
			if p.Pinned || !from.open() {
				continue
			}
			var best *node
			most := int64(0)
			for _, to := range s.open {
				g := gain(gainsOf(from, to, p.Bytes), p.Bytes)
				if g > most && !slices.Contains(p.on, to) && p.racks(at, to) >= p.racks(at, from) {
					best, most = to, g
				}
			}
			if best != nil {
				s.move(p, at, best)
				moved = true
			}
		}
	}
	return moved
}

// separate moves replicas that share a rack to nodes on other racks.
func (s *state) separate() (moved bool) {
	for _, p := range s.partitions {
		for at, from := range p.on {
			now := p.racks(at, from)
			if p.Pinned || !from.open() || now == len(p.on) {
				continue
			}
			var best *node
			for _, to := range s.open {
				if slices.Contains(p.on, to) || p.racks(at, to) <= now || gainsOf(from, to, p.Bytes).full < 0 {
					continue
				}
				if best == nil || cmp.Or(cmp.Compare(s.fill(to, p.Bytes), s.fill(best, p.Bytes)), cmp.Compare(to.replicas, best.replicas)) < 0 {
					best = to
				}
			}
			if best != nil {
				s.move(p, at, best)
				moved = true
			}
		}
	}
	return moved
}

// evenLeaders makes other replicas the preferred leaders of partitions whose preferred leader has more of them than others.
func (s *state) evenLeaders() (changed bool) {
	for _, p := range s.partitions {
		if p.Pinned || len(p.on) == 0 || !p.on[0].open() {
			continue
		}
		from, best, most := p.on[0], 0, int64(0)
		for at, to := range p.on {
			if at == 0 || !to.open() {
				continue
			}
			gain := from.led.unevenness(from.leaders) + to.led.unevenness(to.leaders) - from.led.unevenness(from.leaders-1) - to.led.unevenness(to.leaders+1)
			if gain > most {
				best, most = at, gain
			}
		}
		if best > 0 {
			to := p.on[best]
			from.leaders, to.leaders = from.leaders-1, to.leaders+1
			p.on[0], p.on[best] = to, from
			changed = true
		}
	}
	return changed
}
