package reports

import (
	"fmt"
	"slices"
)

// Limits on the data that a page embeds, in bytes of text or numbers of entries. Together they keep
// a page below three megabytes, so that browsers open it quickly and issue trackers accept it. The
// plan and the names of the records that a failure affects are never truncated.
const (
	operationBytesMax = 1_100_000
	lineBytesMax      = 800_000
	textBytesMax      = 2_000 // per operation or log line
	faultsMax         = 1_000
	violationsMax     = 200
	lossesMax         = 100
	lostValuesMax     = 2_000 // of all losses
	changesMax        = 200   // per partition
	partitionsMax     = 20
)

// The approximate JSON size of a row, excluding its strings.
const (
	operationBytes = 90
	lineBytes      = 20
)

// truncated returns the run with its data reduced to the page's size limits. It keeps the
// operations that are evidence of a violation or were lost first. It then keeps the operations and log lines
// that are closest in time to a violation, or to a fault if there are no violations.
func (r Run) truncated() Run {
	r.Faults = keepFirst(&r, r.Faults, faultsMax, "faults")
	r.Violations = slices.Clone(keepFirst(&r, r.Violations, violationsMax, "violations"))
	r.Partitions = slices.Clone(keepFirst(&r, r.Partitions, partitionsMax, "partitions"))
	for i := range r.Partitions {
		p := &r.Partitions[i]
		p.Changes = keepFirst(&r, p.Changes, changesMax, "changes of partition "+p.Name)
	}
	r.truncateLosses()
	r.truncateApp()
	r.truncateOperations(r.focusTimes())
	r.truncateLines(r.focusTimes())
	return r
}

// keepFirst returns at most the first limit entries, and adds a note to r if it drops any.
func keepFirst[T any](r *Run, all []T, limit int, name string) []T {
	if len(all) <= limit {
		return all
	}
	r.noteOmitted(limit, len(all), name, "the first")
	return all[:limit]
}

func (r *Run) truncateLosses() {
	r.Losses = slices.Clone(keepFirst(r, r.Losses, lossesMax, "losses"))
	for i := range r.Losses {
		loss := &r.Losses[i]
		loss.Values = keepFirst(r, loss.Values, lostValuesMax/len(r.Losses), "records of a loss in "+loss.Where)
	}
}

func (r *Run) noteOmitted(kept, all int, name, which string) {
	r.LeftOut = append(slices.Clip(r.LeftOut), fmt.Sprintf("%d of %d %s are on this page: %s", kept, all, name, which))
}

// focusTimes returns the sorted times around which a truncated page keeps data. These are the times
// of the violations and their evidence or, if there are none, the start times of the faults.
func (r *Run) focusTimes() []Time {
	var at []Time
	for _, v := range r.Violations {
		if v.At != Never {
			at = append(at, v.At)
		}
		for _, e := range v.Evidence {
			at = append(at, e.At)
		}
	}
	if at == nil {
		for _, f := range r.Faults {
			at = append(at, f.From)
		}
	}
	slices.Sort(at)
	return at
}

// distanceToNearest returns the distance from at to the nearest of the sorted moments.
func distanceToNearest(moments []Time, at Time) Time {
	i, _ := slices.BinarySearch(moments, at)
	near := Time(1) << 62
	if i < len(moments) {
		near = moments[i] - at
	}
	if i > 0 {
		near = min(near, at-moments[i-1])
	}
	return near
}

const nearest = "those that show a violation and those closest in time to one, or to a fault if nothing was violated"

func (r *Run) truncateOperations(moments []Time) {
	evidence := map[int]bool{}
	for _, v := range r.Violations {
		for _, e := range v.Evidence {
			evidence[e.Operation] = true
		}
	}
	all := r.Operations
	r.Operations = slices.Clone(all)
	for i := range r.Operations {
		r.Operations[i].What = shorten(r.Operations[i].What)
		r.Operations[i].Detail = shorten(r.Operations[i].Detail)
	}
	rank := func(i int) Time {
		switch {
		case evidence[i]:
			return -2
		case all[i].Outcome == OutcomeLost:
			return -1
		}
		return distanceToNearest(moments, all[i].From)
	}
	size := func(i int) int {
		o := &r.Operations[i]
		return operationBytes + jsonLen(o.Process) + jsonLen(o.What) + jsonLen(o.Detail) + jsonLen(o.Where)
	}
	kept := selectByRank(len(all), operationBytesMax, rank, size)
	if len(kept) == len(all) {
		return
	}
	r.noteOmitted(len(kept), len(all), "operations", nearest)
	place := make(map[int]int, len(kept))
	few := make([]Operation, 0, len(kept))
	for _, i := range kept {
		place[i] = len(few)
		few = append(few, r.Operations[i])
	}
	r.Operations = few
	for i := range r.Violations {
		v := &r.Violations[i]
		v.Evidence = slices.Clone(v.Evidence)
		for j := range v.Evidence {
			if at, ok := place[v.Evidence[j].Operation]; ok {
				v.Evidence[j].Operation = at
			} else {
				v.Evidence[j].Operation = -1
			}
		}
	}
}

func (r *Run) truncateLines(moments []Time) {
	all := slices.Clone(r.Lines)
	for i := range all {
		all[i].Text = shorten(all[i].Text)
	}
	kept := selectByRank(len(all), lineBytesMax,
		func(i int) Time { return distanceToNearest(moments, all[i].At) },
		func(i int) int { return lineBytes + jsonLen(all[i].Who) + jsonLen(all[i].Text) })
	if len(kept) < len(all) {
		r.noteOmitted(len(kept), len(all), "log lines", nearest)
	}
	r.Lines = nil
	for _, i := range kept {
		r.Lines = append(r.Lines, all[i])
	}
}

// selectByRank selects entries in order of ascending rank until their size would exceed bytesMax.
// It returns their indexes in ascending order.
func selectByRank(n, bytesMax int, rank func(int) Time, size func(int) int) []int {
	order := make([]int, n)
	ranks := make([]Time, n)
	for i := range order {
		order[i], ranks[i] = i, rank(i)
	}
	slices.SortStableFunc(order, func(a, b int) int {
		switch {
		case ranks[a] < ranks[b]:
			return -1
		case ranks[a] > ranks[b]:
			return 1
		}
		return a - b
	})
	total := 0
	for k, i := range order {
		if total += size(i); total > bytesMax {
			order = order[:k]
			break
		}
	}
	slices.Sort(order)
	return order
}

// jsonLen estimates the length of text as a JSON string, including escape sequences.
func jsonLen(text string) int {
	n := len(text)
	for _, c := range []byte(text) {
		switch {
		case c < ' ' || c == '<' || c == '>' || c == '&':
			n += 5
		case c == '"' || c == '\\':
			n++
		}
	}
	return n
}

// shorten truncates text to textBytesMax, at a character boundary.
func shorten(text string) string {
	if len(text) <= textBytesMax {
		return text
	}
	end := textBytesMax
	for end > 0 && text[end]&0xC0 == 0x80 {
		end--
	}
	return text[:end] + " …"
}
