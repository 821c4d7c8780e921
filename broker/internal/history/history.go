// Package history stores the latest administrative changes in the metadata, which replicates them to
// every node. Package changes explains where they come from.
//
// A change is a config resource whose name is its zero-padded ID, and whose key "change" holds its
// JSON form. The resource with the empty name has these keys:
//
//	last      the ID of the latest change
//	bytes/T   the size of the changes with resource type T
//	dropped   the time of the latest change that was removed
//	node/N    the ID of the last request in which node N has sent changes, to recognize a retry
package history

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

// The history has parts with their own resource types and limits. Some applications delete records
// or set offsets every few seconds, which must not displace the other changes.
const (
	typeGeneral int8 = 73
	typeOffsets int8 = 74
	typeRecords int8 = 75
	typeSkips   int8 = 76
	changeKey        = "change"
)

var header = metadata.ConfigResource{Type: typeGeneral}

func typeOf(c changes.Change) int8 {
	switch c.Action {
	case changes.DeleteRecords:
		return typeRecords
	case changes.ResetOffsets:
		return typeOffsets
	case changes.SkipRecords:
		return typeSkips
	}
	return typeGeneral
}

// AppendRecords returns the records that add a change, and remove the oldest ones to make space.
func AppendRecords(img *metadata.Image, c changes.Change) (records []metadata.Record) {
	part := typeOf(c)
	bytesKey := fmt.Sprint("bytes/", part)
	last, _ := strconv.ParseInt(img.Config(header)["last"], 10, 64)
	size, _ := strconv.Atoi(img.Config(header)[bytesKey])
	c.ID = last + 1
	merged, isBurst := extendBurst(img, c)
	if isBurst {
		c = merged
		size -= len(img.Config(resourceOf(part, c.ID))[changeKey])
	}
	text := string(changes.Encode(c.Bounded()))
	size += len(text)
	newestDropped := ""
	for resource, keys := range img.ConfigsOfType(part) {
		if !aging.HistoryBytesMax.ExceededBy(size) {
			break
		}
		if resource != header && resource != resourceOf(part, c.ID) {
			newestDropped = keys[changeKey]
			size -= len(newestDropped)
			records = append(records, &metadata.ConfigRecord{Resource: resource, Key: changeKey, Remove: true})
		}
	}
	if dropped, err := changes.Decode(newestDropped); err == nil && part != typeSkips && dropped.TimeMs > droppedMs(img) {
		records = append(records, &metadata.ConfigRecord{Resource: header, Key: "dropped", Value: fmt.Sprint(dropped.TimeMs)})
	}
	return append(records,
		&metadata.ConfigRecord{Resource: resourceOf(part, c.ID), Key: changeKey, Value: text},
		&metadata.ConfigRecord{Resource: header, Key: "last", Value: fmt.Sprint(max(last, c.ID))},
		&metadata.ConfigRecord{Resource: header, Key: bytesKey, Value: fmt.Sprint(size)})
}

func droppedMs(img *metadata.Image) int64 {
	ms, _ := strconv.ParseInt(img.Config(header)["dropped"], 10, 64)
	return ms
}

func resourceOf(part int8, id int64) metadata.ConfigResource {
	return metadata.ConfigResource{Type: part, Name: fmt.Sprintf("%012d", id)}
}

const (
	// burstPauseMs is the pause that ends a burst of resets, such as a script's for one topic after another.
	burstPauseMs = 10_000
	// burstDistanceMax is how many earlier changes are searched for the start of a burst.
	burstDistanceMax = 16
)

// extendBurst adds a reset to the group's previous one, if the same client has just made that for
// other partitions.
func extendBurst(img *metadata.Image, c changes.Change) (merged changes.Change, ok bool) {
	for id := c.ID - 1; c.Action == changes.ResetOffsets && id >= c.ID-burstDistanceMax; id-- {
		text := cmp.Or(img.Config(resourceOf(typeOffsets, id))[changeKey], img.Config(resourceOf(typeGeneral, id))[changeKey])
		earlier, err := changes.Decode(text)
		if err != nil || earlier.Kind != c.Kind || earlier.Name != c.Name {
			continue
		}
		merged = c
		merged.ID, merged.Items = id, slices.Concat(earlier.Items, c.Items)
		keys := map[string]bool{}
		for _, item := range merged.Items {
			keys[item.Key] = true
		}
		return merged, earlier.Action == c.Action && earlier.Actor == c.Actor && c.TimeMs-earlier.TimeMs <= burstPauseMs &&
			len(keys) == len(merged.Items) && earlier.Omitted+merged.Bounded().Omitted == 0
	}
	return merged, false
}

// ReceiptRecord returns the record that marks a report as added, or nil if it already is.
func ReceiptRecord(img *metadata.Image, r *Report) metadata.Record {
	key := fmt.Sprint("node/", r.Node)
	if img.Config(header)[key] == r.ID {
		return nil
	}
	return &metadata.ConfigRecord{Resource: header, Key: key, Value: r.ID}
}

// Skips returns the changes.SkipRecords entries that a delta adds.
func Skips(img *metadata.Image, delta *metadata.Delta) (skips []changes.Change) {
	for _, resource := range delta.Configs {
		if resource.Type != typeSkips {
			continue
		}
		if c, err := changes.Decode(img.Config(resource)[changeKey]); err == nil {
			skips = append(skips, c)
		}
	}
	return skips
}

// Select runs a query. visible removes from a change what the reader may not see, and reports
// whether anything remains.
func Select(img *metadata.Image, q changes.Query, visible func(*changes.Change) bool) changes.History {
	type entry struct{ name, text string }
	var all []entry
	for _, part := range []int8{typeGeneral, typeOffsets, typeRecords} {
		for resource, keys := range img.ConfigsOfType(part) {
			all = append(all, entry{resource.Name, keys[changeKey]})
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Compare(b.name, a.name) })
	h := changes.History{Changes: []changes.Change{}, DroppedMs: droppedMs(img)}
	for _, e := range all {
		c, err := changes.Decode(e.text)
		if err != nil || !q.Matches(c) || !visible(&c) {
			continue
		}
		if h.More = q.Limit > 0 && len(h.Changes) == q.Limit; h.More {
			break
		}
		h.Changes = append(h.Changes, c)
	}
	return h
}
