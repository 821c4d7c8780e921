package commitlog

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"odradek/broker/base/invariant"
)

// If the expensive assertions are on, the results of lookups are compared with the catalogs.
// Lookups don't verify the bytes that they read, and the log may change during a lookup. So a wrong
// result is a violation only if repeating the lookup gives the same wrong result.

// lookupRepeats is how many times a wrong result must be reproduced to count as a violation.
const lookupRepeats = 3

// repeats calls lookup lookupRepeats times, and reports whether describe finds the same problem in
// each result.
func repeats[T any](problem string, lookup func() (T, error), describe func(T) string) bool {
	for range lookupRepeats {
		if again, err := lookup(); err != nil || describe(again) != problem {
			return false
		}
	}
	return true
}

// checkRead checks the result of v.read.
func (au *audit) checkRead(v *view, from int64, limits ReadLimits, slice Slice) error {
	if !invariant.Expensive() {
		return nil
	}
	if len(v.batches) == 0 || len(v.damage) > 0 {
		au.unsureHints.Store(true)
		return nil
	}
	if len(v.unverified) > 0 {
		limits.EndOffset = min(limits.EndOffset, v.nextOffset)
	}
	describe := func(got Slice) string { return v.describeWrongRead(from, limits, got) }
	problem := describe(slice)
	if problem == "" || v.startExact && au.unsureHints.Load() {
		return nil
	}
	repeated := repeats(problem, func() (Slice, error) { return v.read(from, limits) }, describe)
	if !repeated || !fileMatches(v.file, v.batches) {
		au.unsureHints.Store(true)
		return nil
	}
	return au.violated("commitlog/read-result", "%s", problem)
}

// describeWrongRead describes what is wrong with got, the result of a read. It returns "" if got
// has exactly the batches that the limits allow.
func (v *view) describeWrongRead(from int64, limits ReadLimits, got Slice) string {
	rest := v.batches[sort.Search(len(v.batches), func(i int) bool { return v.batches[i].next > from }):]
	if len(rest) == 0 {
		return fmt.Sprintf("a read from %d uses segment %d, which ends before it", from, v.base)
	}
	start := rest[0].position
	n := sort.Search(len(rest), func(i int) bool {
		return rest[i].next > limits.EndOffset || rest[i].end-start > int64(limits.MaxBytes) && (i > 0 || !limits.AtLeastOne)
	})
	if n == 0 && got.length == 0 {
		return ""
	}
	if n > 0 && got.position == start && int64(got.length) == rest[n-1].end-start {
		// The next offset may be on either side of a gap.
		if got.next == rest[n-1].next || n < len(rest) && got.next == rest[n].base {
			return ""
		}
	}
	return fmt.Sprintf("a read from %d with %+v returns %d bytes at position %d of segment %d, up to offset %d; want %d batches at position %d",
		from, limits, got.length, got.position, v.base, got.next, n, start)
}

// checkAbortedLookup checks the result of findAborted against a scan of the transaction indexes.
func (au *audit) checkAbortedLookup(from, end int64, found []AbortedTxn) error {
	if !invariant.Expensive() {
		return nil
	}
	describe := func(got []AbortedTxn) string { return au.describeWrongAborted(from, end, got) }
	problem := describe(found)
	if problem == "" || !repeats(problem, func() ([]AbortedTxn, error) { return au.findAborted(from, end) }, describe) {
		return nil
	}
	return au.violated("commitlog/aborted-lookup", "%s", problem)
}

func (au *audit) describeWrongAborted(from, end int64, got []AbortedTxn) string {
	au.mu.RLock()
	defer au.mu.RUnlock()
	var want []AbortedTxn
	for i := len(au.segments) - 1; i >= 0 && au.segments[i].nextOffset > from; i-- {
		entries, known := au.segments[i].knownAborted()
		if !known {
			return ""
		}
		for _, a := range entries {
			if a.LastOffset >= from && a.FirstOffset < end {
				want = append(want, a)
			}
		}
	}
	slices.SortFunc(want, func(a, b AbortedTxn) int {
		return cmp.Or(cmp.Compare(a.FirstOffset, b.FirstOffset), cmp.Compare(a.LastOffset, b.LastOffset))
	})
	if slices.Equal(got, want) {
		return ""
	}
	return fmt.Sprintf("aborted transactions from %d to %d are %v, want %v", from, end, got, want)
}

// checkTimeLookup checks the result of findTime.
func (au *audit) checkTimeLookup(ts, end int64, found timestampMatch) error {
	return confirmTimeLookup(au, found, func() (timestampMatch, error) { return au.findTime(ts, end) },
		func(got timestampMatch) string { return au.describeWrongTime(ts, end, got) })
}

// checkGreatestTimestamp checks the result of greatestTimestamp.
func (au *audit) checkGreatestTimestamp(end, greatest int64) error {
	return confirmTimeLookup(au, greatest, func() (int64, error) { return au.greatestTimestamp(end) },
		func(got int64) string { return au.describeWrongGreatest(end, got) })
}

func confirmTimeLookup[T any](au *audit, got T, lookup func() (T, error), describe func(T) string) error {
	if !invariant.Expensive() {
		return nil
	}
	problem := describe(got)
	if problem == "" || au.unsureHints.Load() || !repeats(problem, lookup, describe) || !au.filesMatchCatalogs() {
		return nil
	}
	return au.violated("commitlog/time-lookup", "%s", problem)
}

// timestampsReliable reports whether the segments' greatest timestamps are known to be right. The
// caller holds mu.
func (au *audit) timestampsReliable() bool {
	return !au.distrusted && au.loadedEnd <= 0 &&
		!slices.ContainsFunc(au.segments, func(s *segment) bool { return s.catalog == nil || s.maxTimestampUnknown })
}

// describeWrongTime describes what is wrong with got, the result of a search for timestamp ts
// before offset end. It returns "" if got is a valid match and no earlier batch contains one.
func (au *audit) describeWrongTime(ts, end int64, got timestampMatch) string {
	au.mu.RLock()
	defer au.mu.RUnlock()
	if ts < 0 || !au.timestampsReliable() {
		return ""
	}
	for b := range au.eachCataloged {
		if b.base <= got.offset && got.offset < b.next {
			if got.offset >= au.startOffset && got.offset < end && got.timestamp >= ts && got.epoch == b.leaderEpoch {
				return ""
			}
			break
		}
		// A trusted producer's header may disagree with its records.
		if b.base >= au.startOffset && b.next <= end && min(b.latestMs, b.recordsLatestMs) >= ts {
			return fmt.Sprintf("the first record at time %d before offset %d is %+v, but the batch at %d has time %d", ts, end, got, b.base, b.latestMs)
		}
	}
	if got == notFound {
		return ""
	}
	return fmt.Sprintf("the first record at time %d from offset %d to %d is %+v, which does not match", ts, au.startOffset, end, got)
}

// describeWrongGreatest describes what is wrong with got as the greatest timestamp before offset
// end. It returns "" if no batch inside that range has a greater timestamp, and some batch that
// overlaps the range could account for got.
func (au *audit) describeWrongGreatest(end, got int64) string {
	au.mu.RLock()
	defer au.mu.RUnlock()
	if !au.timestampsReliable() {
		return ""
	}
	least, most := int64(-1), int64(-1)
	for b := range au.eachCataloged {
		switch {
		case b.records == 0 || b.next <= au.startOffset || b.base >= end:
		case b.base < au.startOffset:
			most = max(most, got) // partly deleted, so its header gives no bound
		case b.next <= end:
			least, most = max(least, b.latestMs), max(most, b.latestMs)
		}
	}
	if least <= got && got <= most {
		return ""
	}
	return fmt.Sprintf("the greatest timestamp from offset %d to %d is %d, want %d to %d", au.startOffset, end, got, least, most)
}
