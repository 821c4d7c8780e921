package replica

import (
	"maps"
	"slices"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// A deletion fails the writes that are still waiting, although the kept log has them. Their producers
// send them again, to the next topic of that name, so an undo that joins both topics would have them
// twice. The leader can't acknowledge them instead, because a follower that lacks them may lead after the
// restore. Nor can it remove them, because a follower may have them.
//
// So it remembers them for the undo. The high watermark is no substitute: records with acks=1 are
// acknowledged above it. If a restart loses this memory, only duplicates remain.

// rememberFailedWrites must be called before a retired replica fails its waiting appends. p.mu is held.
func (p *Partition) rememberFailedWrites() {
	waiting := slices.Concat(p.uncommitted.waiting, p.unsynced.waiting, p.unconfirmed.waiting)
	if !p.opener.keeps || p.lead == nil || len(waiting) == 0 {
		return
	}
	k, img := &p.manager.kept, p.manager.image.Load()
	awaiting := kept.AwaitingUndo(img)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failedWrites == nil {
		k.failedWrites = map[metadata.UUID][]changes.FailedWrite{}
	}
	maps.DeleteFunc(k.failedWrites, func(id metadata.UUID, _ []changes.FailedWrite) bool { return !awaiting[kept.Find(img, id).Name()] })
	for _, a := range waiting {
		write := changes.FailedWrite{Partition: p.index, LeaderEpoch: p.lead.epoch, FirstOffset: a.result.FirstOffset, LastOffset: a.result.LastOffset}
		k.failedWrites[p.topicID] = append(k.failedWrites[p.topicID], write)
	}
}

// FailedWrites returns the writes that waited on this node when their topic was deleted.
func (m *Manager) FailedWrites(topicID metadata.UUID) []changes.FailedWrite {
	m.kept.mu.Lock()
	defer m.kept.mu.Unlock()
	return slices.Clone(m.kept.failedWrites[topicID])
}
