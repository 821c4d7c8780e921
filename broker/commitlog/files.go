package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// The files in a log's directory. A segment's files are named after its base offset, in 20 digits.
// See doc.go.
const (
	logSuffix       = ".log"
	indexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
	txnIndexSuffix  = ".txnindex"
	snapshotSuffix  = ".snapshot"
	// cleanedSuffix marks a replacement segment that is still being written. swapSuffix marks one
	// that is complete and takes effect even after a crash. deletedSuffix marks files that await
	// deletion.
	cleanedSuffix   = ".cleaned"
	swapSuffix      = ".swap"
	deletedSuffix   = ".deleted"
	temporarySuffix = ".tmp"

	recoveryFile = "recovery-point-checkpoint"
	startFile    = "log-start-offset-checkpoint"
	epochFile    = "leader-epoch-checkpoint"
	gapFile      = "gap-checkpoint"
	lightFile    = "light-checkpoint"
	// failedSyncFile records that an fsync of this log has failed since the machine booted. It need
	// not be durable.
	failedSyncFile = "failed-sync"

	// OwnerFile is the file in a log's directory that identifies its topic. Package replica writes
	// and reads it.
	OwnerFile = "partition.metadata"

	// DeletedSuffix ends the name of a directory that is being deleted.
	DeletedSuffix = "-delete"

	// checkpointSizeMax limits the size of a checkpoint file, in bytes. It allows a million leader
	// epochs.
	checkpointSizeMax = 32 << 20
)

// indexSuffixes are the suffixes of a segment's index files.
var indexSuffixes = [...]string{indexSuffix, timeIndexSuffix, txnIndexSuffix}

// segmentSuffixes are the suffixes of all files of a segment.
var segmentSuffixes = [...]string{logSuffix, indexSuffix, timeIndexSuffix, txnIndexSuffix}

func segmentName(base int64, suffix string) string { return fmt.Sprintf("%020d%s", base, suffix) }

// parseSegmentName returns the base offset in the name of a file with the given suffix.
func parseSegmentName(name, suffix string) (base int64, ok bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	base, err := strconv.ParseInt(digits, 10, 64)
	return base, err == nil && base >= 0
}

// RemoveDir deletes the directory of a log that is not open. It first renames the directory
// durably, so a crash can't leave a partial log, and no old file can reappear in a new log of the
// same name. After a crash, RemoveDeleted removes the renamed directory. A missing directory is not
// an error.
func RemoveDir(disk env.Disk, dir string) error {
	doomed, err := SetAside(disk, dir, DirDeleted)
	if err != nil || doomed == "" {
		return err
	}
	return RemoveDiscarded(disk, doomed)
}

// RemoveDiscarded deletes a directory at the path that Log.Discard returned. It returns only disk
// errors.
func RemoveDiscarded(disk env.Disk, dir string) error {
	sometimes.Reached(sometimes.ReplicaHalfDeleted)
	return removeLogDir(disk, dir)
}

// SetAside durably renames dir, which must not be an open log, to a new name of the given kind. It
// returns the new path, or "" if dir does not exist.
func SetAside(disk env.Disk, dir string, kind DirKind) (aside string, err error) {
	parent, name := path.Split(dir)
	was, topic, index := ParseDirName(name)
	if was == DirOther {
		topic = name
	}
	aside = parent + DirName(kind, topic, index)
	if err := disk.Rename(dir, aside); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return aside, disk.SyncDir(path.Dir(dir))
}

// removeLogDir removes the contents of a log's directory and then the directory. If dir is a
// symbolic link to another disk, it removes the files there and the link.
func removeLogDir(disk env.Disk, dir string) error {
	names, err := disk.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := env.RemoveAll(disk, dir+"/"+name); err != nil {
			return err
		}
	}
	return env.RemoveAll(disk, dir)
}

// Used reports whether the directory holds log data that must not be lost: records, or offsets that
// were already assigned.
func Used(disk env.Disk, dir string) (bool, error) {
	found, err := LookInto(disk, dir)
	return found.Used, err
}

// Settled reports whether the log in dir has ever had a recovery point. A log without one may have
// been created just before a power loss.
func Settled(disk env.Disk, dir string) (bool, error) {
	return exists(disk, dir+"/"+recoveryFile)
}

// RemoveDeleted completes the deletions in root that a crash interrupted. Call it before opening
// logs.
func RemoveDeleted(disk env.Disk, root string) error {
	names, err := disk.List(root)
	if err != nil {
		return err
	}
	for _, name := range names {
		deleted, err := isDeleted(disk, root, name)
		if err == nil && deleted {
			err = removeLogDir(disk, root+"/"+name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDeleted reports whether a directory belongs to a log whose deletion has started. It also
// accepts names of the form "topic-3-delete", which release 0.1.0 uses. An unrelated directory
// could have such a name too, so in that case the directory must contain only log files.
func isDeleted(disk env.Disk, root, name string) (bool, error) {
	kind, _, _ := ParseDirName(name)
	if kind == DirDeleted {
		return true, nil
	}
	before, ok := strings.CutSuffix(name, DeletedSuffix)
	if was, _, _ := ParseDirName(before); !ok || was != DirCurrent {
		return false, nil
	}
	found, err := LookInto(disk, root+"/"+name)
	return err == nil && found.Log && !found.Foreign, err
}

// Contents describes a directory that is named like a partition's.
type Contents struct {
	Log     bool  // it has files that are named like a log's
	Foreign bool  // it has other files, or is not a directory
	Used    bool  // it has records or assigned offsets, which must not be lost
	Bytes   int64 // the size of the log's files
}

// LookInto classifies a directory by the names and sizes of its files. It is for directories that
// may not belong to a log.
func LookInto(disk env.Disk, dir string) (c Contents, err error) {
	info, err := disk.Stat(dir)
	if err != nil || !info.IsDir {
		c.Foreign = err == nil
		return c, err
	}
	names, err := disk.List(dir)
	if err != nil {
		return c, err
	}
	for _, name := range names {
		info, err := disk.Stat(dir + "/" + name)
		// a dangling symbolic link is listed, but Stat fails
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return c, err
		}
		if err != nil || info.IsDir || !isLogFile(name) && name != OwnerFile && name != PurgedFile {
			c.Foreign = true
			continue
		}
		c.Log, c.Bytes = true, c.Bytes+info.Size
		kind, base := KindOf(name)
		for kind == FileLeftover { // a pending replacement of a segment counts too
			name = name[:strings.LastIndexByte(name, '.')]
			kind, base = KindOf(name)
		}
		c.Used = c.Used || kind == FileSegment && (base > 0 || info.Size > 0)
	}
	return c, nil
}

func exists(disk env.Disk, name string) (bool, error) {
	_, err := disk.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
