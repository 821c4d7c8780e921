package controller

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/controller/raftstore"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// storedLog is the result of replaying a node's metadata log from disk to its end, including any
// last entries that were not committed.
type storedLog struct {
	image *metadata.Image
	// committed is the position in the metadata history before the last batch. Only the last batch
	// can be uncommitted.
	committed   metadata.Position
	members     raft.Configuration
	index, term uint64
	appended    time.Time // zero if there is only a snapshot
}

// readLog replays the snapshot and the log in a quorum's directory. It doesn't start Raft, and
// modifies no files. If it fails, it also returns the state that it had reached before the error.
func readLog(disk env.Disk, dir string) (*storedLog, error) {
	l := &storedLog{image: metadata.NewImage()}
	return l, l.replay(disk, dir, l.apply)
}

func (l *storedLog) replay(disk env.Disk, dir string, apply func(*raft.Log) error) error {
	err := raftstore.Replay(disk, path.Join(dir, snapshotsDir), path.Join(dir, logDir), l.restore, apply)
	if errors.Is(err, errForeignEntry) {
		return nil
	}
	return err
}

// StoredMetadata reads the metadata log in a node's metadata directory, without opening the
// controller. It returns the image and the number of quorum members as of the end of the log. The
// image is empty for a new directory, and may include one uncommitted batch. If
// reading fails, StoredMetadata also returns the state that it had reached before the error.
func StoredMetadata(disk env.Disk, dir string) (image *metadata.Image, members int, err error) {
	l, err := readLog(disk, path.Join(dir, quorumDir))
	return l.image, len(l.members.Servers), err
}

// StoredMetadataAt is like StoredMetadata, but also returns the image with an earlier version. If the
// log does not cover that version, it returns the nearest image.
func StoredMetadataAt(disk env.Disk, dir string, version uint64) (at, last *metadata.Image, err error) {
	l := &storedLog{image: metadata.NewImage()}
	err = l.replay(disk, path.Join(dir, quorumDir), func(entry *raft.Log) error {
		if at == nil && l.image.Version >= version {
			at = l.image
		}
		return l.apply(entry)
	})
	return cmp.Or(at, l.image), l.image, err
}

// errForeignEntry stops the replay of a stored log at the first entry from a different metadata
// history (see isForeign). Such entries come from a quorum that was restored from a backup.
var errForeignEntry = errors.New("controller: entry belongs to a diverged metadata history")

func (l *storedLog) restore(meta *raft.SnapshotMeta, state io.Reader) error {
	image, err := readImage(state)
	if err == nil {
		*l = storedLog{image: image, committed: image.Position(), members: meta.Configuration, index: meta.Index, term: meta.Term}
	}
	return err
}

func (l *storedLog) apply(entry *raft.Log) error {
	switch entry.Type {
	case raft.LogConfiguration:
		l.members = raft.DecodeConfiguration(entry.Data)
	case raft.LogCommand:
		batch, err := metadata.DecodeBatch(entry.Data)
		if err != nil {
			return fmt.Errorf("entry %d of the metadata log: %w", entry.Index, err)
		}
		if isForeign(l.image, entry, batch) {
			return errForeignEntry
		}
		if image, _, err := l.image.Apply(batch); err == nil { // otherwise, every node rejected the batch
			l.image, l.committed = image, l.image.Position()
		}
	}
	l.index, l.term, l.appended = entry.Index, entry.Term, entry.AppendedAt
	return nil
}

// addresses returns the controller addresses of the quorum's members and the registered nodes.
func (l *storedLog) addresses() (all []string) {
	for _, member := range l.members.Servers {
		all = append(all, raftnode.Dialable(member.Address))
	}
	for _, broker := range l.image.Brokers {
		all = append(all, broker.ControllerAddress)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(address string) bool { return address == "" })
}

// storedLogEnd returns the end of a metadata log, which may be that of its latest snapshot. A store
// that can't be read counts as empty; Raft reports the error.
func storedLogEnd(log raft.LogStore, snapshots raft.SnapshotStore) logEnd {
	var last raft.Log
	if index, err := log.LastIndex(); err != nil || log.GetLog(index, &last) != nil {
		last = raft.Log{}
	}
	end := logEndAt(last.Term, last.Index)
	if list, err := snapshots.List(); err == nil && len(list) > 0 {
		end = max(end, logEndAt(list[0].Term, list[0].Index))
	}
	return end
}
