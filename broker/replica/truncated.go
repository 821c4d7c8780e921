package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

// A follower truncates the records that its leader doesn't have. After an election from the ISR,
// or of an ELR member that has kept running, those records were never committed. After any other
// election they may have been committed: the election was unclean, or it did not wait long enough
// for this replica. The follower then first sets the records aside, which means that it copies them
// into a directory next to the log whose name ends in "-truncated":
//
//	00000000000000000100.log   the batches, as in a segment
//	truncated.json             their description; see type truncation
//
// The directory is reported to operators until they delete it or log.truncated.retention.ms has
// passed.

const (
	truncationFile     = "truncated.json"
	truncationBytesMax = 4 << 10
	// copyChunk is how many bytes are copied at a time.
	copyChunk = 1 << 20
)

// errSettingAside postpones a truncation until the records have been copied.
var errSettingAside = errors.New("records are being set aside before they are truncated")

// truncation describes the records in a "-truncated" directory. It is stored in truncationFile.
type truncation struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id,omitempty"` // release 0.7.0 and earlier omit it
	Partition int32  `json:"partition"`
	// EndOffset is exclusive. The records before HighWatermark were certainly committed.
	StartOffset   int64 `json:"start_offset"`
	EndOffset     int64 `json:"end_offset"`
	HighWatermark int64 `json:"high_watermark"`
	// Refetched is set for a whole log that was replaced by a copy of the leader's. Redundant is set
	// too unless the leader may lack records that it has not deleted, as after the partition was leaderless.
	Refetched bool `json:"refetched,omitempty"`
	Redundant bool `json:"redundant,omitempty"`
	// Unconfirmed is set for a replaced log that ends in a leader epoch that may have been used twice,
	// or may follow dropped metadata.
	Unconfirmed bool      `json:"unconfirmed,omitempty"`
	Time        time.Time `json:"time"`
}

func (p *identity) truncation(start, end int64) truncation {
	return truncation{Topic: p.topic, TopicID: metadata.FormatID(p.topicID), Partition: p.index, StartOffset: start, EndOffset: end}
}

// topicIn returns the topic of the records, or nil if it has been deleted.
func (t truncation) topicIn(img *metadata.Image) *metadata.Topic {
	if id, err := metadata.ParseID(t.TopicID); err == nil {
		return img.TopicByID(id)
	}
	return img.Topic(t.Topic)
}

// truncations are the "-truncated" directories of a data directory, by path.
type truncations struct {
	mu    sync.Mutex
	byDir map[string]truncation
	// checks holds the state of the directories that wait for the object store: see tier_aside.go.
	checks map[string]asideCheck
	// puttingBack is set while putBackAside runs.
	puttingBack atomic.Bool
}

func (t *truncations) add(dir string, kept truncation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byDir == nil {
		t.byDir = map[string]truncation{}
	}
	t.byDir[dir] = kept
}

func (t *truncations) remove(dir string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byDir, dir)
	delete(t.checks, dir)
}

// each calls visit for every directory, in the order of their names and without the lock.
func (t *truncations) each(visit func(dir string, kept truncation)) {
	t.mu.Lock()
	all := maps.Clone(t.byDir)
	t.mu.Unlock()
	for _, dir := range slices.Sorted(maps.Keys(all)) {
		visit(dir, all[dir])
	}
}

// noteLeaderless records which of this node's partitions lost their leader while the node was down.
// It is called while the metadata is still incomplete. m.mu is held.
func (m *Manager) noteLeaderless(img *metadata.Image, delta *metadata.Delta) {
	for _, changed := range delta.Topics {
		for _, index := range changed.Partitions {
			if p := img.TopicByID(changed.ID).Partition(index); m.hosts(p) && p.Leader == metadata.NoLeader {
				m.leaderlessEpochs[partitionKey{changed.ID, index}] = p.LeaderEpoch
			}
		}
	}
}

// noteElection updates leaderlessEpoch before reg replaces the registration. p.mu is held.
//
// A broker epoch is at least the metadata version of the registration. So an ELR member whose epoch
// is not after emptyELRVersion has kept running since it was in the ISR, and has all committed records.
func (p *Partition) noteElection(reg *metadata.Partition) {
	old, img := p.registration, p.manager.image.Load()
	fromELR := old != nil && old.Leader == metadata.NoLeader && reg.PartitionEpoch == old.PartitionEpoch+1 && slices.Contains(old.ELR, reg.Leader)
	switch leader := img.Brokers[reg.Leader]; {
	case reg.Leader == metadata.NoLeader && reg.LeaderEpoch != p.leaderlessEpoch:
		p.priorLeaderlessEpoch, p.leaderlessEpoch = p.leaderlessEpoch, reg.LeaderEpoch
	case fromELR && leader != nil && leader.Epoch <= int64(p.emptyELRVersion):
		p.leaderlessEpoch = p.priorLeaderlessEpoch
	}
	if len(reg.ELR) == 0 {
		p.emptyELRVersion = img.Version
	}
}

// truncationBackup sets a replica's records aside before they are truncated.
type truncationBackup struct {
	*replicaState
	copying bool       // a copy is in progress
	copied  truncation // the completed copy that no truncation has used yet
}

// setAsideBefore must be called before the log is truncated to the offset to. It is like setAside
// for the records that may be committed. b.mu is held.
func (b *truncationBackup) setAsideBefore(to int64) error {
	if !b.isNeededBefore(to) {
		return nil
	}
	return b.setAside(to, b.log.EndOffset())
}

// isNeededBefore reports whether a truncation to an offset may remove committed records. b.mu is held.
func (b *truncationBackup) isNeededBefore(to int64) bool {
	to = max(to, b.log.StartOffset())
	return to < b.highWatermark || b.mayBeOnlyCopy(to)
}

// mayBeOnlyCopy reports whether the record at offset may have been committed although the leader never
// had it. b.mu is held.
func (b *truncationBackup) mayBeOnlyCopy(offset int64) bool {
	return b.mayFollowDroppedMetadata() || b.log.EpochAt(offset) < max(b.leaderlessEpoch, b.reusedEpochs())
}

// mayFollowDroppedMetadata reports whether the log may have records that were committed under metadata
// which the node has dropped. p.mu is held.
func (p *replicaState) mayFollowDroppedMetadata() bool {
	dropped := p.manager.cfg.MetadataDropped
	return !p.wasInSync && dropped != nil && dropped()
}

// setAside returns nil if the records in [from, end) may be discarded. If they must first be copied
// to a "-truncated" directory, it returns errSettingAside, and the caller retries later. The copy
// runs in the background, because there may be many records. b.mu is held.
func (b *truncationBackup) setAside(from, end int64) error {
	kept := b.truncation(max(from, b.log.StartOffset()), end)
	kept.HighWatermark = b.highWatermark
	switch {
	case kept.StartOffset >= end || b.manager.cfg.TruncatedRetention == 0:
		return nil
	case b.copied == kept:
		b.copied = truncation{}
		return nil
	case b.copying:
		return errSettingAside
	}
	log, dataDir := b.log, b.dataDir
	b.copying = b.manager.spawn(func() {
		err := dataDir.copyTruncated(log, kept)
		b.update(func() {
			b.copying = false
			b.recordOutcome(problem.SetAsideFailed, err)
			// Postpone the truncation only if the disk is full. After any other error, proceed without
			// the copy: records that can't be read now will never be readable.
			if !env.Passes(err) {
				b.copied = kept
			}
		})
	})
	return errSettingAside
}

// copyTruncated copies records of a log into a new "-truncated" directory, durably.
func (d *logDir) copyTruncated(log *commitlog.Log, kept truncation) error {
	if err := d.checkSpace(); err != nil {
		return err
	}
	disk := d.manager.cfg.Disk
	dir := d.path + "/" + commitlog.DirName(commitlog.DirTruncated, kept.Topic, kept.Partition)
	err := disk.MkdirAll(dir)
	if err == nil {
		err = d.copyRecords(log, fmt.Sprintf("%s/%020d.log", dir, kept.StartOffset), kept.StartOffset, kept.EndOffset)
	}
	if err == nil {
		err = d.root.sync()
	}
	if err == nil {
		err = d.keepTruncated(dir, kept)
	}
	if err != nil {
		_ = env.RemoveAll(disk, dir) // any remains are found at the next start, and expire
	}
	return err
}

func (d *logDir) copyRecords(log *commitlog.Log, name string, from, end int64) error {
	f, err := env.OpenRecords(d.manager.cfg.Disk, name, os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer f.Close()
	var buf []byte
	for position := int64(0); from < end; position += int64(len(buf)) {
		if err := d.manager.ctx.Err(); err != nil {
			return err
		}
		slice, err := log.Read(from, commitlog.ReadLimits{MaxBytes: copyChunk, EndOffset: end, AtLeastOne: true})
		if err != nil {
			return err
		}
		buf = slices.Grow(buf[:0], slice.Len())[:slice.Len()]
		err = slice.ReadInto(buf)
		slice.Release()
		if err == nil {
			_, err = f.WriteAt(buf, position)
		}
		if err != nil {
			return err
		}
		if len(buf) == 0 {
			break
		}
		from = slice.NextOffset()
	}
	return f.Sync()
}

// keepTruncated registers a "-truncated" directory and starts its retention period.
func (d *logDir) keepTruncated(dir string, kept truncation) error {
	cfg := &d.manager.cfg
	kept.Time = time.Now().UTC()
	d.truncations.add(dir, kept)
	message := "set aside records that the leader lacks and that may have been committed"
	if kept.Refetched {
		message = "set aside a log that is incomplete, damaged or outdated: fetching it again from the leader"
	}
	cfg.Logger.Warn(message, "partition", fmt.Sprintf("%s-%d", kept.Topic, kept.Partition), "fromOffset", kept.StartOffset,
		"toOffset", kept.EndOffset-1, "dir", dir, "keptFor", cfg.TruncatedRetention)
	content, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	return env.WriteFileAtomic(cfg.Disk, dir+"/"+truncationFile, content)
}

// findTruncated finds the "-truncated" directories among the entries of a data directory. One
// without a description was interrupted by a crash; its retention starts now.
func (d *logDir) findTruncated(names []string) {
	for _, name := range names {
		kind, topic, index := commitlog.ParseDirName(name)
		if kind != commitlog.DirTruncated {
			continue
		}
		dir := d.path + "/" + name
		var kept truncation
		content, err := env.ReadFile(d.manager.cfg.Disk, dir+"/"+truncationFile, truncationBytesMax)
		if err != nil || json.Unmarshal(content, &kept) != nil {
			kept = truncation{Topic: topic, Partition: index, Time: time.Now().UTC()}
		}
		d.truncations.add(dir, kept)
	}
}

// expireTruncated deletes the "-truncated" directories whose retention has passed, and the redundant
// ones if space is needed. A replaced log may have the last copy of some records, so it does not expire
// until its replica is in sync, and yields its space before that only to a leader without damage.
func (d *logDir) expireTruncated(now time.Time, needsSpace bool) {
	cfg := &d.manager.cfg
	d.truncations.each(func(dir string, kept truncation) {
		topicID, reg, refetching := d.manager.replicaOf(kept)
		if kept.Refetched && reg != nil && reg.Leader == metadata.NoLeader {
			return
		}
		reason := "log.truncated.retention.ms has passed"
		if needsSpace && kept.Redundant && reg != nil && len(without(reg.ISR, []int32{cfg.NodeID})) > 0 {
			reason = "the disk space is needed, and another replica has them"
		} else if refetching || !aging.TruncatedExpiry.ReachedIf(now.Sub(kept.Time) >= cfg.TruncatedRetention) {
			return
		}
		remove := func() {
			if err := env.RemoveAll(cfg.Disk, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
				cfg.Logger.Warn("deleting records that were set aside failed", "dir", dir, "error", err)
				return
			}
			cfg.Logger.Info("deleted records that were set aside: "+reason, "dir", dir)
			d.truncations.remove(dir)
		}
		if !refetching {
			d.whenTierIsIntact(dir, kept, remove)
			return
		}
		leader := &peer{partition: &identity{manager: d.manager, topicID: topicID, index: kept.Partition}, id: reg.Leader}
		d.whenLeaderIsIntact(dir, leader, func() { d.whenTierIsIntact(dir, kept, remove) })
	})
}

// replicaOf returns the partition of records that are set aside, or nil if it no longer exists.
// refetching is set for a replaced log whose replica is not in sync.
func (m *Manager) replicaOf(kept truncation) (topicID metadata.UUID, reg *metadata.Partition, refetching bool) {
	if topic := kept.topicIn(m.image.Load()); topic != nil {
		topicID, reg = topic.ID, topic.Partition(kept.Partition)
	}
	return topicID, reg, kept.Refetched && m.hosts(reg) && !slices.Contains(reg.ISR, m.cfg.NodeID)
}

// truncatedProblems reports the "-truncated" directories that an operator has not deleted.
func (d *logDir) truncatedProblems() (found []problem.Problem) {
	cfg := &d.manager.cfg
	d.truncations.each(func(dir string, kept truncation) {
		if _, err := cfg.Disk.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			d.truncations.remove(dir)
			return
		}
		p := problem.Problem{
			Kind: problem.RecordsSetAside, Topic: kept.Topic, Partition: kept.Partition, StartOffset: kept.StartOffset, EndOffset: kept.EndOffset,
			Detail: fmt.Sprintf("in %s until %s", dir, kept.Time.Add(cfg.TruncatedRetention).Format(time.RFC3339)),
		}
		if kept.Refetched && !kept.Unconfirmed {
			p.Kind = problem.LogSetAside
		} else if kept.HighWatermark > kept.StartOffset {
			p.Detail = fmt.Sprintf("committed up to %d; %s", kept.HighWatermark-1, p.Detail)
		}
		if _, _, refetching := d.manager.replicaOf(kept); refetching {
			p.Detail = fmt.Sprintf("keep %s: the replica is not in sync, so it may have the last intact copy of some records", dir)
		} else if _, _, tiered := d.manager.tierOf(kept); tiered {
			p.Detail += ", and until the object store is confirmed to have them: they may be the last copy"
		}
		found = append(found, p)
	})
	return found
}
