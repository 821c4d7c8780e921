package replica

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// While the metadata keeps a deleted topic (see package kept), its logs are closed, and renamed to
// end in "-kept". A restored replica renames its log back. A node may erase a kept log at any time
// without telling the controller (erased.go): after a restore it reports the loss, as for any missing log.

const (
	// keptCheckInterval is how often the free space is checked while there are kept logs.
	keptCheckInterval = time.Second
	// Kept logs are erased while less than both 1/keptFreeDivisor of a disk and keptFreeBytes are
	// free, so that they are gone before an append fails.
	keptFreeDivisor = 20
	keptFreeBytes   = 2 << 30
)

// keptLogs tracks a node's kept logs.
type keptLogs struct {
	mu   sync.Mutex // acquired last
	logs map[partitionKey]asideLog
	// erased holds the partitions of the erased logs, by directory.
	erased map[string]partitionKey
	// closing holds the last removed replica of each partition, until its log is in logs.
	closing  map[partitionKey]*location
	watching bool
	// hosted holds the partitions of deleted topics for which this process has had a replica, a log,
	// or the mark of an erased one.
	hosted map[partitionKey]bool
	// atStart holds the number of partitions of each existing or kept topic in the first image. It does not change.
	atStart map[metadata.UUID]int32
}

// take removes a log from the set. Only its taker may rename or erase it.
func (k *keptLogs) take(key partitionKey) (log asideLog, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	log, ok = k.logs[key]
	delete(k.logs, key)
	return log, ok
}

func (k *keptLogs) snapshot() map[partitionKey]asideLog {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.logs)
}

// locate returns the data directory of a partition's kept log, or nil, and the replica that is still
// closing it, or nil.
func (k *keptLogs) locate(key partitionKey) (*logDir, *location) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if l := k.closing[key]; l != nil {
		return l.dataDir, l
	}
	return k.logs[key].dataDir, nil
}

func (k *keptLogs) setHosted(key partitionKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.hosted == nil {
		k.hosted = map[partitionKey]bool{}
	}
	k.hosted[key] = true
}

// forgetHosted removes a partition whose topic can't be restored any more.
func (k *keptLogs) forgetHosted(img *metadata.Image, key partitionKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if img.TopicByID(key.topicID) == nil {
		delete(k.hosted, key)
	}
}

func (k *keptLogs) hasHosted(key partitionKey) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.hosted[key]
}

func (k *keptLogs) setClosing(l *location, closing bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if closing {
		k.closing[l.key()] = l
	} else if k.closing[l.key()] == l {
		delete(k.closing, l.key())
	}
}

// Keeps reports whether the node has a log of a deleted topic's partition.
func (m *Manager) Keeps(topicID metadata.UUID, index int32) bool {
	d, _ := m.kept.locate(partitionKey{topicID, index})
	return d != nil && d.failed() == nil
}

// KeptBytes returns the size of a kept log, or 0 if there is none or it can't be read.
func (m *Manager) KeptBytes(topicID metadata.UUID, index int32) int64 {
	m.kept.mu.Lock()
	log, ok := m.kept.logs[partitionKey{topicID, index}]
	m.kept.mu.Unlock()
	if !ok {
		return 0
	}
	found, _ := commitlog.LookInto(m.cfg.Disk, log.dir)
	return found.Bytes
}

// addKept adds a log to the set. If the partition has another one, from a directory that was missing
// for a while, it is unknown which is newer, and both become strays.
func (m *Manager) addKept(key partitionKey, log asideLog) {
	m.kept.setHosted(key)
	if other, ok := m.kept.take(key); ok {
		m.strayKept(other)
		m.strayKept(log)
		return
	}
	m.kept.mu.Lock()
	defer m.kept.mu.Unlock()
	m.kept.logs[key] = log
	m.watchKept()
}

// watchKept starts the periodic checks, unless they run. m.kept.mu is held.
func (m *Manager) watchKept() {
	if !m.kept.watching {
		m.kept.watching = true
		m.scheduleKeptCheck()
	}
}

func (m *Manager) strayKept(log asideLog) {
	if err := m.freeName(log.dir, "this node has another log of its partition"); err != nil {
		m.cfg.Logger.Warn("renaming a deleted topic's log failed", "dir", log.dir, "error", err)
	}
}

// keepLog closes and renames the log of a deleted topic. If the log was never opened, the directory
// may be another topic's.
func (o *opener) keepLog() error {
	m := o.manager
	defer m.kept.setClosing(&o.location, false)
	if o.log == nil {
		if owner, _, err := readOwner(m.cfg.Disk, o.dir, o.topicID); err != nil || owner != o.topicID {
			return o.removeUnopened()
		}
		return m.keepUnopened(o.key(), o.dataDir, o.dir)
	}
	return o.dataDir.jobs.runBlocking(func() error {
		empty := o.log.EndOffset() == 0
		err := o.closeWithinReserve()
		if err == nil && empty { // Close has not synced its topic ID, without which it counts as lost.
			err = syncFiles(m.cfg.Disk, o.dir)
		}
		if err != nil { // it is recovered when it is opened, as after a crash
			m.cfg.Logger.Warn("closing a deleted topic's log failed", "partition", o.String(), "error", err)
			m.unsynced.Store(true)
			return m.keepDir(o.key(), o.dataDir, o.dir)
		}
		o.mu.Lock()
		mark := o.highWatermark
		o.mu.Unlock()
		o.dataDir.checkpoint.put(idName(o.key()), mark)
		return m.keepDir(o.key(), o.dataDir, o.dir)
	})
}

// keepUnopened keeps a log of an earlier process. It first syncs what that process may have left in
// the page cache, because a clean stop of this one vouches for all logs.
func (m *Manager) keepUnopened(key partitionKey, d *logDir, dir string) error {
	if !m.cfg.StoppedCleanly {
		if err := syncFiles(m.cfg.Disk, dir); err != nil {
			m.unsynced.Store(true)
		}
	}
	return m.keepDir(key, d, dir)
}

func syncFiles(disk env.Disk, dir string) error {
	names, err := disk.List(dir)
	for _, name := range names {
		f, openErr := disk.Open(dir+"/"+name, 0)
		if err = errors.Join(err, openErr); openErr == nil {
			err = errors.Join(err, f.Sync(), f.Close())
		}
	}
	return errors.Join(err, disk.SyncDir(dir))
}

func (m *Manager) keepDir(key partitionKey, d *logDir, dir string) error {
	aside, err := commitlog.SetAside(m.cfg.Disk, dir, commitlog.DirKept)
	if aside != "" {
		m.addKept(key, asideLog{dataDir: d, dir: aside})
	}
	return err
}

// keepFound runs before any log is opened. It keeps the logs whose topics were deleted, or restored
// under another name, while the node was down.
func (m *Manager) keepFound(img *metadata.Image) {
	m.kept.atStart = kept.PartitionCounts(img)
	if len(slices.Collect(kept.All(img)))+len(m.kept.snapshot()) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(m.found)) {
		_, topic, index := commitlog.ParseDirName(name)
		var current metadata.UUID
		if t := img.Topic(topic); t != nil {
			current = t.ID
		}
		remaining := slices.DeleteFunc(slices.Clone(m.found[name]), func(log foundLog) bool {
			dir := log.dataDir.path + "/" + name
			owner, _, err := readOwner(m.cfg.Disk, dir, current)
			switch key := (partitionKey{owner, index}); {
			case err != nil:
			case owner == current:
				if other, ok := m.kept.take(key); ok {
					m.strayKept(other)
				}
			case kept.Find(img, owner).Exists():
				if err = m.keepUnopened(key, log.dataDir, dir); err == nil {
					return true
				}
				m.cfg.Logger.Warn("renaming a deleted topic's log failed", "dir", dir, "error", err)
				delete(m.unassigned, key) // so that it becomes a stray
			}
			return false
		})
		m.mu.Lock()
		m.found[name] = remaining
		m.mu.Unlock()
	}
}

// keepUncreated creates empty kept logs for the partitions that were deleted before this node could
// create them. Otherwise a later process would take them for erased. It must precede recordCreated.
func (m *Manager) keepUncreated(img *metadata.Image, delta *metadata.Delta) {
	working := slices.IndexFunc(m.dirs, func(d *logDir) bool { return d.failed() == nil })
	for _, id := range kept.Changed(delta) {
		topic := kept.Find(img, id)
		for index := range topic.Partitions() {
			l := &location{identity: identity{m, topic.Name(), id, index}, deleted: make(chan struct{})}
			if d, _ := m.kept.locate(l.key()); d != nil || working < 0 || !topic.IsKept() || l.hadLog() || !slices.Contains(topic.Partition(index).Replicas, m.cfg.NodeID) {
				continue
			}
			l.dataDir = m.dirs[working]
			m.kept.setClosing(l, true)
			l.dataDir.jobs.add(l.createKept)
			m.creations.add(func() {
				select {
				case <-l.deleted:
				case <-m.ctx.Done():
				}
			})
		}
	}
}

func (l *location) createKept() {
	m, dir := l.manager, l.dataDir.path+"/"+commitlog.DirName(commitlog.DirKept, l.topic, l.index)
	defer close(l.deleted)
	defer m.kept.setClosing(l, false)
	if err := errors.Join(createLogDir(m.cfg.Disk, dir, l.topicID), l.dataDir.root.sync()); err != nil {
		m.cfg.Logger.Warn("creating a deleted topic's log failed", "dir", dir, "error", errors.Join(err, commitlog.RemoveDir(m.cfg.Disk, dir)))
		return
	}
	m.addKept(l.key(), asideLog{dataDir: l.dataDir, dir: dir})
}

// hadLog reports whether a missing log of a restored partition is lost: this node has erased it, or an
// operator has deleted it. Otherwise the node learned of the partition only with its deletion, stopped
// before it could create the log, or lost power before the empty log was synced.
func (l *location) hadLog() bool {
	cfg := &l.manager.cfg
	if hosted := l.manager.kept.hasHosted(l.key()); hosted || l.index >= l.manager.kept.atStart[l.topicID] {
		return hosted
	}
	if cfg.KnownPartitions == nil || !l.manager.hasAllDirs() {
		return true
	}
	intact := cfg.Intact && !slices.ContainsFunc(cfg.Dirs, func(d LogDir) bool { return d.Torn })
	return l.index < cfg.KnownPartitions[l.topicID] && intact
}

// reclaimKept gives the partition's kept log, if there is one, the partition's name, which is free.
// The checkpoints under that name may be those of another topic.
func (l *location) reclaimKept() (reclaimed bool, err error) {
	m, checkpoint := l.manager, l.dataDir.checkpoint
	log, ok := m.kept.take(l.key())
	if !ok {
		return false, nil
	}
	l.reclaimed = true
	if err = l.dataDir.discardCheckpoints(&l.identity); err == nil {
		err = m.cfg.Disk.Rename(log.dir, l.dir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // an operator has deleted it
	} else if err != nil {
		m.addKept(l.key(), log)
		return false, err
	}
	checkpoint.put(l.name(), checkpoint.take(idName(l.key())))
	m.cfg.Logger.Info("restored a deleted topic's log", "was", log.dir, "dir", l.dir)
	return true, l.dataDir.root.sync()
}

// scheduleKeptCheck runs eraseKept periodically for as long as there are kept or erased logs.
func (m *Manager) scheduleKeptCheck() {
	time.AfterFunc(keptCheckInterval, func() {
		m.spawn(func() {
			m.eraseKept()
			m.kept.mu.Lock()
			defer m.kept.mu.Unlock()
			if m.kept.watching = len(m.kept.logs)+len(m.kept.erased) > 0; m.kept.watching {
				m.scheduleKeptCheck()
			}
		})
	})
}

// eraseKept erases the kept logs that the metadata no longer needs. Where space is short, it also
// erases those of the topics that were deleted first.
func (m *Manager) eraseKept() {
	logs := m.kept.snapshot() // before the image, which then is not older than any of them
	m.mu.RLock()
	img, started := m.image.Load(), m.startupDone
	m.mu.RUnlock()
	if !started {
		return
	}
	obsolete := func(key partitionKey) bool {
		return !kept.Find(img, key.topicID).IsKept() && m.ctx.Err() == nil && !m.hosts(img.TopicByID(key.topicID).Partition(key.index))
	}
	m.removeErased(obsolete)
	remove := func(_ partitionKey, log asideLog) error { return commitlog.RemoveDir(m.cfg.Disk, log.dir) }
	erase := func(key partitionKey, how func(partitionKey, asideLog) error, reason string) {
		if log, ok := m.kept.take(key); ok {
			log.dataDir.checkpoint.take(idName(key))
			if err := how(key, log); err != nil {
				m.cfg.Logger.Warn("erasing a deleted topic's log failed", "dir", log.dir, "error", err)
				return
			}
			m.cfg.Logger.Info("erased a deleted topic's log: "+reason, "dir", log.dir)
		}
	}
	byDir := map[*logDir][]partitionKey{}
	for key, log := range logs {
		if kept.Find(img, key.topicID).IsKept() {
			byDir[log.dataDir] = append(byDir[log.dataDir], key)
		} else if obsolete(key) {
			erase(key, remove, "it is no longer kept")
			m.kept.forgetHosted(img, key)
		}
	}
	for d, keys := range byDir {
		// A quota can make a disk full although it reports free space. Then all logs are erased.
		short := d.isShortOfSpace()
		if !short && !d.reserve.Full() {
			continue
		}
		slices.SortFunc(keys, func(a, b partitionKey) int {
			return cmp.Or(cmp.Compare(kept.Find(img, a.topicID).DeletedMs(), kept.Find(img, b.topicID).DeletedMs()), cmp.Compare(logs[a].dir, logs[b].dir))
		})
		for i := 0; i < len(keys) && (!short || d.isShortOfSpace()); i++ {
			erase(keys[i], m.eraseForSpace, "the disk space is needed")
		}
	}
}

func (d *logDir) isShortOfSpace() bool {
	total, usable := d.space()
	return usable >= 0 && usable < min(total/keptFreeDivisor, keptFreeBytes)
}
