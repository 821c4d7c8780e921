package browse

import (
	"context"
	"maps"
	"slices"
)

const (
	// pageSlack is the factor by which a page may exceed the requested size. Finding an exact
	// boundary would take more requests.
	pageSlack = 2
	// stride is the factor by which each step of nextPage's exponential search increases the time
	// distance from Position.EdgeMs. Every step queries all partitions.
	stride = 16
)

// nextPage selects about n offsets from the unread ranges of p: those with the latest timestamps if
// newest is set, and otherwise those with the earliest. It returns the page and the position after
// it.
//
// The page consists of all records with timestamps between p.EdgeMs (the edge) and a boundary
// timestamp. An exponential search moves the boundary away from the edge until the page has at
// least n offsets. A binary search then moves it back until the page has at most pageSlack*n. In
// both searches, near holds each partition's offset for a boundary that selects too few offsets,
// and far for one that selects enough. Only partitions with records between the two are queried. If
// a single millisecond still has too many records, each partition contributes an equal share.
func (t *Topic) nextPage(ctx context.Context, p *Position, n int64, newest bool) (page Ranges, rest *Position, err error) {
	if p.Left.Count() <= n {
		return p.Left, &Position{Left: Ranges{}, EdgeMs: p.EdgeMs}, nil
	}
	near, nearMs := p.Left.bounds(newest), int64(0)
	// A farMs of -1 means that far covers all unread offsets, whatever their timestamps.
	far, farMs := p.Left.bounds(!newest), int64(-1)
	if len(p.Left) > 1 && p.EdgeMs >= 0 {
		for distance := int64(1); ; {
			at, err := t.boundsAt(ctx, p, near, far, distance, newest)
			if err != nil {
				return nil, nil, err
			}
			if p.Left.between(at, newest).Count() >= n {
				far, farMs = at, distance
			} else {
				near, nearMs = at, distance
			}
			switch {
			case farMs >= 0 && (farMs-nearMs <= 1 || p.Left.between(far, newest).Count() <= pageSlack*n):
				distance = -1
			case farMs >= 0:
				distance = nearMs + (farMs-nearMs)/2
			case distance >= distanceMax || newest && distance > p.EdgeMs:
				distance = -1
			default:
				distance *= stride
			}
			if distance < 0 {
				break
			}
		}
	}
	taken := p.Left.share(near, far, n, newest)
	page = p.Left.between(taken, newest)
	rest = &Position{Left: p.Left.between(taken, !newest), EdgeMs: p.EdgeMs}
	if p.EdgeMs >= 0 && newest {
		rest.EdgeMs = max(p.EdgeMs-nearMs, 0)
	} else if p.EdgeMs >= 0 {
		rest.EdgeMs = p.EdgeMs + nearMs
	}
	return page, rest, nil
}

// distanceMax exceeds the distance between any two realistic timestamps: 100 years in milliseconds.
const distanceMax = 100 * 365 * 24 * 3600 * 1000

// bounds returns the upper or lower bound of each partition's range.
func (r Ranges) bounds(upper bool) map[int32]int64 {
	at := make(map[int32]int64, len(r))
	for index, each := range r {
		at[index] = each.From
		if upper {
			at[index] = each.To
		}
	}
	return at
}

// between splits each partition's range at its offset in at, and returns the upper parts if above
// is set, and otherwise the lower parts.
func (r Ranges) between(at map[int32]int64, above bool) Ranges {
	part := Ranges{}
	for index, each := range r {
		if above {
			part[index] = Range{at[index], each.To}
		} else {
			part[index] = Range{each.From, at[index]}
		}
	}
	return part.withoutEmpty()
}

// boundsAt returns each partition's offset for the timestamp that is distanceMs away from p.EdgeMs
// in the search direction. The result is known to lie between the offsets near and far, so
// partitions for which those are equal are not queried.
func (t *Topic) boundsAt(ctx context.Context, p *Position, near, far map[int32]int64, distanceMs int64, newest bool) (map[int32]int64, error) {
	timeMs := p.EdgeMs + distanceMs
	if newest {
		timeMs = max(p.EdgeMs-distanceMs+1, 0)
	}
	at, open := maps.Clone(near), Ranges{}
	for index, each := range p.Left {
		if near[index] != far[index] {
			open[index] = each
		}
	}
	found, err := t.OffsetsAt(ctx, open, timeMs)
	maps.Copy(at, found)
	return at, err
}

// share returns the offset at which the page ends in each partition. That is far, if the page is
// then small enough. Otherwise it starts at near and advances all partitions equally toward far,
// until the page has n offsets.
func (r Ranges) share(near, far map[int32]int64, n int64, newest bool) map[int32]int64 {
	if r.between(far, newest).Count() <= pageSlack*n {
		return far
	}
	at := maps.Clone(near)
	missing := n - r.between(near, newest).Count()
	for missing > 0 {
		var open []int32
		for index := range r {
			if at[index] != far[index] {
				open = append(open, index)
			}
		}
		if len(open) == 0 {
			break
		}
		slices.Sort(open)
		each := max(missing/int64(len(open)), 1)
		for _, index := range open {
			if missing <= 0 {
				break
			}
			available := far[index] - at[index] // negative if newest is set
			step := min(each, max(available, -available))
			missing -= step
			if newest {
				step = -step
			}
			at[index] += step
		}
	}
	return at
}
