package replica

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// A deletion fails the writes that are still waiting, although the kept log has them. Their producers
// send them again, to the next topic of that name, so an undo that joins both topics would have them
// twice. The leader can't acknowledge them instead, because a follower that lacks them may lead after the
// restore. Nor can it remove them, because a follower may have them.
//
// So it stores them until the undo has finished, or has become impossible. The high watermark is no
// substitute: records with acks=1 are acknowledged above it. A crash before they are stored is like any
// crash of a leader with waiting writes, after which only an idempotent producer has no duplicates.

// failedWritesFile has the format of a checkpoint. An entry's topic is "#TOPIC-ID/LEADER-EPOCH/FIRST-OFFSET",
// and its offset is the write's last one. The file exists only while it has entries.
const failedWritesFile = "failed-writes"

// failedWrites holds the writes that deletions have failed on this node.
type failedWrites struct {
	manager *Manager
	writes  jobs

	mu      sync.Mutex // acquired last
	byTopic map[metadata.UUID][]changes.FailedWrite
	dirty   bool
}

func (f *failedWrites) path() string { return path.Join(f.manager.cfg.MetadataDir, failedWritesFile) }

// load reads the file. A node starts without one that is damaged, because that costs no record.
func (f *failedWrites) load(m *Manager) {
	f.manager, f.writes.limit, f.writes.spawn = m, 1, m.spawn
	f.byTopic = map[metadata.UUID][]changes.FailedWrite{}
	if m.cfg.MetadataDir == "" {
		return
	}
	entries, err := readCheckpoint(m.cfg.Disk, f.path())
	if err != nil {
		m.cfg.Logger.Warn("list of failed writes unusable", "file", f.path(), "error", err)
	}
	f.byTopic = decodeFailedWrites(entries)
}

// decodeFailedWrites groups the file's entries by topic. It omits malformed ones.
func decodeFailedWrites(entries map[partitionName]int64) map[metadata.UUID][]changes.FailedWrite {
	byTopic := map[metadata.UUID][]changes.FailedWrite{}
	for name, last := range entries {
		w := changes.FailedWrite{Partition: name.index, LastOffset: last}
		topic, rest, _ := strings.Cut(strings.TrimPrefix(name.topic, "#"), "/")
		id, idErr := metadata.ParseID(topic)
		if _, err := fmt.Sscanf(rest, "%d/%d", &w.LeaderEpoch, &w.FirstOffset); err == nil && idErr == nil {
			byTopic[id] = append(byTopic[id], w)
		}
	}
	return byTopic
}

func encodeFailedWrites(byTopic map[metadata.UUID][]changes.FailedWrite) map[partitionName]int64 {
	entries := map[partitionName]int64{}
	for id, writes := range byTopic {
		for _, w := range writes {
			entries[partitionName{fmt.Sprintf("#%s/%d/%d", metadata.FormatID(id), w.LeaderEpoch, w.FirstOffset), w.Partition}] = w.LastOffset
		}
	}
	return entries
}

// add must be called before a retired replica fails its waiting appends. p.mu is held.
func (f *failedWrites) add(p *Partition) {
	waiting := slices.Concat(p.uncommitted.waiting, p.unsynced.waiting, p.unconfirmed.waiting)
	if !p.opener.keeps || p.lead == nil || len(waiting) == 0 {
		return
	}
	f.mu.Lock()
	for _, a := range waiting {
		w := changes.FailedWrite{Partition: p.index, LeaderEpoch: p.lead.epoch, FirstOffset: a.result.FirstOffset, LastOffset: a.result.LastOffset}
		if w.LastOffset >= 0 { // a mirror's write may have no records
			f.byTopic[p.topicID] = append(f.byTopic[p.topicID], w)
		}
	}
	f.dirty = true
	f.mu.Unlock()
	f.writes.add(f.write)
}

// prune removes the writes of the topics that no undo concerns any more. Otherwise they could explain
// a second record after a later deletion.
func (f *failedWrites) prune(img *metadata.Image) {
	f.mu.Lock()
	before := len(f.byTopic)
	if before > 0 {
		awaiting := kept.AwaitingUndo(img)
		maps.DeleteFunc(f.byTopic, func(id metadata.UUID, _ []changes.FailedWrite) bool {
			t, live := kept.Find(img, id), img.TopicByID(id)
			return !awaiting[t.Name()] && !awaiting[t.DisplacedFrom()] && (live == nil || !awaiting[live.Name])
		})
	}
	pruned := len(f.byTopic) < before
	f.dirty = f.dirty || pruned
	f.mu.Unlock()
	if pruned {
		f.writes.add(f.write)
	}
}

// write updates the file if it is outdated. Calls must not overlap.
func (f *failedWrites) write() {
	cfg := &f.manager.cfg
	f.mu.Lock()
	dirty, entries := f.dirty, map[partitionName]int64{}
	if f.dirty = false; dirty {
		entries = encodeFailedWrites(f.byTopic)
	}
	f.mu.Unlock()
	var err error
	switch {
	case !dirty || cfg.MetadataDir == "":
	case len(entries) > 0:
		err = env.WriteFileAtomic(cfg.Disk, f.path(), formatCheckpoint(entries))
	default:
		err = env.RemoveAll(cfg.Disk, f.path())
	}
	if err != nil {
		cfg.Logger.Warn("updating the list of failed writes failed", "file", f.path(), "error", err)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.dirty = true // for the next change, or the node's stop
	}
}

// FailedWrites returns the writes that waited on this node when their topic was deleted.
func (m *Manager) FailedWrites(topicID metadata.UUID) []changes.FailedWrite {
	m.failedWrites.mu.Lock()
	defer m.failedWrites.mu.Unlock()
	return slices.Clone(m.failedWrites.byTopic[topicID])
}
