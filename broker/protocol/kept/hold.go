package kept

import (
	"fmt"
	"maps"
	"slices"

	"odradek/broker/metadata"
)

// While an undo exchanges two topics and appends the newer one, the name is held: leaders accept no
// records for it, except those of the append. Otherwise a key's next record would precede its
// appended ones.
//
// A hold belongs to the name, because it must cover first the newer topic and then the restored
// one. It precedes the exchange in the metadata log, so no leader of the restored topic can miss it.
// Until the exchange, it expires unless it is renewed. Afterwards it lasts until the newer records are
// appended or erased, however long the undo is interrupted.

// holds has a key for each held name, whose value is a Hold. The resource's name is no topic ID, so
// releases that don't know holds ignore it.
var holds = metadata.ConfigResource{Type: resourceType, Name: "holds"}

// Hold has the Unix times at which a command has last started a hold, and at which it expires.
type Hold struct{ SinceMs, UntilMs int64 }

// FindHold returns the hold on a name, if there is one.
func FindHold(img *metadata.Image, name string) (h Hold, held bool) {
	value := img.Config(holds)[name]
	_, _ = fmt.Sscan(value, &h.UntilMs, &h.SinceMs) // a malformed hold counts as old
	return h, value != ""
}

// IsHeld reports whether a name is held. It allocates nothing.
func IsHeld(img *metadata.Image, name string) bool { return img.Config(holds)[name] != "" }

// HasHolds reports whether any name is held.
func HasHolds(img *metadata.Image) bool { return len(img.Config(holds)) > 0 }

// HoldRecord returns the record that holds a name.
func HoldRecord(name string, h Hold) metadata.Record {
	return &metadata.ConfigRecord{Resource: holds, Key: name, Value: fmt.Sprint(h.UntilMs, h.SinceMs)}
}

// ReleaseRecord returns the record that ends a hold.
func ReleaseRecord(name string) metadata.Record {
	return &metadata.ConfigRecord{Resource: holds, Key: name, Remove: true}
}

// ObsoleteHolds returns the held names that no longer await an undo, or whose time is up before it has
// changed anything.
func ObsoleteHolds(img *metadata.Image, nowMs int64) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(img.Config(holds))), func(name string) bool {
		h, _ := FindHold(img, name)
		return awaitsAppend(img, name) || nowMs < h.UntilMs && AwaitingUndo(img)[name]
	})
}

// AwaitingUndo returns the names that a topic can get back, or that one has ceded without being appended.
func AwaitingUndo(img *metadata.Image) map[string]bool {
	names := map[string]bool{}
	for t := range All(img) {
		switch live := img.TopicByID(t.ID); {
		case t.DisplacedFrom() != "":
			if !t.IsAppended() {
				names[t.DisplacedFrom()] = true
			}
		case !t.IsRenamed() && (live == nil || live.Name != t.Name()):
			names[t.Name()] = true
		}
	}
	return names
}

// awaitsAppend reports whether the topic that has got a name back lacks the records of a newer one. That
// one is displaced, or it was deleted too, and the undo has yet to restore it.
func awaitsAppend(img *metadata.Image, name string) bool {
	var holder Topic
	if topic := img.Topic(name); topic != nil {
		holder = Find(img, topic.ID)
	}
	for t := range All(img) {
		displaced := t.DisplacedFrom() == name && !t.IsAppended() && !t.WasMirror()
		interim := t.IsKept() && t.Name() == name && holder.DeletedMs() <= t.DeletedMs() && t.DeletedMs() <= holder.RestoredMs()
		if displaced || interim {
			return true
		}
	}
	return false
}

// IsMerged reports whether the topic was restored under a hold. Its producers may then have written to
// a newer topic in the meantime.
func (t Topic) IsMerged() bool { return t.keys["merged"] != "" }

// MergedRecord returns the record that sets IsMerged.
func (t Topic) MergedRecord() metadata.Record { return t.set("merged", true) }
