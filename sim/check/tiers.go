package check

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"uuid"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// tiers holds the content of the object store, and the committed state of each tiered partition.
// Every change of either is checked against the other.
type tiers struct {
	objects map[string]*object // by key, including deleted ones
	// archive has every object that was ever stored, so that a manifest can be read after it was
	// wrongly deleted.
	archive    *store.Memory
	partitions map[string]*tieredPartition // by prefix
	// unexplained holds the advances of log start offsets that retention does not allow. StartMoves
	// later compares them with the DeleteRecords requests.
	unexplained []startMove
	reported    map[string]bool // by kind of violation and partition
}

type object struct {
	content []byte
	deleted bool
	// destroyed is set if a fault has damaged or deleted the object. lost is also set if the fault
	// deleted it.
	destroyed, lost bool
	// unusedSince is when the object was stored, or when its partition stopped referring to it.
	unusedSince clock.Time
}

type tieredPartition struct {
	history.Partition
	location format.Partition
	version  uint64 // metadata version of the latest state
	states   []tierState
	knownTo  []string         // the nodes that have reported any state
	manifest *format.Manifest // empty if the state has none
	log      []byte           // the batches of the manifest's segments
}

// tierState is a committed state, with the time of its first report.
type tierState struct {
	guest.Tier
	at clock.Time
}

func newTiers() tiers {
	return tiers{objects: map[string]*object{}, archive: &store.Memory{}, partitions: map[string]*tieredPartition{}, reported: map[string]bool{}}
}

func (t *tieredPartition) current() guest.Tier { return t.states[len(t.states)-1].Tier }

// needs returns the names of the objects without which the partition cannot be read.
func (t *tieredPartition) needs() []string {
	names := t.manifest.Objects()
	for _, s := range t.manifest.Segments[:t.manifest.SegmentAt(t.current().Start)] {
		names = slices.DeleteFunc(names, func(name string) bool { return name == s.Stem+format.LogSuffix || name == s.Stem+format.IndexSuffix })
	}
	return names
}

// tierOf returns the state of a partition of the latest topic with its name, or nil if it has never
// been tiered.
func (c *Cluster) tierOf(p history.Partition) *tieredPartition {
	id, err := uuid.Parse(c.View.ids[p.Topic])
	if err != nil {
		return nil
	}
	return c.tierByID(id, p.Index)
}

func (c *Cluster) tierByID(topic [16]byte, index int32) *tieredPartition {
	return c.tiers.partitions[format.Partition{ClusterID: c.clusterID, TopicID: topic, Index: index}.Prefix()]
}

// violateTier reports only the first violation of a kind in a partition, because each later commit
// would repeat it.
func (c *Cluster) violateTier(at clock.Time, kind string, p history.Partition, text string, args ...any) {
	if key := kind + " " + p.String(); !c.tiers.reported[key] {
		c.tiers.reported[key] = true
		c.violate(at, kind, p.String()+": "+fmt.Sprintf(text, args...))
	}
}

// ObjectStored is called when the store has created an object.
func (c *Cluster) ObjectStored(at clock.Time, key string, content []byte) error {
	// Any replica may put a segment back, with the same content.
	if o := c.tiers.objects[key]; o != nil && !(strings.HasSuffix(key, format.LogSuffix) && bytes.Equal(o.content, content)) {
		c.violate(at, "object-overwritten", "the object "+key+" was written a second time")
	}
	c.tiers.objects[key] = &object{content: content, unusedSince: at}
	return store.PutBytes(context.Background(), c.tiers.archive, key, content)
}

// ObjectDeleted is called when the store has executed a deletion. A broker reports the state of its
// tiers before it deletes anything, so the latest report is at least as new as the state on which
// the deletion was based.
func (c *Cluster) ObjectDeleted(at clock.Time, key string) {
	o := c.tiers.objects[key]
	if o == nil || o.deleted {
		return
	}
	o.deleted = true
	if t, name := c.ownerOf(key); t != nil && slices.Contains(t.needs(), name) {
		c.violateTier(at, "object-missing", t.Partition, "%s was deleted, although the committed manifest %s needs it for the offsets from %d",
			name, t.manifest.Name, t.current().Start)
	}
}

// ownerOf returns the partition that an object belongs to, or nil, and the object's name.
func (c *Cluster) ownerOf(key string) (*tieredPartition, string) {
	split := strings.LastIndexByte(key, '/') + 1
	return c.tiers.partitions[key[:split]], key[split:]
}

// TierReported checks a broker's report of a partition's tier, unless another broker has reported
// the same or newer metadata before.
func (c *Cluster) TierReported(at clock.Time, line guest.Line) error {
	id, err := uuid.Parse(line.TopicID)
	if err != nil {
		return fmt.Errorf("the tier report of topic %s: %w", line.Topic, err)
	}
	c.clusterID = line.Point
	t := c.tierByID(id, line.Partition)
	if t == nil {
		t = &tieredPartition{
			Partition: history.Partition{Topic: line.Topic, Index: line.Partition}, states: []tierState{{}}, manifest: &format.Manifest{},
			location: format.Partition{ClusterID: c.clusterID, TopicID: id, Index: line.Partition},
		}
		c.tiers.partitions[t.location.Prefix()] = t
	}
	before, now := t.current(), *line.Tier
	if line.Entry <= t.version {
		return nil
	}
	if t.version = line.Entry; now == before {
		return nil
	}
	t.states = append(t.states, tierState{now, at})
	if before.Active && now.Active && (now.Start < before.Start || now.End < before.End && now.Version <= before.Version+1) {
		c.violateTier(at, "tier-went-back", t.Partition, "the tier had the offsets %d to %d, and now has %d to %d", before.Start, before.End, now.Start, now.End)
	}
	previous := t.log
	if now.Manifest != before.Manifest {
		c.replaceManifest(at, t)
	}
	if now.Active && now.Start > before.Start {
		return c.checkStartMove(at, t, previous)
	}
	return nil
}

// replaceManifest loads and checks the manifest of a partition's current state.
func (c *Cluster) replaceManifest(at clock.Time, t *tieredPartition) {
	prefix, state := t.location.Prefix(), t.current()
	for _, name := range t.manifest.Objects() {
		if o := c.tiers.objects[prefix+name]; o != nil {
			o.unusedSince = at
		}
	}
	previous, previousSegments := t.log, t.manifest.Segments
	t.manifest, t.log = &format.Manifest{}, nil
	if state.Manifest == "" {
		return
	}
	m, err := format.Load(context.Background(), c.tiers.archive, t.location, state.Manifest)
	if err != nil {
		c.violateTier(at, "object-missing", t.Partition, "the committed manifest cannot be read: %v", err)
		return
	}
	t.manifest = m
	for _, name := range t.needs() {
		if o := c.tiers.objects[prefix+name]; o == nil || o.deleted {
			c.violateTier(at, "object-missing", t.Partition, "the manifest %s was committed, but %s does not exist", m.Name, name)
			return
		}
	}
	for _, s := range m.Segments {
		if o := c.tiers.objects[prefix+s.Stem+format.LogSuffix]; o != nil {
			t.log = append(t.log, o.content...)
		}
	}
	if detail := c.manifestProblem(t); detail != "" {
		c.violateTier(at, "tier-disorder", t.Partition, "in the manifest %s, %s", m.Name, detail)
	}
	if c.Plan.Compacts(t.Topic) {
		c.checkTombstonesKept(at, t, previous, previousSegments)
		return
	}
	if both := fromCommonStart([]replica{{log: previous}, {log: t.log}}); !bytes.HasPrefix(both[1].log, both[0].log) {
		c.violateTier(at, "tier-differs", t.Partition, "the manifest %s has changed records that were already tiered", m.Name)
	}
	if _, detail := c.copies.compareLog(t.Partition, storeName, t.log); detail != "" && c.Plan.Cluster.HasTopic(t.Topic) {
		c.violateTier(at, "logs-fork", t.Partition, "%s", detail)
	}
}

// checkTombstonesKept checks a manifest that replaces some segments of a compacted partition with a
// new generation. A tombstone must stay for as long as an older segment has the value that it deletes.
func (c *Cluster) checkTombstonesKept(at clock.Time, t *tieredPartition, previous []byte, previousSegments []format.Segment) {
	keptEnd, replaced := int64(0), false
	for _, s := range previousSegments {
		if slices.ContainsFunc(t.manifest.Segments, func(each format.Segment) bool { return each.Stem == s.Stem }) {
			keptEnd = s.Next
		} else if keptEnd > 0 {
			replaced = true
		}
	}
	if !replaced {
		return
	}
	if detail := revivedKey(previous, t.log, t.current().Start, keptEnd); detail != "" {
		c.violateTier(at, "tier-revives-key", t.Partition, "in the manifest %s, %s", t.manifest.Name, detail)
	}
}

// storeName stands for the object store where a violation names a node.
const storeName = "the object store"

// manifestProblem describes how a partition's objects contradict each other or its committed state,
// or returns "".
func (c *Cluster) manifestProblem(t *tieredPartition) string {
	state, m := t.current(), t.manifest
	if m.End != state.End || m.Start > state.Start || int64(len(t.log)) != state.Bytes {
		return fmt.Sprintf("there are %d bytes with the offsets %d to %d, but %d bytes with the offsets %d to %d were committed",
			len(t.log), m.Start, m.End, state.Bytes, state.Start, state.End)
	}
	compacted := c.Plan.Compacts(t.Topic)
	rest, end, epoch := t.log, int64(-1), int32(-1)
	for _, s := range m.Segments {
		if !compacted && s.Size == 0 && s.Next <= state.Start {
			c.View.Ledger.Excuse("tier-disorder", oracle.EmptiedUpload, t.Partition.String())
			continue
		}
		size := int64(0)
		for base, batch := range batches(rest[:min(s.Size, int64(len(rest)))]) {
			end, epoch = lastOffset(base, batch)+1, int32(binary.BigEndian.Uint32(batch[epochAt:]))
			switch size += int64(len(batch)); {
			case !hasValidCRC(batch):
				return fmt.Sprintf("the batch at offset %d is corrupt", base)
			case end <= s.Base || end > s.Next:
				return fmt.Sprintf("the segment for the offsets %d to %d has a batch that ends at %d", s.Base, s.Next, end)
			case base >= m.Start && m.Epochs.At(base) != epoch:
				return fmt.Sprintf("the batch at offset %d has leader epoch %d, but the history of epochs has %d", base, epoch, m.Epochs.At(base))
			}
		}
		if size != s.Size || !compacted && end != s.Next {
			return fmt.Sprintf("the segment %s should have %d bytes up to offset %d, but has %d bytes of batches up to offset %d", s.Stem, s.Size, s.Next, size, end)
		}
		rest = rest[size:]
	}
	if end == state.End && epoch != state.LastEpoch {
		return fmt.Sprintf("the last batch has leader epoch %d, but %d was committed", epoch, state.LastEpoch)
	}
	// An upload lacks the records that were deleted while it waited.
	_, kept := splitAt(t.log, state.Start)
	if base, _, _, ok := splitBatch(kept); ok && !compacted && base > state.Start {
		return fmt.Sprintf("the first batch has offset %d, but the log starts at %d", base, state.Start)
	}
	return cmp.Or(orderProblem(kept, c.allowsGaps(t.Topic)), orderProblem(t.log, true))
}

// TierKnownTo records which node has sent a line that was passed to TierReported.
func (c *Cluster) TierKnownTo(node string, line guest.Line) {
	id, _ := uuid.Parse(line.TopicID)
	if t := c.tierByID(id, line.Partition); t != nil && !slices.Contains(t.knownTo, node) {
		t.knownTo = append(t.knownTo, node)
	}
}

// UnawareOfTier reports whether a partition was created without tiering, and a node has yet to report
// its tier.
func (c *Cluster) UnawareOfTier(node string, topic [16]byte, index int32) bool {
	t := c.tierByID(topic, index)
	return t != nil && !slices.Contains(t.knownTo, node) && slices.ContainsFunc(c.Plan.Cluster.Topics, func(created chaos.Topic) bool {
		return created.Name == t.Topic && created.Config["remote.storage.enable"] != "true"
	})
}

// TieredRange returns the offsets that were readable from a partition's tier during the whole time
// between from and to, according to the brokers' reports. There are none if start >= end.
func (c *Cluster) TieredRange(topic [16]byte, index int32, from, to clock.Time) (start, end int64) {
	t := c.tierByID(topic, index)
	if t == nil {
		return 0, 0
	}
	for _, s := range t.states {
		switch {
		case s.at <= from:
			start, end = s.Start, s.End
		case s.at <= to:
			start, end = max(start, s.Start), min(end, s.End)
		}
	}
	return start, end
}
