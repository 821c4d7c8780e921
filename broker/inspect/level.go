package inspect

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/raftstore"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// MetadataLevel returns the metadata.version level of the quorum data in dir. It scans the
// snapshots and the log for the highest level, which is the current one because levels never
// decrease.
//
// If it finds data from a newer release, it returns one more than the newest level that this
// program knows. It returns 0 if there is no metadata, and skips corrupt files. Only I/O errors are
// returned.
func MetadataLevel(disk env.Disk, dir string) (level int16, err error) {
	for _, part := range []struct {
		name  string
		level func(env.Disk, string) (int16, error)
	}{{"snapshots", snapshotLevel}, {"log", logLevel}} {
		names, err := disk.List(path.Join(dir, part.name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}
		for _, name := range names {
			found, err := part.level(disk, path.Join(dir, part.name, name))
			if err != nil {
				return 0, err
			}
			level = max(level, found)
		}
	}
	return level, nil
}

func snapshotLevel(disk env.Disk, name string) (int16, error) {
	if !strings.HasSuffix(name, snapshotSuffix) {
		return 0, nil
	}
	_, state, err := raftstore.ReadSnapshot(disk, name)
	if err != nil {
		return 0, nil // Verify reports it
	}
	defer state.Close()
	content, err := io.ReadAll(state)
	if err != nil {
		return 0, err
	}
	image, err := metadata.DecodeSnapshot(content)
	if err != nil {
		return levelOfError(err), nil
	}
	return image.Level(), nil
}

func logLevel(disk env.Disk, name string) (level int16, err error) {
	first, ok := raftstore.LogFileFirst(name)
	if !ok {
		return 0, nil
	}
	file, err := disk.Open(name, 0)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	_, _, err = raftstore.VisitLogFile(file, first, func(_ int64, entry *raft.Log) error {
		if entry.Type != raft.LogCommand {
			return nil
		}
		batch, err := metadata.DecodeBatch(entry.Data)
		if err != nil {
			level = max(level, levelOfError(err))
			return nil
		}
		for _, record := range batch.Records {
			level = max(level, metadata.RecordLevel(record))
			if f, ok := record.(*metadata.FeatureRecord); ok && f.Name == metadata.MetadataVersion {
				level = max(level, f.Level)
			}
		}
		return nil
	})
	return level, err
}

// levelOfError returns the level that a decoding error implies: one more than the newest known
// level for data from a newer release, and 0 for corrupt data.
func levelOfError(err error) int16 {
	if errors.Is(err, metadata.ErrUnknown) {
		return metadata.NewestLevel() + 1
	}
	return 0
}
