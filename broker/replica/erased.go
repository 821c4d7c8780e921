package replica

import (
	"maps"

	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// A node that erases a kept log for its disk space stores that, so that the replica counts as lost after
// a restore, also by a later process. The directory is renamed to end in "-erased", which needs no free
// space, and retains only the file with its topic ID. This mark is removed once the replica has a new
// log, or the topic can't be restored any more.

// eraseForSpace turns a kept log, which the caller has taken, into a mark.
func (m *Manager) eraseForSpace(key partitionKey, log asideLog) error {
	dir, err := commitlog.SetAside(m.cfg.Disk, log.dir, commitlog.DirErased)
	if dir != "" {
		m.addErased(key, dir)
	}
	if dir == "" || err != nil {
		return err
	}
	return emptyErased(m.cfg.Disk, dir)
}

// emptyErased deletes the records in a mark.
func emptyErased(disk env.Disk, dir string) error {
	names, err := disk.List(dir)
	for _, name := range names {
		if name != metadataFile && err == nil {
			err = env.RemoveAll(disk, dir+"/"+name)
		}
	}
	return err
}

func (m *Manager) addErased(key partitionKey, dir string) {
	m.kept.setHosted(key)
	m.kept.mu.Lock()
	defer m.kept.mu.Unlock()
	m.kept.erased[dir] = key
	m.watchKept()
}

// removeErased removes the marks of the selected partitions.
func (m *Manager) removeErased(selects func(partitionKey) bool) {
	m.kept.mu.Lock()
	marks := maps.Clone(m.kept.erased)
	m.kept.mu.Unlock()
	for dir, key := range marks {
		if !selects(key) {
			continue
		}
		if err := commitlog.RemoveDir(m.cfg.Disk, dir); err != nil {
			m.cfg.Logger.Warn("removing an erased log's directory failed", "dir", dir, "error", err)
		}
		m.kept.mu.Lock()
		delete(m.kept.erased, dir)
		m.kept.mu.Unlock()
	}
}
