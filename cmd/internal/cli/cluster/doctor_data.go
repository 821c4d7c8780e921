package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
	"odradek/broker/inspect"
	"odradek/internal/admin/doctor"
)

// Names of files in a data directory other than partition logs.
const (
	lockFile     = ".lock"
	identityFile = "meta.properties"
	quorumLog    = "__cluster_metadata"
)

var nodeFiles = []string{lockFile, identityFile, quorumLog, quorumLog + ".superseded", quorumLog + ".superseded.1", "replaced", "broker.state", "clean-stop", "closed-log-ends", "logs-created", "outdated-logs", "uncompared-logs", "failed-writes", "replication-offset-checkpoint", "cleaner-offset-checkpoint", "scrub-checkpoint", "tier-damage-checkpoint", "reserve", "probe", "lost+found"}

// snapshotDataDir inspects a data directory without modifying it.
func snapshotDataDir(dir string) (*doctor.Data, error) {
	disk := osenv.ReadOnlyDisk()
	if info, err := disk.Stat(dir); err != nil {
		return nil, err
	} else if !info.IsDir {
		return nil, fmt.Errorf("--data %s is not a directory", dir)
	}
	snapshot := &doctor.Data{Dir: doctor.Dir{Path: dir, Total: -1, Usable: -1}, InUse: isLocked(dir)}
	if spacer, ok := disk.(env.Spacer); ok {
		if total, usable, err := spacer.Space(dir); err == nil {
			snapshot.Total, snapshot.Usable = total, usable
		}
	}
	if err := readIdentity(disk, snapshot); err != nil {
		return nil, err
	}
	names, err := disk.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := classifyEntry(disk, snapshot, name); err != nil {
			return nil, err
		}
	}
	if snapshot.InUse {
		return snapshot, nil
	}
	if snapshot.Level, err = inspect.MetadataLevel(disk, filepath.Join(dir, quorumLog)); err != nil {
		return nil, err
	}
	report, err := inspect.Verify(disk, dir)
	if err != nil {
		return nil, err
	}
	for _, problem := range report.Problems {
		snapshot.Damage = append(snapshot.Damage, problem.String())
	}
	return snapshot, nil
}

// classifyEntry records in the snapshot what kind of file a directory entry is.
func classifyEntry(disk env.Disk, snapshot *doctor.Data, name string) error {
	switch kind, _, _ := commitlog.ParseDirName(name); kind {
	case commitlog.DirCurrent:
		found, err := commitlog.LookInto(disk, filepath.Join(snapshot.Path, name))
		if err != nil {
			return err
		}
		if found.Log {
			snapshot.Logs++
			return nil
		}
	case commitlog.DirStray:
		snapshot.Strays = append(snapshot.Strays, name)
		return nil
	case commitlog.DirFuture, commitlog.DirDeleted, commitlog.DirTruncated, commitlog.DirKept, commitlog.DirErased:
		return nil
	}
	snapshot.Quorum = snapshot.Quorum || name == quorumLog
	if !slices.Contains(nodeFiles, strings.TrimSuffix(name, ".tmp")) {
		snapshot.Foreign = append(snapshot.Foreign, name)
	}
	return nil
}

func readIdentity(disk env.Disk, snapshot *doctor.Data) error {
	content, err := env.ReadFile(disk, filepath.Join(snapshot.Path, identityFile), 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	snapshot.Identity = map[string]string{}
	properties, err := config.ParseProperties(string(content))
	if err != nil {
		snapshot.Damage = append(snapshot.Damage, fmt.Sprintf("%s: %v", identityFile, err))
	}
	for _, p := range properties {
		snapshot.Identity[p.Key] = strings.TrimSpace(p.Value)
	}
	return nil
}

// isLocked reports whether a running node holds the lock on a data directory.
func isLocked(dir string) bool {
	name, disk := filepath.Join(dir, lockFile), osenv.New().Disk
	if _, err := disk.Stat(name); err != nil {
		return false // Locking would create the file.
	}
	lock, err := disk.Lock(name)
	if err == nil {
		err = lock.Close()
	}
	return errors.Is(err, env.ErrLocked)
}
