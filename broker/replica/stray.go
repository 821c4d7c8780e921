package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

// A data directory may contain entries that the metadata doesn't assign to this node: an operator's
// own directories, logs of a cluster whose metadata was lost, logs on a disk that was not mounted
// for a while, or manual copies.
//
// A log with records is deleted in only two cases: its replica is removed while the node runs, or
// the metadata that the node replays at startup shows that it was removed (see Manager.unassigned).
// Every other such log is renamed to end in "-stray" and kept, as in Kafka
// (LogManager.addStrayLog). So is that of a removed replica which an unclean election has passed
// over, because it may have records that the new leader lacks. An entry that is not a log is left
// unchanged, unless a partition needs its name.

// notePassedOver updates Manager.passedOver for a delta. m.mu is held.
func (m *Manager) notePassedOver(before, after *metadata.Image, delta *metadata.Delta) {
	for _, changed := range delta.Topics {
		topic := before.TopicByID(changed.ID)
		if topic == nil {
			continue
		}
		if changed.Deleted {
			for index := range topic.Partitions {
				delete(m.passedOver, partitionKey{changed.ID, int32(index)})
			}
			continue
		}
		for _, index := range changed.Partitions {
			key, old, now := partitionKey{changed.ID, index}, topic.Partition(index), after.TopicByID(changed.ID).Partition(index)
			if slices.Contains(now.ISR, m.cfg.NodeID) {
				delete(m.passedOver, key)
			} else if m.hosts(old) && electedUncleanly(old, now) {
				m.passedOver[key] = true
			}
		}
	}
}

// electedUncleanly reports whether a partition has a new leader that was not known to have all
// committed records. That may also be the case if the two states are many changes apart.
func electedUncleanly(old, now *metadata.Partition) bool {
	completesMove := old.Leader != metadata.NoLeader && slices.Contains(old.Adding, now.Leader)
	return now.Leader != metadata.NoLeader && now.Leader != old.LastKnownLeader && !completesMove &&
		!slices.Contains(old.ISR, now.Leader) && !slices.Contains(old.ELR, now.Leader)
}

// noteUnassigned records the replicas that a delta removes from this node while the metadata is
// still incomplete. Their topic was deleted, or they were reassigned, while the node was down, so
// their logs can be deleted. m.mu is held.
func (m *Manager) noteUnassigned(before, after *metadata.Image, delta *metadata.Delta) {
	for i := range delta.Topics {
		id := delta.Topics[i].ID
		topic := before.TopicByID(id)
		if topic == nil {
			continue
		}
		for index, partition := range topic.Partitions {
			key := partitionKey{id, int32(index)}
			switch now := after.TopicByID(id); {
			case now != nil && m.hosts(now.Partition(key.index)):
				delete(m.unassigned, key)
			case m.hosts(partition) && !m.passedOver[key]:
				m.unassigned[key] = true
			}
		}
	}
}

// hosts reports whether this node has a replica of a partition.
func (m *Manager) hosts(p *metadata.Partition) bool {
	return p != nil && slices.Contains(p.Replicas, m.cfg.NodeID)
}

// sweepUnused examines the unused entries with a partition's name in all data directories, once the
// metadata is complete. It returns the location of each log that must be deleted, and
// sets the other logs aside.
func (m *Manager) sweepUnused() (obsolete []*location) {
	kept := 0
	for _, d := range m.dirs {
		if d.failed() != nil {
			continue
		}
		names, err := m.cfg.Disk.List(d.path)
		if err != nil {
			m.cfg.Logger.Error("listing a data directory failed: unused logs stay in it", "dir", d.path, "error", err)
			continue
		}
		for _, name := range names {
			kind, topic, index := commitlog.ParseDirName(name)
			if kind != commitlog.DirCurrent {
				continue
			}
			l := &location{identity: identity{manager: m, topic: topic, index: index}, dataDir: d, dir: d.path + "/" + name, deleted: make(chan struct{})}
			if !m.reserveDir(l) {
				continue
			}
			remove, stray := l.classifyUnused()
			if stray {
				kept++
			}
			if remove {
				obsolete = append(obsolete, l)
				continue
			}
			l.releaseDir(nil)
		}
	}
	kept += m.sweepUnusedFutures()
	if kept > 0 {
		m.cfg.Logger.Warn("found logs that the cluster's metadata does not assign to this node: renamed to *-stray and kept", "logs", kept)
	}
	return obsolete
}

// sweepUnusedFutures sets aside the future logs of partitions that this node doesn't have, and
// returns their number.
func (m *Manager) sweepUnusedFutures() (kept int) {
	for _, log := range m.unusedFutures() {
		if err := m.setAside(log.dir, commitlog.Contents{Log: true, Bytes: log.bytes}, reasonUnknown); err != nil {
			m.cfg.Logger.Error("renaming an unused future log failed", "dir", log.dir, "error", err)
			continue
		}
		kept++
	}
	return kept
}

// unusedFutures returns the future logs of partitions that this node doesn't have. It deletes and
// omits those of unassigned replicas.
func (m *Manager) unusedFutures() (unused []asideLog) {
	var obsolete []asideLog
	m.mu.Lock()
	for key, logs := range m.futures {
		if m.partitions[key] != nil {
			continue // see resumeMove
		}
		delete(m.futures, key)
		if m.unassigned[key] {
			obsolete = append(obsolete, logs...)
		} else {
			unused = append(unused, logs...)
		}
	}
	m.mu.Unlock() // adding a job may start a goroutine, which needs m.mu
	for _, log := range obsolete {
		log.dataDir.jobs.add(func() { m.removeFuture(log.dir) })
	}
	return unused
}

// reserveDir reserves l's directory for it, and reports whether it could. It fails if a partition
// uses the directory or has two copies.
func (m *Manager) reserveDir(l *location) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dirOwners[l.dir] != nil || m.duplicated[l.String()] {
		return false
	}
	m.dirOwners[l.dir] = l
	return true
}

// The usual reasons for setting a log aside.
const (
	reasonUnknown    = "the cluster's metadata does not assign it to this node"
	reasonPassedOver = "its replica was removed after an unclean election, and may have the only copy of records"
	reasonNameNeeded = "its name is needed for a partition"
)

// classifyUnused decides about an unused entry with a partition's name. It reports whether the
// entry must be deleted, or was set aside as a stray log.
func (l *location) classifyUnused() (remove, stray bool) {
	logger := l.manager.cfg.Logger
	found, err := commitlog.LookInto(l.manager.cfg.Disk, l.dir)
	if err != nil {
		logger.Warn("reading an unused log failed: leaving it unchanged", "dir", l.dir, "error", err)
		return false, false
	}
	if !found.Log {
		return false, false // not created by a broker
	}
	owner, _, err := readOwner(l.manager.cfg.Disk, l.dir, metadata.UUID{})
	if err == nil && l.manager.unassigned[partitionKey{owner, l.index}] {
		logger.Info("deleting log: its topic was deleted or the replica was moved while this node was down", "dir", l.dir,
			"topicID", metadata.FormatID(owner), "bytes", found.Bytes)
		return true, false
	}
	if !found.Used && !found.Foreign {
		return true, false // nothing was ever written to it
	}
	err = l.manager.setAside(l.dir, found, reasonUnknown)
	if err != nil {
		logger.Error("renaming an unused log failed", "dir", l.dir, "error", err)
	}
	return false, err == nil
}

// keepRemoved closes the log of a removed replica, and sets it aside unless it is empty.
func (o *opener) keepRemoved() error {
	if o.log != nil {
		if err := o.log.Close(); err != nil && !errors.Is(err, commitlog.ErrClosed) {
			o.manager.cfg.Logger.Warn("closing a removed log failed", "partition", o.String(), "error", err)
		}
	}
	err := o.manager.freeName(o.dir, reasonPassedOver)
	if errors.Is(err, fs.ErrPermission) { // renaming it needs no access to its files
		return o.manager.setAside(o.dir, commitlog.Contents{Log: true, Used: true}, reasonPassedOver)
	}
	return err
}

// setAside renames a directory to end in "-stray", and logs a warning.
func (m *Manager) setAside(dir string, found commitlog.Contents, reason string) error {
	aside, err := commitlog.SetAside(m.cfg.Disk, dir, commitlog.DirStray)
	if err != nil || aside == "" {
		return err
	}
	if found.Used {
		m.strayLogs.Store(aside, nil)
	}
	what := "log"
	if !found.Log {
		what = "folder or file"
	}
	m.cfg.Logger.Warn(fmt.Sprintf("renamed a %s and kept it, because %s; delete the directory if you don't need it", what, reason),
		"was", dir, "dir", aside, "bytes", found.Bytes)
	return nil
}

// strayProblems reports the stray logs with records that are still in a data directory.
func (d *logDir) strayProblems() (found []problem.Problem) {
	m := d.manager
	for key := range m.strayLogs.Range {
		dir := key.(string)
		if _, err := m.cfg.Disk.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			m.strayLogs.Delete(dir) // it was deleted, or is in use again
		} else if path.Dir(dir) == d.path {
			found = append(found, problem.Problem{Kind: problem.StrayLog, Detail: path.Base(dir)})
		}
	}
	slices.SortFunc(found, func(a, b problem.Problem) int { return strings.Compare(a.Detail, b.Detail) })
	return found
}

// freeName frees a directory name that a partition's log needs. It deletes a log without records,
// and sets anything else aside.
func (m *Manager) freeName(dir, reason string) error {
	found, err := commitlog.LookInto(m.cfg.Disk, dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case found.Used || found.Foreign:
		return m.setAside(dir, found, reason)
	}
	return commitlog.RemoveDir(m.cfg.Disk, dir)
}
