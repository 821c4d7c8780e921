package main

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
	"odradek/internal/doctor"
)

// What a node keeps in a data directory beside logs.
const (
	lockFile     = ".lock"
	identityFile = "meta.properties"
	quorumLog    = "__cluster_metadata"
)

var nodeFiles = []string{lockFile, identityFile, quorumLog, quorumLog + ".superseded", quorumLog + ".superseded.1", "replaced", "broker.state", "replication-offset-checkpoint", "cleaner-offset-checkpoint", "scrub-checkpoint", "reserve", "probe", "lost+found"}

// pictureOfData looks into a data directory, and changes nothing in it.
func pictureOfData(dir string) (*doctor.Data, error) {
	disk := osenv.ReadOnlyDisk()
	if info, err := disk.Stat(dir); err != nil {
		return nil, err
	} else if !info.IsDir {
		return nil, fmt.Errorf("--data %s: a directory is expected", dir)
	}
	picture := &doctor.Data{Dir: doctor.Dir{Path: dir, Total: -1, Usable: -1}, InUse: isLocked(dir)}
	if spacer, ok := disk.(env.Spacer); ok {
		if total, usable, err := spacer.Space(dir); err == nil {
			picture.Total, picture.Usable = total, usable
		}
	}
	if err := readIdentity(disk, picture); err != nil {
		return nil, err
	}
	names, err := disk.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := sortEntry(disk, picture, name); err != nil {
			return nil, err
		}
	}
	if picture.InUse {
		return picture, nil
	}
	if picture.Level, err = inspect.MetadataLevel(disk, filepath.Join(dir, quorumLog)); err != nil {
		return nil, err
	}
	report, err := inspect.Verify(disk, dir)
	if err != nil {
		return nil, err
	}
	for _, problem := range report.Problems {
		picture.Damage = append(picture.Damage, problem.String())
	}
	return picture, nil
}

// sortEntry takes note of what an entry of the directory is.
func sortEntry(disk env.Disk, picture *doctor.Data, name string) error {
	switch kind, _, _ := commitlog.ParseDirName(name); kind {
	case commitlog.DirCurrent:
		found, err := commitlog.LookInto(disk, filepath.Join(picture.Path, name))
		if err != nil {
			return err
		}
		if found.Log {
			picture.Logs++
			return nil
		}
	case commitlog.DirStray:
		picture.Strays = append(picture.Strays, name)
		return nil
	case commitlog.DirFuture, commitlog.DirDeleted, commitlog.DirTruncated:
		return nil
	}
	picture.Quorum = picture.Quorum || name == quorumLog
	if !slices.Contains(nodeFiles, strings.TrimSuffix(name, ".tmp")) {
		picture.Foreign = append(picture.Foreign, name)
	}
	return nil
}

func readIdentity(disk env.Disk, picture *doctor.Data) error {
	content, err := env.ReadFile(disk, filepath.Join(picture.Path, identityFile), 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	picture.Identity = map[string]string{}
	properties, err := config.ParseProperties(string(content))
	if err != nil {
		picture.Damage = append(picture.Damage, fmt.Sprintf("%s: %v", identityFile, err))
	}
	for _, p := range properties {
		picture.Identity[p.Key] = strings.TrimSpace(p.Value)
	}
	return nil
}

// isLocked says whether a running node has a data directory.
func isLocked(dir string) bool {
	name, disk := filepath.Join(dir, lockFile), osenv.New().Disk
	if _, err := disk.Stat(name); err != nil {
		return false // to lock it would create it
	}
	lock, err := disk.Lock(name)
	if err == nil {
		err = lock.Close()
	}
	return errors.Is(err, env.ErrLocked)
}
