package group

import (
	"iter"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
)

// changeNamesMax and aging.TopicChangesMax limit a changeLog. A group that needs entries that the
// log has dropped must look up its topics in the metadata again.
const changeNamesMax = 100_000

// changeLog lists the topics that were recently created, deleted or resized. A metadata change only
// appends to the log and does not update any group. Each group remembers the last log version that
// it has processed, and reads the newer entries at its next heartbeat. A group without members
// therefore costs nothing.
//
// An entry is only a topic name, which the group looks up in the current metadata image. The order
// of entries therefore does not matter, and it is harmless to process a change twice.
type changeLog struct {
	// version counts the changes. Invariant: version > len(batches), so version 0 is always
	// before the start of the log.
	version uint64
	// batches holds the topic names of the latest changes, one batch per change, oldest first. All
	// shards share the slices.
	batches [][]string
	names   int // total number of names in batches
}

func (l *changeLog) add(names []string) {
	l.version++
	l.batches, l.names = append(l.batches, names), l.names+len(names)
	for aging.TopicChangesMax.ExceededBy(len(l.batches)) || l.names > changeNamesMax {
		l.names -= len(l.batches[0])
		l.batches[0], l.batches = nil, l.batches[1:]
	}
}

// reset records a change that may affect any topic.
func (l *changeLog) reset() { *l = changeLog{version: l.version + 1} }

// since returns the names that changed after a version. complete is false if the log does not
// reach back that far.
func (l *changeLog) since(version uint64) (names iter.Seq[string], complete bool) {
	behind := l.version - version
	if behind > uint64(len(l.batches)) {
		return nil, false
	}
	return func(yield func(string) bool) {
		for _, batch := range l.batches[len(l.batches)-int(behind):] {
			for _, name := range batch {
				if !yield(name) {
					return
				}
			}
		}
	}, true
}

// affects reports whether one of a group's topics may have changed after version. It gives up and
// returns true once it has read more names than the group has topics, because it is then cheaper
// for the caller to look up the group's topics.
func (l *changeLog) affects(version uint64, topics counts[string]) bool {
	if version == l.version {
		return false
	}
	names, complete := l.since(version)
	if !complete {
		return true
	}
	read := 0
	for name := range names {
		if read++; topics[name] > 0 || read > len(topics) {
			return true
		}
	}
	return false
}

// TopicsChanged notes that any topic may have been created, deleted or resized. At its next
// heartbeat, each group looks up its topics and matches its regular expressions against all names.
// TopicsUpdated is cheaper if the names are known.
func (m *Machine) TopicsChanged() coord.Effects {
	m.changes.reset()
	return coord.Effects{}
}

// TopicsUpdated notes that the named topics were created, deleted or resized. Config.Image must
// already return an image with these changes. The machine keeps names, which must not be modified.
func (m *Machine) TopicsUpdated(names []string) coord.Effects {
	m.changes.add(names)
	m.noteChanges(names, false)
	return coord.Effects{}
}

// ACLsChanged notes that the set of topics that a client may describe could have changed. At its
// next heartbeat, each group repeats the authorization of the topics that its regular expressions
// match.
func (m *Machine) ACLsChanged() coord.Effects {
	m.aclVersion++
	m.noteChanges(nil, true)
	return coord.Effects{}
}
