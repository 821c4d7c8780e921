package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

// foundLog is an entry with a partition's name that was in a data directory at the start.
type foundLog struct {
	home *logDir
	// owner is the topic that it is of, and used that it has records. They are read only where several directories have the name.
	owner metadata.UUID
	used  bool
	bytes int64
	// twice says that another directory has the same log, and that nothing tells which is newer.
	twice error
}

// asideLog is a log that is not in its place: a stray, or a future log.
type asideLog struct {
	home  *logDir
	dir   string
	bytes int64
}

// ErrTwoCopies says that two data directories have a log of the same partition, and nothing tells which is the newer one.
var ErrTwoCopies = errors.New("two copies of a partition")

// dropNonLogs forgets the entries that only have a partition's name, such as the empty directory that a loss of power leaves of a new log. They must
// not hide a log that is aside, in a failed directory, or in another one. Where there can't be any, the start is spared the look.
func (m *Manager) dropNonLogs() {
	elsewhere := len(m.futures)+len(m.strays) > 0 || slices.ContainsFunc(m.dirs, func(d *logDir) bool { return d.failed() != nil })
	for name, logs := range m.found {
		if elsewhere || len(logs) > 1 {
			m.found[name] = slices.DeleteFunc(logs, func(log foundLog) bool { return !m.mayBeLog(log.home.path + "/" + name) })
		}
	}
}

// mayBeLog is false of what certainly names no topic and has no records.
func (m *Manager) mayBeLog(dir string) bool {
	if _, err := m.cfg.Disk.Stat(dir + "/" + metadataFile); err == nil {
		return true
	}
	found, err := commitlog.LookInto(m.cfg.Disk, dir)
	return err != nil || found.Used
}

// findAside reads of which partitions the stray and future logs of a directory are. Those that don't say it are left alone.
func (m *Manager) findAside(d *logDir, names []string) {
	for _, name := range names {
		kind, _, index := commitlog.ParseDirName(name)
		if kind != commitlog.DirStray && kind != commitlog.DirFuture {
			continue
		}
		dir := d.path + "/" + name
		owner, _, err := readOwner(m.cfg.Disk, dir, metadata.UUID{})
		found, lookErr := commitlog.LookInto(m.cfg.Disk, dir)
		if kind == commitlog.DirStray && found.Used {
			m.strayLogs.Store(dir, nil)
		}
		key, log := partitionKey{owner, index}, asideLog{home: d, dir: dir, bytes: found.Bytes}
		switch {
		case err != nil && lookErr == nil && kind == commitlog.DirFuture && !found.Used && !found.Foreign:
			m.removeFuture(dir) // the process died before it copied anything
		case errors.Join(err, lookErr) != nil:
			m.cfg.Logger.Warn("topic of a log is unknown: leaving the log unchanged", "dir", dir, "error", errors.Join(err, lookErr))
		case kind == commitlog.DirStray:
			m.strays[key] = append(m.strays[key], log)
		default:
			m.futures[key] = append(m.futures[key], log)
		}
	}
}

// findCopies looks at partitions that several data directories have. A topic may have been deleted and made anew while one of them was
// missing: then their logs are of different topics. Of two logs of the same topic that in a directory which was missing is outdated, and set aside.
// Two of which nobody can say which is newer end the node when it turns out that it has the partition (ErrTwoCopies), as in Kafka: a wrong guess would
// lose records.
func (m *Manager) findCopies() error {
	for name, logs := range m.found {
		if len(logs) < 2 {
			continue
		}
		byOwner := map[metadata.UUID]*foundLog{}
		for i := range logs {
			log := &logs[i]
			dir := log.home.path + "/" + name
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
			if other.home.returned {
				newer, older = log, other
			}
			if newer.home.returned == older.home.returned {
				other.twice = fmt.Errorf("%w: %s/%s (%d bytes) and %s (%d bytes) are logs of the same partition. Move the one that you don't need out of "+
					"the data directories, and start the node again", ErrTwoCopies, other.home.path, name, other.bytes, dir, log.bytes)
				log.twice = other.twice
				continue
			}
			if err := m.setAside(older.home.path+"/"+name, commitlog.Contents{Log: true, Bytes: older.bytes}, "its data directory was missing for a while, and "+
				newer.home.path+" has a newer log of the partition"); err != nil {
				return err
			}
			older.used, older.home, byOwner[log.owner] = false, nil, newer
		}
		m.found[name] = slices.DeleteFunc(logs, func(log foundLog) bool { return log.home == nil })
	}
	return nil
}

// takeFound returns the directory that has an entry with the partition's name, nil when there is none. Of several it is the one with that
// topic's log. m.mu is held.
func (m *Manager) takeFound(p *Partition) *logDir {
	name, topicID := p.String(), p.topicID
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
	if best.owner == topicID && best.twice != nil {
		p.twice, m.twice[name] = best.twice, true
	}
	return best.home
}

// homeOf is where a partition's log is, or is to be: the directory that has it, in its place or aside; the directory with the fewest
// partitions, a cordoned one only where there is no other; or, for what was this node's when it started and is nowhere to be found, the
// directory that failed. m.mu is held.
func (m *Manager) homeOf(p *Partition) *logDir {
	name, key := p.String(), partitionKey{p.topicID, p.index}
	if d := m.takeFound(p); d != nil && !m.strayOutranks(p, d) {
		return d
	}
	var best, lost *logDir
	for _, d := range m.dirs {
		switch {
		case d.failed() != nil:
			lost = d
		case best == nil || d.rather(best):
			best = d
		}
	}
	if best == nil {
		return lost
	}
	// A future log whose current one is gone takes its place: see swap.go. While a directory can't be looked at, which may have the current one, nothing
	// is certain, and future logs stay as they are.
	futures := m.futures[key]
	if lost != nil || len(m.cfg.Missing) > 0 {
		delete(m.futures, key)
	} else if len(futures) > 0 {
		at := largest(futures)
		log := futures[at]
		p.promotes, p.partial, m.futures[key] = log.dir, !m.former[key], slices.Delete(futures, at, at+1)
		return log.home
	}
	if strays := m.strays[key]; len(strays) == 1 && strays[0].home.failed() == nil {
		p.stray = strays[0].dir
		return strays[0].home
	}
	if d := m.preferred[name]; d != nil && d.failed() == nil {
		delete(m.preferred, name)
		return d
	}
	if lost != nil && !m.settled {
		return lost
	}
	return best
}

// strayOutranks reports whether the partition has a stray log while its name in a directory belongs to
// another topic, as when metadata returns in which the topic had been deleted and created again.
// m.mu is held.
func (m *Manager) strayOutranks(p *Partition, d *logDir) bool {
	if len(m.strays[partitionKey{p.topicID, p.index}]) != 1 {
		return false
	}
	owner, content, err := readOwner(m.cfg.Disk, d.path+"/"+p.String(), p.topicID)
	return err == nil && owner != p.topicID && !resembles(content, p.topicID)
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

// resumeMove goes on with a move that the last process had begun. Of several one goes on: the others were ended, and not yet removed.
// p.mu is held and the log is open.
func (p *Partition) resumeMove() {
	m, key := p.manager, partitionKey{p.topicID, p.index}
	m.mu.Lock()
	begun := m.futures[key]
	delete(m.futures, key)
	m.mu.Unlock()
	for _, log := range begun {
		if p.future == nil && log.home != p.home && log.home.failed() == nil {
			sometimes.Reached(sometimes.MoveResumed)
			p.move(m.newFuture(log.home, log.dir))
			continue
		}
		log.home.jobs.add(func() { m.removeFuture(log.dir) })
	}
}

// removeFuture removes the copy of a log whose move was ended. What a loss of power leaves of it must not be taken for a copy again.
func (m *Manager) removeFuture(dir string) {
	if err := commitlog.RemoveDir(m.cfg.Disk, dir); err != nil {
		m.cfg.Logger.Warn("deleting a future log failed", "dir", dir, "error", err)
	}
}
