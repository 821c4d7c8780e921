package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"odradek/broker/env"
	"odradek/broker/metadata"
)

// A node that starts without a data directory, or on an empty disk, fetches its replicas again. The
// volume may just not be mounted, so each new log is at first only a substitute for the original, which
// has the records that this node has acknowledged. A substitute confirms no other log in an election,
// does not count as the last leader's, and gives way to the original if that returns.
//
// Once the substitute has caught up, the original is outdated. If it returns then, the newer log may be
// out of sight: a volume hides what was written to its mount point. So the original is used again only
// as a follower of another node.
//
// Each of the two states has a mark next to the metadata log.

const (
	// outdatedDir is the directory of the marks in ManagerConfig.MetadataDir. A mark is named after
	// LogOwner, with substituteSuffix in the first state. It has one line of ManagerConfig.Missing for
	// each directory that may have the original.
	outdatedDir      = "outdated-logs"
	substituteSuffix = ".substitute"
	outdatedBytesMax = 1 << 20
)

// findOutdated lists the marks, so that a replica without one does not have to look for it.
func (m *Manager) findOutdated() (err error) {
	if m.cfg.MetadataDir != "" {
		m.outdated, err = m.cfg.Disk.List(path.Join(m.cfg.MetadataDir, outdatedDir))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (m *Manager) outdatedMark(topicID metadata.UUID, index int32) string {
	return path.Join(m.cfg.MetadataDir, outdatedDir, LogOwner(topicID, index))
}

func (l *location) outdatedMark() string { return l.manager.outdatedMark(l.topicID, l.index) }

// isGivenUp reports whether an operator has created an empty mark, so that the replica does not wait for
// a missing directory even though no other node leads.
func (l *location) isGivenUp() bool {
	info, err := l.manager.cfg.Disk.Stat(l.outdatedMark())
	return err == nil && info.Size == 0
}

// writeMark lists the missing directories in a mark. A mark without any is not synced, because a
// replaced disk may need thousands, and no log is outdated if one is lost.
func (m *Manager) writeMark(mark string) error {
	cfg := &m.cfg
	if err := cfg.Disk.MkdirAll(path.Dir(mark)); err != nil {
		return err
	}
	if len(cfg.Missing) == 0 {
		f, err := cfg.Disk.Open(mark, os.O_CREATE|os.O_TRUNC)
		if err != nil {
			return err
		}
		return f.Close()
	}
	if err := cfg.Disk.SyncDir(cfg.MetadataDir); err != nil {
		return err
	}
	return env.WriteFileAtomic(cfg.Disk, mark, []byte(strings.Join(cfg.Missing, "\n")))
}

// markContent holds the lines of a mark. It is nil if the mark does not exist.
type markContent []string

func (c markContent) lists(d *logDir) bool {
	return slices.ContainsFunc(c, func(line string) bool { return strings.Contains(line, d.id.String()) })
}

// readMark reads a mark if it existed at startup.
func (m *Manager) readMark(mark string) (markContent, error) {
	if _, found := slices.BinarySearch(m.outdated, path.Base(mark)); !found {
		return nil, nil
	}
	content, err := env.ReadFile(m.cfg.Disk, mark, outdatedBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Split(string(content), "\n"), err
}

// checkMarks determines whether the log in l.dir is a substitute. It returns errMissing if the log is
// outdated, unless accept is set, and errLost if the controller may rely on the log's substitute.
func (l *location) checkMarks(accept, reliedOn bool) error {
	m, mark := l.manager, l.outdatedMark()
	outdated, err := m.readMark(mark)
	if err != nil {
		return err
	}
	originals, err := m.readMark(mark + substituteSuffix)
	switch {
	case err != nil:
		return err
	case outdated.lists(l.dataDir) && !accept:
		return fmt.Errorf("%w: %s is outdated, because the node fetched the replica again while that data directory was missing. "+
			"A volume hides the newer log if it was written to the empty mount point. Stop the node, put the newer log in place of this one, and delete %s. "+
			"To use the outdated log and give up the newer records, only delete that file", errMissing, l.dir, mark)
	case originals.lists(l.dataDir) && reliedOn:
		return fmt.Errorf("another log was used in place of %s: %w", l.dir, errLost)
	}
	l.substitute = l.substitute || outdated.lists(l.dataDir) || originals != nil && !originals.lists(l.dataDir)
	l.staleMarks = l.staleMarks || originals != nil || outdated != nil && !slices.Equal(outdated, m.cfg.Missing)
	return nil
}

// markSubstitute is called before an empty log is created in place of one that may return.
func (l *location) markSubstitute() error {
	if l.manager.cfg.MetadataDir == "" {
		return nil
	}
	if l.staleMarks = true; l.isGivenUp() {
		return nil
	}
	l.substitute = true
	return l.manager.writeMark(l.outdatedMark() + substituteSuffix)
}

// outdateOthers records that this log is the current one. It must succeed before the replica leads or
// acknowledges a record. p.mu is held.
func (l *location) outdateOthers() error {
	if !l.staleMarks {
		return nil
	}
	disk, mark := l.manager.cfg.Disk, l.outdatedMark()
	obsolete := []string{mark + substituteSuffix}
	if len(l.manager.cfg.Missing) == 0 {
		obsolete = append(obsolete, mark)
	} else if err := l.manager.writeMark(mark); err != nil {
		return err
	}
	for _, name := range obsolete {
		if err := disk.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := env.SyncParent(disk, mark); err != nil {
		return err
	}
	l.substitute, l.staleMarks = false, false
	return nil
}
