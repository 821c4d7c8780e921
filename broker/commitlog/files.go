package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// The files of a log's directory; those of a segment are named by its base offset in 20 digits. See doc.go.
const (
	logSuffix       = ".log"
	indexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
	txnIndexSuffix  = ".txnindex"
	snapshotSuffix  = ".snapshot"
	// cleanedSuffix ends the names of a replacement that is being written, swapSuffix that of one that is complete, and so takes
	// its place whatever happens; deletedSuffix those of files that wait for their removal.
	cleanedSuffix   = ".cleaned"
	swapSuffix      = ".swap"
	deletedSuffix   = ".deleted"
	temporarySuffix = ".tmp"

	recoveryFile = "recovery-point-checkpoint"
	startFile    = "log-start-offset-checkpoint"
	epochFile    = "leader-epoch-checkpoint"
	// failedSyncFile says that an fsync of this log has failed since the machine started. It need not be durable.
	failedSyncFile = "failed-sync"

	// OwnerFile lies in a log's directory and says of which topic the log is. Package replica writes and reads it.
	OwnerFile = "partition.metadata"

	// DeletedSuffix ends the name of a directory that is being deleted.
	DeletedSuffix = "-delete"

	// checkpointSizeMax bounds what is read of a checkpoint file, in bytes: a million leader epochs.
	checkpointSizeMax = 32 << 20
)

// indexSuffixes end the names of a segment's files beside its records.
var indexSuffixes = [...]string{indexSuffix, timeIndexSuffix, txnIndexSuffix}

func segmentName(base int64, suffix string) string { return fmt.Sprintf("%020d%s", base, suffix) }

// parseSegmentName is the base offset of a file with the suffix.
func parseSegmentName(name, suffix string) (base int64, ok bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	base, err := strconv.ParseInt(digits, 10, 64)
	return base, err == nil && base >= 0
}

func (l *Log) path(name string) string { return l.dir + "/" + name }

// writeSynced writes a file anew, not atomically: for files that are not trusted before the recovery point passes them.
func (l *Log) writeSynced(name string, content []byte) error {
	f, err := l.disk.Open(l.path(name), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

// RemoveDir deletes the directory of a log that is not open. It is renamed first, durably, so that a crash in the midst leaves no
// half log but a directory for RemoveDeleted, and nothing of this log comes back in the directory of one that gets its name. A missing
// directory is no error.
func RemoveDir(disk env.Disk, dir string) error {
	doomed, err := SetAside(disk, dir, DirDeleted)
	if err != nil || doomed == "" {
		return err
	}
	return RemoveDiscarded(disk, doomed)
}

// RemoveDiscarded deletes a log's directory that was renamed for its deletion, by the path that Log.Discard returned. Errors are the disk's.
func RemoveDiscarded(disk env.Disk, dir string) error {
	sometimes.Reached(sometimes.ReplicaHalfDeleted)
	return removeDoomed(disk, dir)
}

// SetAside gives the directory of a log that is not open, or whatever has its name, durably a new name of the kind. It returns the new
// path, which is empty when there was nothing.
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

// removeDoomed removes what is in a log's directory, then the directory. Where that is a symbolic link to a place on another disk, the
// files there go, and the link.
func removeDoomed(disk env.Disk, dir string) error {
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

// Used says whether the directory holds anything of a log that would be missed: records, or offsets that were given out.
func Used(disk env.Disk, dir string) (bool, error) {
	found, err := LookInto(disk, dir)
	return found.Used, err
}

// Settled says whether the log in dir has ever had a recovery point. One that has none may have been made just before the machine
// lost power.
func Settled(disk env.Disk, dir string) (bool, error) {
	_, err := disk.Stat(dir + "/" + recoveryFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// RemoveDeleted finishes the deletions in root that a crash has interrupted. It is to be called before logs are opened.
func RemoveDeleted(disk env.Disk, root string) error {
	names, err := disk.List(root)
	if err != nil {
		return err
	}
	for _, name := range names {
		deleted, err := isDeleted(disk, root, name)
		if err == nil && deleted {
			err = removeDoomed(disk, root+"/"+name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDeleted says that a directory is of a log whose deletion has begun. The first release named it "topic-3-delete", which a folder of
// somebody's own may be called too: that one is told by its files.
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

// Contents is what a directory holds that has a partition's name.
type Contents struct {
	Log     bool  // files of a log, by their names
	Foreign bool  // something else, or it is no directory at all
	Used    bool  // records, or offsets that were given out: they would be missed
	Bytes   int64 // the size of the log's files
}

// LookInto tells what a directory holds by the names and sizes of its files. It is for directories that may not be a log's.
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
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a symbolic link that leads nowhere is there, and is not
			return c, err
		}
		if err != nil || info.IsDir || !isOfLog(name) && name != OwnerFile {
			c.Foreign = true
			continue
		}
		c.Log, c.Bytes = true, c.Bytes+info.Size
		digits, _, ok := strings.Cut(name, logSuffix) // what waits to take a segment's place counts too
		base, err := strconv.ParseInt(digits, 10, 64)
		c.Used = c.Used || ok && (err != nil || base > 0 || info.Size > 0)
	}
	return c, nil
}
