package format

import (
	"slices"
	"sort"
)

// Epoch is the first offset of a leader epoch.
type Epoch struct {
	Epoch int32 `json:"epoch"`
	Start int64 `json:"start"`
}

// Epochs is a history of leader epochs, in increasing order. It is never modified in place.
type Epochs []Epoch

// With returns the history followed by those entries that have later epochs.
func (h Epochs) With(entries ...Epoch) Epochs {
	for _, e := range entries {
		if len(h) == 0 || e.Epoch > h[len(h)-1].Epoch {
			h = append(slices.Clip(h), e)
		}
	}
	return h
}

// Merge is like With, but also inserts missing epochs and lowers the start of known ones. A history
// that was derived from a compacted log lacks the batches that other replicas may still have. Entries
// that contradict the order of the history are ignored.
func (h Epochs) Merge(entries ...Epoch) Epochs {
	for _, e := range entries {
		i := sort.Search(len(h), func(i int) bool { return h[i].Epoch >= e.Epoch })
		switch {
		case i == len(h):
			h = h.With(e)
		case e.Start >= h[i].Start || i > 0 && e.Start <= h[i-1].Start:
		case e.Epoch == h[i].Epoch:
			h = slices.Concat(h[:i], Epochs{e}, h[i+1:])
		default:
			h = slices.Concat(h[:i], Epochs{e}, h[i:])
		}
	}
	return h
}

// From returns the history without the epochs that end at or before offset.
func (h Epochs) From(offset int64) Epochs { return h[max(h.indexAt(offset), 0):] }

// At returns the epoch of the record at offset, or -1 if it is before the history.
func (h Epochs) At(offset int64) int32 {
	if i := h.indexAt(offset); i >= 0 {
		return h[i].Epoch
	}
	return -1
}

func (h Epochs) indexAt(offset int64) int {
	return sort.Search(len(h), func(i int) bool { return h[i].Start > offset }) - 1
}

// EndOffset returns the largest known epoch that is not above the requested one, and the offset at
// which the next epoch starts. That offset is -1 if the history has no later epoch. An epoch that
// is older than the history is returned with the history's first offset.
func (h Epochs) EndOffset(epoch int32) (found int32, end int64) {
	later := sort.Search(len(h), func(i int) bool { return h[i].Epoch > epoch })
	found, end = epoch, -1
	if later > 0 {
		found = h[later-1].Epoch
	}
	if later < len(h) {
		end = h[later].Start
	}
	return found, end
}
