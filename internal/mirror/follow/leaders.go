package follow

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

// A Topic is a topic to copy. Its mirror must exist.
type Topic struct {
	Name   string
	Mirror string // the mirror's name at the target
	// ID and MirrorID are the expected topic IDs. A zero ID matches any topic.
	ID, MirrorID [16]byte
	// HoldDeletions makes the mirror's log start offset follow the source's only as far as
	// [Copier.AllowDeletions] permits. Package transact deletes nothing, and ignores it.
	HoldDeletions bool
	// Partitions and Compacted describe the source's topic. Only package transact uses them.
	Partitions int32
	Compacted  bool
}

// leaders holds the partition leaders of topics, by topic name.
type leaders map[string]topicLeaders

type topicLeaders struct {
	id    [16]byte // zero if the cluster has no topic IDs
	nodes []int32  // by partition; -1 if there is no leader
}

func (l leaders) of(topic string, index int32) int32 {
	if t := l[topic]; int(index) < len(t.nodes) {
		return t.nodes[index]
	}
	return -1
}

// isComplete reports whether the topic is known and all its partitions have a leader.
func (t topicLeaders) isComplete() bool { return len(t.nodes) > 0 && !slices.Contains(t.nodes, -1) }

// needsLeaders reports whether leaders of the given age must be refreshed.
func (m *machine) needsLeaders(age time.Duration) bool {
	return m.stale || age >= leadersInterval || m.leaderless && age >= leaderlessInterval
}

// Compare orders partitions by topic and index, for slices.SortFunc.
func Compare(a, b Partition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}

// follow updates the topics to copy and their leaders. It starts copying each partition that both
// clusters have, and drops the partitions of all other topics.
func (m *machine) follow(topics []Topic, source, target leaders) {
	before := map[Partition]*part{}
	for _, p := range m.parts {
		before[p.Partition] = p
	}
	m.parts = nil
	for _, topic := range topics {
		led := source[topic.Name]
		for index := range int32(min(len(led.nodes), len(target[topic.Mirror].nodes))) {
			name := Partition{topic.Name, index}
			p := before[name]
			if p == nil || p.mirror != topic.Mirror || p.id != cmp.Or(topic.ID, p.id) || p.mirrorID != target[topic.Mirror].id {
				p = &part{Partition: name, mirror: topic.Mirror, id: cmp.Or(topic.ID, led.id), end: -1, next: -1, high: -1, bytes: m.partBytes, copied: Copied{Newest: -1}}
			}
			if !topic.HoldDeletions {
				p.startMax = math.MaxInt64
			}
			p.source, p.target = source.of(topic.Name, index), target.of(topic.Mirror, index)
			if p.mirrorID = target[topic.Mirror].id; p.mirrorID != cmp.Or(topic.MirrorID, p.mirrorID) {
				p.target = -1 // This is another topic of the same name.
			}
			if p.id != led.id {
				p.stop(ErrRecreated)
			}
			m.parts = append(m.parts, p)
		}
	}
	slices.SortFunc(m.parts, func(a, b *part) int { return Compare(a.Partition, b.Partition) })
	m.stale = false
	m.leaderless = slices.ContainsFunc(topics, func(t Topic) bool {
		return !source[t.Name].isComplete() || !target[t.Mirror].isComplete()
	})
}
