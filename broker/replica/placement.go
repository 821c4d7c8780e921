package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
)

// foundLog is a directory entry with a partition's name that was found in a data directory at
// startup.
type foundLog struct {
	dataDir *logDir
	// owner is the ID of the log's topic, and used is set if the log has records. They are read
	// only if several data directories have the name.
	owner metadata.UUID
	used  bool
	bytes int64
}

// asideLog is a stray log or a future log. Unlike a current log, its directory is not named
// "topic-index".
type asideLog struct {
	dataDir *logDir
	dir     string
	bytes   int64
}

// ErrTwoCopies means that two data directories have a log of the same partition, and it is unknown
// which one is newer.
var ErrTwoCopies = errors.New("two copies of a partition")

// dropNonLogs removes from m.found the entries that have a partition's name but are not logs. An
// example is the empty directory that a new log leaves after a power loss. Such an entry must not
// hide the real log, which may be a stray or future log, or be in another or a failed data
// directory. If there can be no other log, the check is skipped to speed up startup.
func (m *Manager) dropNonLogs() {
	elsewhere := len(m.futures)+len(m.strays) > 0 || slices.ContainsFunc(m.dirs, func(d *logDir) bool { return d.failed() != nil })
	for name, logs := range m.found {
		if elsewhere || len(logs) > 1 {
			m.found[name] = slices.DeleteFunc(logs, func(log foundLog) bool { return !m.mayBeLog(log.dataDir.path + "/" + name) })
		}
	}
}

// mayBeLog returns false only if dir certainly has no topic ID and no records.
func (m *Manager) mayBeLog(dir string) bool {
	if _, err := m.cfg.Disk.Stat(dir + "/" + metadataFile); err == nil {
		return true
	}
	found, err := commitlog.LookInto(m.cfg.Disk, dir)
	return err != nil || found.Used
}

// findAside identifies the partitions of the stray, future, kept and erased logs in a data directory.
// Logs without a readable topic ID are left unchanged.
func (m *Manager) findAside(d *logDir, names []string) {
	for _, name := range names {
		kind, _, index := commitlog.ParseDirName(name)
		if kind != commitlog.DirStray && kind != commitlog.DirFuture && kind != commitlog.DirKept && kind != commitlog.DirErased {
			continue
		}
		dir := d.path + "/" + name
		owner, _, err := readOwner(m.cfg.Disk, dir, metadata.UUID{})
		found, lookErr := commitlog.LookInto(m.cfg.Disk, dir)
		if kind == commitlog.DirStray && found.Used {
			m.strayLogs.Store(dir, nil)
		}
		key, log := partitionKey{owner, index}, asideLog{dataDir: d, dir: dir, bytes: found.Bytes}
		switch {
		case err != nil && lookErr == nil && kind == commitlog.DirFuture && !found.Used && !found.Foreign:
			m.removeFuture(dir) // the process died before it copied anything
		case errors.Join(err, lookErr) != nil:
			m.cfg.Logger.Warn("topic of a log is unknown: leaving the log unchanged", "dir", dir, "error", errors.Join(err, lookErr))
		case kind == commitlog.DirKept:
			m.addKept(key, log)
		case kind == commitlog.DirErased:
			m.addErased(key, dir)
			if err := emptyErased(m.cfg.Disk, dir); err != nil { // a crash may have interrupted that
				m.cfg.Logger.Warn("erasing a deleted topic's log failed", "dir", dir, "error", err)
			}
		case kind == commitlog.DirStray:
			m.strays[key] = append(m.strays[key], log)
		default:
			m.futures[key] = append(m.futures[key], log)
		}
	}
}

// findCopies examines the partitions that exist in several data directories:
//   - Logs with different topic IDs are not copies. The topic was deleted and recreated while one
//     directory was missing.
//   - Of two logs with the same topic ID, the one in a directory that was missing is outdated, and
//     is set aside. If the other is still a substitute (outdated.go), that one is.
//   - If it is unknown which of the two is newer, neither is opened, because a wrong guess would
//     lose records. The replica is fetched again like any unreadable log. If the partition has no
//     other replica, the node stops with ErrTwoCopies, as Kafka does.
func (m *Manager) findCopies() error {
	for name, logs := range m.found {
		if len(logs) < 2 {
			continue
		}
		byOwner := map[metadata.UUID]*foundLog{}
		for i := range logs {
			log := &logs[i]
			dir := log.dataDir.path + "/" + name
			found, err := commitlog.LookInto(m.cfg.Disk, dir)
			if err != nil {
				return err
			}
			if log.owner, _, err = readOwner(m.cfg.Disk, dir, metadata.UUID{}); err != nil || !found.Used {
				continue
			}
			log.used, log.bytes = true, found.Bytes
			other := byOwner[log.owner]
			if other == nil {
				byOwner[log.owner] = log
				continue
			}
			newer, older := other, log
			if other.dataDir.returned {
				newer, older = log, other
			}
			if newer.dataDir.returned == older.dataDir.returned {
				continue // see takeFound
			}
			reason := "its data directory was missing for a while, and " + newer.dataDir.path + " has a newer log of the partition"
			_, _, index := commitlog.ParseDirName(name)
			originals, err := m.readMark(m.outdatedMark(log.owner, index) + substituteSuffix)
			if err != nil {
				return err
			}
			if originals.lists(older.dataDir) {
				newer, older = older, newer
				reason = "it had not caught up when " + newer.dataDir.path + " returned with the original log of the partition"
			}
			if err := m.setAside(older.dataDir.path+"/"+name, commitlog.Contents{Log: true, Used: true, Bytes: older.bytes}, reason); err != nil {
				return err
			}
			older.used, older.dataDir, byOwner[log.owner] = false, nil, newer
		}
		m.found[name] = slices.DeleteFunc(logs, func(log foundLog) bool { return log.dataDir == nil })
	}
	return nil
}

// takeFound returns the data directory that has an entry with the partition's name, or nil. If
// there are several, it prefers the one with this topic's log. m.mu is held.
func (m *Manager) takeFound(l *location) *logDir {
	name, topicID := l.String(), l.topicID
	logs := m.found[name]
	if len(logs) == 0 {
		return nil
	}
	rank := func(log foundLog) int {
		switch {
		case log.owner == topicID && log.used:
			return 0
		case log.owner == topicID:
			return 1
		}
		return 2
	}
	delete(m.found, name)
	best := slices.MinFunc(logs, func(a, b foundLog) int { return cmp.Compare(rank(a), rank(b)) })
	for _, log := range logs {
		if rank(log) == 0 && log.dataDir != best.dataDir {
			l.duplicates, m.duplicated[name] = append(l.duplicates, log.dataDir.path+"/"+name), true
		}
	}
	return best.dataDir
}

// duplicateErr returns ErrTwoCopies if other data directories have the log too.
func (l *location) duplicateErr() error {
	if len(l.duplicates) == 0 {
		return nil
	}
	var copies []string
	for _, dir := range append([]string{l.dir}, l.duplicates...) {
		found, _ := commitlog.LookInto(l.manager.cfg.Disk, dir)
		copies = append(copies, fmt.Sprintf("%s (%d bytes)", dir, found.Bytes))
	}
	return fmt.Errorf("%w: %s are logs of the same partition. Move the one that you don't need out of the data directories, and start the node again",
		ErrTwoCopies, strings.Join(copies, " and "))
}

// setAsideDuplicates renames the log's other copies, once the replica may discard records.
func (l *location) setAsideDuplicates() error {
	for ; len(l.duplicates) > 0; l.duplicates = l.duplicates[1:] {
		found, _ := commitlog.LookInto(l.manager.cfg.Disk, l.duplicates[0])
		if err := l.manager.setAside(l.duplicates[0], found, "the partition had two logs on this node, and is fetched again"); err != nil {
			return err
		}
	}
	return nil
}

// chooseDataDir returns the data directory for a partition's log. In order of preference, that is:
//  1. the directory that has the log, under its own name or as a future or stray log;
//  2. the directory that was requested with MoveReplica;
//  3. a failed directory, if the partition was assigned to this node at startup or has just been
//     restored, and its log was not found;
//  4. the directory with the fewest partitions, and a cordoned one only if there is no other.
//
// m.mu is held.
func (m *Manager) chooseDataDir(l *location) *logDir {
	name, key := l.String(), l.key()
	if d := m.takeFound(l); d != nil && !m.strayOutranks(l, d) {
		return d
	}
	var best, failed *logDir
	for _, d := range m.dirs {
		switch {
		case d.failed() != nil:
			failed = d
		case best == nil || d.isBetterThan(best):
			best = d
		}
	}
	if best == nil {
		return failed
	}
	// A future log replaces a current log that is missing; see swap.go. While a failed or missing
	// directory might hold the current log, future logs are left unchanged.
	futures := m.futures[key]
	if failed != nil || len(m.cfg.Missing) > 0 {
		delete(m.futures, key)
	} else if len(futures) > 0 {
		at := largest(futures)
		log := futures[at]
		l.promoteDir, l.promoteIncomplete, m.futures[key] = log.dir, !m.discarded[key], slices.Delete(futures, at, at+1)
		return log.dataDir
	}
	if strays := m.strays[key]; len(strays) == 1 && strays[0].dataDir.failed() == nil {
		l.strayDir = strays[0].dir
		return strays[0].dataDir
	}
	if d := m.preferred[name]; d != nil && d.failed() == nil {
		delete(m.preferred, name)
		return d
	}
	if failed != nil && (!m.startupDone || l.restored && m.image.Load().TopicByID(l.topicID).Partition(l.index).Leader == metadata.NoLeader) {
		return failed
	}
	return best
}

// strayOutranks reports whether the partition's stray log should be used instead of the directory
// in d that has the partition's name, because that directory belongs to another topic. This happens
// if the metadata is restored to a state from before the topic was deleted and recreated. m.mu is
// held.
func (m *Manager) strayOutranks(l *location, d *logDir) bool {
	if len(m.strays[l.key()]) != 1 {
		return false
	}
	owner, content, err := readOwner(m.cfg.Disk, d.path+"/"+l.String(), l.topicID)
	return err == nil && owner != l.topicID && !resembles(content, l.topicID)
}

func largest(logs []asideLog) int {
	most := 0
	for i := range logs {
		if logs[i].bytes > logs[most].bytes {
			most = i
		}
	}
	return most
}

// removeFuture deletes the future log of a cancelled move, in such a way that a power loss leaves
// nothing that looks like a future log.
func (m *Manager) removeFuture(dir string) {
	if err := commitlog.RemoveDir(m.cfg.Disk, dir); err != nil {
		m.cfg.Logger.Warn("deleting a future log failed", "dir", dir, "error", err)
	}
}
