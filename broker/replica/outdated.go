package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"odradek/broker/env"
)

// A node that starts without a data directory fetches the replicas in it again. If the directory
// returns, its logs are outdated, and the newer ones may be out of sight: a volume hides what was
// written to its mount point. So before the node recreates a log, it writes a mark next to the
// metadata log that lists the missing directories. A log in one of them is used again only as a
// follower of another node.

const (
	// outdatedDir is the directory of the marks in ManagerConfig.MetadataDir. A mark is named after
	// LogOwner, and has one line of ManagerConfig.Missing for each directory.
	outdatedDir      = "outdated-logs"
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

func (l *location) outdatedMark() string {
	return path.Join(l.manager.cfg.MetadataDir, outdatedDir, LogOwner(l.topicID, l.index))
}

// isGivenUp reports whether an operator has created an empty mark, so that the replica does not wait for
// a missing directory even though no other node leads.
func (l *location) isGivenUp() bool {
	info, err := l.manager.cfg.Disk.Stat(l.outdatedMark())
	return err == nil && info.Size == 0
}

// markOutdated records durably that the replica's logs in the missing directories are outdated.
func (l *location) markOutdated() error {
	cfg, mark := &l.manager.cfg, l.outdatedMark()
	if cfg.MetadataDir == "" {
		return nil
	}
	if err := cfg.Disk.MkdirAll(path.Dir(mark)); err != nil {
		return err
	}
	if err := cfg.Disk.SyncDir(cfg.MetadataDir); err != nil {
		return err
	}
	return env.WriteFileAtomic(cfg.Disk, mark, []byte(strings.Join(cfg.Missing, "\n")))
}

// checkOutdated returns errMissing if the log in l.dir is outdated, unless accept is set. Otherwise
// that log becomes the current one.
func (l *location) checkOutdated(accept bool) error {
	cfg, mark := &l.manager.cfg, l.outdatedMark()
	if _, marked := slices.BinarySearch(l.manager.outdated, path.Base(mark)); !marked {
		return nil
	}
	content, err := env.ReadFile(cfg.Disk, mark, outdatedBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case strings.Contains(string(content), l.dataDir.id.String()) && !accept:
		return fmt.Errorf("%w: %s is outdated, because the node fetched the replica again while that data directory was missing. "+
			"A volume hides the newer log if it was written to the empty mount point. Stop the node, put the newer log in place of this one, and delete %s. "+
			"To use the outdated log and give up the newer records, only delete that file", errMissing, l.dir, mark)
	case len(cfg.Missing) == 0:
		return errors.Join(cfg.Disk.Remove(mark), env.SyncParent(cfg.Disk, mark))
	case string(content) == strings.Join(cfg.Missing, "\n"):
		return nil
	}
	return l.markOutdated()
}
