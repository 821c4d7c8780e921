package validate

import (
	"cmp"
	"fmt"
	"slices"

	"odradek/linearizability/verdict"
)

// gap is a range of offsets that a consumer passed without receiving a record.
type gap struct {
	from, to int64
	step     int
}

// gapIndex holds gaps in ascending order and without overlaps, for binary search.
type gapIndex []gap

// add appends a gap that starts no earlier than the others. Overlapping offsets stay with the
// earlier gap; only the rest is attributed to g's consumer.
func (x *gapIndex) add(g gap) {
	if n := len(*x); n > 0 {
		g.from = max(g.from, (*x)[n-1].to)
	}
	if g.from < g.to {
		*x = append(*x, g)
	}
}

// find returns the gap that contains the offset.
func (x gapIndex) find(offset int64) (gap, bool) {
	i, _ := slices.BinarySearchFunc(x, offset, func(g gap, offset int64) int { return cmp.Compare(g.to, offset+1) })
	if i < len(x) && x[i].from <= offset {
		return x[i], true
	}
	return gap{}, false
}

// indexGaps indexes the gaps of all consumers. A final view has also skipped everything between its
// last record and the end of the log.
func (c *checker) indexGaps() {
	for _, name := range c.names {
		l := c.logs[name]
		if at := l.finalView; at != nil && l.end != nil && l.end.Done <= c.table.Reads[at.step].Invoked {
			l.gaps = append(l.gaps, gap{at.position, l.end.End, at.step})
		}
		slices.SortStableFunc(l.gaps, func(a, b gap) int { return cmp.Compare(a.from, b.from) })
		for _, g := range l.gaps {
			if c.table.Reads[g.step].Committed {
				l.viewedGaps.add(g)
			} else {
				l.polledGaps.add(g)
			}
		}
	}
}

// checkSkips finds records in the offset ranges that consumers skipped.
func (c *checker) checkSkips() {
	for _, name := range c.names {
		l := c.logs[name]
		if len(l.gaps) == 0 {
			continue
		}
		slices.Sort(l.offsets)
		for _, g := range l.gaps {
			first, _ := slices.BinarySearch(l.offsets, g.from)
			for _, offset := range l.offsets[first:] {
				if offset >= g.to {
					break
				}
				found, committed := l.seen[offset], c.table.Reads[g.step].Committed
				if committed && found.view == nil && c.valueMayBeAborted(found.value) {
					continue
				}
				// A read_committed consumer may have passed an aborted record that was later
				// truncated and replaced by this one. A log that is lost starts again at offset 0, which
				// may be before the log start offset that the consumer saw.
				if c.promises.MayForget(name.Topic) && (found.final < 0 || committed || offset < c.table.Reads[g.step].LogStart) {
					c.report.Except(verdict.PollSkip, Forgotten)
					continue
				}
				if gone, ok := c.vanished(l, found.value, offset, c.table.Reads[g.step].Done); ok {
					c.report.Except(verdict.PollSkip, gone)
					continue
				}
				c.violate(verdict.PollSkip, l, fmt.Sprintf("%s went from offset %d to %d and skipped %q at offset %d", c.table.Reads[g.step].Process,
					g.from, g.to, c.table.Value(found.value), offset), c.read(found.step, offset), c.read(g.step, g.to))
				break
			}
		}
	}
}
