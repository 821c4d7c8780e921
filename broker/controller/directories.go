package controller

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"odradek/broker/controller/internal/datadir"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// ErrWrongDisk means that a node was started on a directory that belongs to another node or
// cluster, or is incomplete.
var ErrWrongDisk = datadir.ErrWrongDisk

// LockName is the file whose lock keeps a second process out of a data directory.
const LockName = datadir.LockName

// DataDir is one of the node's data directories. It may also be the metadata directory.
type DataDir = datadir.Dir

// OpenDataDir reads or creates the meta.properties of a data directory. A failure is reported in
// DataDir.Err: ErrWrongDisk if the directory belongs to another node, or a disk error.
func OpenDataDir(disk env.Disk, nodeID int32, path string) DataDir {
	return datadir.Open(disk, nodeID, path)
}

// CheckOwner returns ErrWrongDisk if one of dirs belongs to another node. It writes nothing.
func CheckOwner(disk env.Disk, nodeID int32, dirs []string) error {
	return datadir.CheckOwner(disk, nodeID, dirs)
}

// HasQuorumLog reports whether a directory holds a metadata log or snapshot. It also returns true
// if the node has discarded its metadata log in order to fetch it from the quorum again.
func HasQuorumLog(disk env.Disk, dir string) bool {
	for _, store := range []string{logDir, snapshotsDir} {
		if names, err := disk.List(path.Join(dir, quorumDir, store)); err == nil && len(names) > 0 {
			return true
		}
	}
	_, err := disk.Stat(path.Join(dir, quorumDir, rejoinName))
	return err == nil
}

// checkCluster stores the cluster ID in every meta.properties once it is known.
func (c *Controller) checkCluster(image *metadata.Image, _ *metadata.Delta) {
	if image.ClusterID == "" {
		return
	}
	short := image.Level() >= metadata.Level43
	if err := c.identity.Join(image.ClusterID, short); err != nil {
		c.fail(err)
	}
	for _, d := range c.cfg.DataDirs {
		if d.Path == c.cfg.Dir {
			continue
		}
		if err := datadir.Join(d, image.ClusterID, short); errors.Is(err, ErrWrongDisk) {
			c.fail(fmt.Errorf("%w. If this node is a copy, repeat `odradek quorum mark-copy` with all of its directories", err))
		} else if err != nil {
			c.cfg.Logger.Warn("writing the cluster id to a data directory failed", "dir", d.Path, "error", err)
		}
	}
}

// usableDirs returns the data directories that have not failed.
func (c *Controller) usableDirs() []DataDir {
	return slices.DeleteFunc(slices.Clone(c.cfg.DataDirs), func(d DataDir) bool { return d.Err != nil })
}

// MissingDirectories returns the data directories that this node used before but that are no longer
// configured. Each is described by its ID and, if known, its path. They may still contain replicas.
func (c *Controller) MissingDirectories() []string { return c.state.Missing(c.cfg.DataDirs) }

// UnrecordedGaps reports whether a process of release 0.3.0 or earlier did not stop cleanly, and
// no later process has. Those releases did not record the gaps that they appended to a log.
func (c *Controller) UnrecordedGaps() bool { return !c.state.GapsRecorded }

// Replaces reports whether a data directory was empty at this start, and another one had its path
// before. The disk was replaced, or its volume is not mounted.
func (c *Controller) Replaces(d DataDir) bool { return c.state.Replaces(d) }

// Returned returns the data directories that are present now, but were missing at this node's last
// registration. Their logs may be outdated.
func (c *Controller) Returned() []metadata.UUID { return c.state.Returned() }

// Intact reports whether this node's logs have lost nothing since they were last open: either they
// were closed cleanly, or the machine has not rebooted.
func (c *Controller) Intact() bool { return c.state.Intact() }

// Torn reports whether a data directory has logs that were not recovered after a power loss. They may
// have holes even if Intact is true, because the start after the power loss may have been interrupted.
func (c *Controller) Torn(d DataDir) bool { return c.state.Torn(d.ID) }

func (c *Controller) isRecovered(dir metadata.UUID) bool {
	return c.cfg.Recovered == nil || c.cfg.Recovered(dir)
}

// earlierWritesSynced reports whether the logs that this process has not opened are durable too.
// Otherwise its stop must not count as clean, or a later power loss would go unnoticed.
func (c *Controller) earlierWritesSynced() bool {
	return c.state.WasClean() || !slices.ContainsFunc(c.usableDirs(), func(d DataDir) bool { return !c.isRecovered(d.ID) })
}

// StoppedCleanly reports whether the node's previous process closed all logs, so that the node
// registers without metadata.UnverifiedLogs.
func (c *Controller) StoppedCleanly() bool { return c.state.WasClean() && !c.unverified.Load() }

// DirectoryID returns the ID that was generated when the node's metadata directory was first used.
func (c *Controller) DirectoryID() metadata.UUID { return c.identity.DirectoryID }
