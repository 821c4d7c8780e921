package controller

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"odradek/broker/base/aging"
	"odradek/broker/controller/raftstore"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

// fsm applies the metadata log to the image. Raft calls it from a single goroutine.
type fsm struct {
	c *Controller
	// lastIndex is the index of the last applied entry, for checkApplied. Restoring a snapshot
	// resets it to 0, because the snapshot may be older than the image that it replaces.
	lastIndex uint64
}

// Apply applies a log entry and returns the new image version. If the image rejects the entry's
// batch, Apply returns the error and leaves the image unchanged. Every node rejects the same
// batches.
//
// An entry that can't be decoded was written by a newer release. Skipping it would make this node's
// image diverge from its peers', so it is a fatal error.
func (f *fsm) Apply(log *raft.Log) any {
	batch, err := metadata.DecodeBatch(log.Data)
	if err != nil {
		err = fmt.Errorf("entry %d of the metadata log: %w", log.Index, err)
		f.c.fail(err)
		return err
	}
	if f.c.failed() {
		return errFailed
	}
	if isForeign(f.c.Image(), log, batch) {
		f.c.stopAhead() // this log differs from the leader's at the same indexes and terms
		return errFailed
	}
	f.c.applied.Store(log.Index)
	f.c.logViolation(f.checkApplied(log.Index))
	image, delta, err := f.c.Image().Apply(batch)
	if err != nil {
		if errors.Is(err, metadata.ErrStale) {
			sometimes.Reached(sometimes.StaleDecision)
		} else {
			f.c.cfg.Logger.Error("metadata batch refused", "entry", log.Index, "error", err)
		}
		return err
	}
	f.c.logViolation(f.c.audit.applied(f.c.Image(), batch, image))
	f.c.image.Store(image)
	f.c.dispatch.pushBatch(batch, image, delta)
	return image.Version
}

// Snapshot captures the current image. Images are immutable, so it can be written while further
// entries are applied.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	image := f.c.Image()
	if err := f.c.audit.check(image); err != nil {
		return nil, err // Raft logs it, and keeps the entries
	}
	return &imageSnapshot{image}, nil
}

// Restore replaces the image with the one in a snapshot.
func (f *fsm) Restore(snapshot io.ReadCloser) error {
	defer snapshot.Close()
	image, err := readImage(snapshot)
	if err != nil {
		return err
	}
	sometimes.Reached(sometimes.SnapshotRestored)
	f.lastIndex = 0
	old := f.c.image.Swap(image)
	f.c.dispatch.push(image, metadata.Diff(old, image))
	return nil
}

func readImage(snapshot io.Reader) (*metadata.Image, error) {
	content, err := io.ReadAll(snapshot)
	if err != nil {
		return nil, err
	}
	return metadata.DecodeSnapshot(content)
}

type imageSnapshot struct{ image *metadata.Image }

// Persist writes the image.
func (s *imageSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(metadata.AppendSnapshot(nil, s.image)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	aging.MetadataSnapshot.Reached()
	sometimes.Reached(sometimes.SnapshotHalfWritten)
	return sink.Close()
}

// Release has nothing to free.
func (s *imageSnapshot) Release() {}

// watchedLog wraps the Raft log store, and makes a failure of the store a fatal error. Otherwise
// Raft would keep running as a member that rejects every entry.
type watchedLog struct {
	*raftstore.Log
	fail             func(error)
	beforeTruncation func(log raft.LogStore, first, last uint64) error
	stored           func(logEnd)
}

// StoreLog appends one entry.
func (w *watchedLog) StoreLog(log *raft.Log) error { return w.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (w *watchedLog) StoreLogs(logs []*raft.Log) error {
	err := w.Log.StoreLogs(logs)
	if n := len(logs); err == nil && n > 0 {
		w.stored(logEndAt(logs[n-1].Term, logs[n-1].Index))
	}
	return w.watch(err)
}

// DeleteRange deletes a prefix or a suffix of the log.
func (w *watchedLog) DeleteRange(min, max uint64) error {
	if first, err := w.FirstIndex(); err == nil && min > first {
		if err := w.beforeTruncation(w.Log, min, max); err != nil {
			return err
		}
	}
	return w.watch(w.Log.DeleteRange(min, max))
}

func (w *watchedLog) watch(err error) error {
	if errors.Is(err, raftstore.ErrFailed) {
		w.fail(err)
	}
	return err
}
