package tier

import (
	"errors"
	"math"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/tier/format"
)

// source is the local content of one segment to upload, which covers the offsets in [base, next).
type source struct {
	base, next int64
	slice      commitlog.Slice
	aborted    []format.AbortedTxn
}

// openSources pins the log's batches from offset from up to end, with one source per local segment.
// Compaction can then no longer change them. The sources cover the range without gaps, and there is
// at least one. The caller releases them, also after an error.
func openSources(log *commitlog.Log, from, end int64) (sources []source, err error) {
	first := max(from, log.StartOffset())
	aborted, err := log.AbortedTransactions(first, end)
	if err != nil {
		return nil, err
	}
	err = eachSlice(log, first, end, func(slice commitlog.Slice) {
		sources = append(sources, source{base: from, next: slice.NextOffset(), slice: slice})
		from = slice.NextOffset()
	})
	if err != nil {
		return sources, err
	}
	if len(sources) == 0 {
		sources = append(sources, source{base: from})
	}
	sources[len(sources)-1].next = end

	// Compaction removes aborted transactions from the index together with their records.
	if again, err := log.AbortedTransactions(first, end); err != nil || !slices.Equal(aborted, again) {
		return sources, errors.Join(errLogChanged, err)
	}
	for i := range sources {
		s := &sources[i]
		for _, a := range aborted {
			if a.LastOffset >= s.base && a.FirstOffset < s.next {
				s.aborted = append(s.aborted, format.AbortedTxn{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset, LastOffset: a.LastOffset})
			}
		}
	}
	return sources, nil
}

func releaseSources(sources []source) {
	for _, s := range sources {
		s.slice.Release()
	}
}

// eachSlice passes the log's batches from offset from up to end to visit, which releases them. Each
// slice is from another segment, and none is empty. The batches are not verified.
func eachSlice(log *commitlog.Log, from, end int64, visit func(commitlog.Slice)) error {
	for from < end {
		slice, err := log.Read(from, commitlog.ReadLimits{MaxBytes: math.MaxInt32, EndOffset: end, AtLeastOne: true, SkipCheck: true})
		if err != nil {
			return err
		}
		if slice.Len() > 0 {
			from = slice.NextOffset()
			visit(slice)
			continue
		}
		slice.Release()
		// The rest of this segment is a gap, but later segments may have batches.
		segments := log.Segments()
		i := slices.IndexFunc(segments, func(s commitlog.SegmentInfo) bool { return s.Next > from })
		if i < 0 {
			return errLogChanged
		}
		from = segments[i].Next
	}
	return nil
}

// localBytes returns the size of the log's batches from offset from up to end.
func localBytes(log *commitlog.Log, from, end int64) (bytes int64, err error) {
	err = eachSlice(log, from, end, func(slice commitlog.Slice) {
		bytes += int64(slice.Len())
		slice.Release()
	})
	return bytes, err
}
