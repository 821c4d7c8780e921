package replica

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"odradek/broker/env"
)

// uncomparedFile, in ManagerConfig.MetadataDir, has a line with the LogOwner of each replica whose
// history is unknown. If it is empty, that applies to all. It exists only while there are any.
const uncomparedFile = "uncompared-logs"

// uncomparedLogs remembers across restarts which logs are older than the node's metadata, until
// their replicas are in sync: see replication.unknownHistory.
type uncomparedLogs struct {
	manager *Manager
	// all and listed, which is sorted, are the content of the file at startup.
	all    bool
	listed []string
	// stored is set while the file exists. scheduled is set while a write is, and until startup has
	// added all partitions.
	stored, scheduled atomic.Bool
	writes            jobs
}

func (u *uncomparedLogs) path() string { return path.Join(u.manager.cfg.MetadataDir, uncomparedFile) }

func (u *uncomparedLogs) metadataReplaced() bool {
	return u.manager.cfg.MetadataReplaced != nil && u.manager.cfg.MetadataReplaced()
}

// load reads the file. If the node lacks the metadata of its logs, it writes the file instead, before
// the node fetches other metadata.
func (u *uncomparedLogs) load(m *Manager) error {
	u.manager, u.writes.limit, u.writes.spawn = m, 1, m.spawn
	u.scheduled.Store(true)
	if m.cfg.MetadataDir == "" {
		return nil
	}
	if u.metadataReplaced() {
		u.stored.Store(true)
		return env.WriteFileAtomic(m.cfg.Disk, u.path(), nil)
	}
	content, err := env.ReadFile(m.cfg.Disk, u.path(), checkpointBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	u.listed = slices.Sorted(strings.FieldsSeq(string(content)))
	u.all = len(u.listed) == 0
	u.stored.Store(true)
	return err
}

// includes reports whether the history of a log that existed at startup is unknown.
func (u *uncomparedLogs) includes(id *identity) bool {
	if u.all || u.metadataReplaced() {
		return true
	}
	_, listed := slices.BinarySearch(u.listed, LogOwner(id.topicID, id.index))
	return listed
}

// finishStartup is called when the manager has all partitions.
func (u *uncomparedLogs) finishStartup() {
	u.listed = nil
	u.scheduled.Store(false)
	u.markDirty()
}

// markDirty schedules a write of the file, if it exists.
func (u *uncomparedLogs) markDirty() {
	if u.stored.Load() && u.scheduled.CompareAndSwap(false, true) {
		u.writes.add(u.write)
	}
}

// write updates the file. After an error, the replicas that are still listed only compare their logs
// once more.
func (u *uncomparedLogs) write() {
	m := u.manager
	if u.scheduled.Store(false); !u.stored.Load() {
		return
	}
	var content []byte
	for _, p := range m.sortedPartitions() {
		p.mu.Lock()
		if p.unknownHistory {
			content = append(content, LogOwner(p.topicID, p.index)+"\n"...)
		}
		p.mu.Unlock()
	}
	var err error
	if len(content) > 0 {
		err = env.WriteFileAtomic(m.cfg.Disk, u.path(), content)
	} else if err = m.cfg.Disk.Remove(u.path()); err == nil {
		u.stored.Store(false)
		err = m.cfg.Disk.SyncDir(m.cfg.MetadataDir)
	}
	if err != nil {
		m.cfg.Logger.Warn("updating the list of uncompared logs failed", "file", u.path(), "error", err)
	}
}

// trustHistory records that the log has no records from metadata that the quorum lacks. p.mu is held.
func (p *replicaState) trustHistory() {
	if p.unknownHistory {
		p.unknownHistory = false
		p.manager.uncompared.markDirty()
	}
}
