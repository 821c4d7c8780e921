package kept

import (
	"maps"
	"slices"
	"strconv"

	"odradek/broker/metadata"
)

// While an undo exchanges two topics and appends the newer one, the name is held: leaders reject
// all records for it with a retriable error, except those of the append. Otherwise a key's next
// record would precede its appended ones.
//
// A hold belongs to the name, because it must cover first the newer topic and then the restored
// one. It precedes the exchange in the metadata log, so no leader of the restored topic can miss it.

// holds has a key for each held name. The value is the Unix time at which the controller removes it.
// The resource's name is no topic ID, so releases that don't know holds ignore it.
var holds = metadata.ConfigResource{Type: resourceType, Name: "holds"}

// IsHeld reports whether a name is held. It allocates nothing.
func IsHeld(img *metadata.Image, name string) bool { return img.Config(holds)[name] != "" }

// HoldRecord returns the record that holds a name until a time.
func HoldRecord(name string, untilMs int64) metadata.Record {
	return &metadata.ConfigRecord{Resource: holds, Key: name, Value: strconv.FormatInt(untilMs, 10)}
}

// ReleaseRecord returns the record that ends a hold.
func ReleaseRecord(name string) metadata.Record {
	return &metadata.ConfigRecord{Resource: holds, Key: name, Remove: true}
}

// ObsoleteHolds returns the held names whose time is up, or that no longer await an undo.
func ObsoleteHolds(img *metadata.Image, nowMs int64) []string {
	held := img.Config(holds)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(held)), func(name string) bool {
		untilMs, _ := strconv.ParseInt(held[name], 10, 64)
		return nowMs < untilMs && AwaitsUndo(img, name)
	})
}

// AwaitsUndo reports whether a topic can get this name back, or has ceded it and is not appended yet.
func AwaitsUndo(img *metadata.Image, name string) bool {
	for t := range All(img) {
		live := img.TopicByID(t.ID)
		if t.DisplacedFrom() == name && !t.IsAppended() ||
			t.DisplacedFrom() == "" && !t.IsRenamed() && t.Name() == name && (live == nil || live.Name != name) {
			return true
		}
	}
	return false
}
