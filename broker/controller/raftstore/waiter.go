package raftstore

import (
	"log/slog"
	"runtime"
	"time"

	"odradek/broker/env"
)

// diskFullBackoff is the time between two attempts of a write to a full disk.
const diskFullBackoff = 100 * time.Millisecond

// Waiter waits for free disk space on behalf of hashicorp/raft, which can't handle some errors from
// its stores. It relies on this behavior of version 1.7.3:
//
//   - StableStore.Set: failing to store a term causes a panic (setCurrentTerm). A vote that can't
//     be stored is not granted.
//   - LogStore.StoreLogs: a leader steps down and returns the error to its callers. A follower
//     rejects the entries, and they are resent. Neither needs to wait, except after a suffix was
//     deleted (see Log.StoreLogs), and for a leader's membership change (package raftnode).
//   - LogStore.DeleteRange and SnapshotStore: errors are logged, and the operation is retried
//     later.
//
// While it waits, this node doesn't participate in the quorum, as if it were paused. The other
// voters continue, and so does everything here that needs only the local metadata. Waiting is the
// last resort, after the writes have used up the space reserved for them (package room).
type Waiter struct {
	Logger *slog.Logger
	// Closing aborts a wait when it is closed. The waiting goroutine belongs to Raft, and is
	// terminated with runtime.Goexit. Returning is not an option: Raft must not continue without
	// having stored its data, and an error would make it panic.
	Closing <-chan struct{}
}

// wait retries f for as long as it fails because the disk is full. A nil Waiter calls f once.
func (w *Waiter) wait(f func() error) error {
	err := f()
	if w == nil || !env.Passes(err) {
		return err
	}
	w.Logger.Error("disk full: this node takes no part in the metadata quorum until there is free space", "error", err)
	for env.Passes(err) {
		select {
		case <-time.After(diskFullBackoff):
		case <-w.Closing:
			runtime.Goexit()
		}
		err = f()
	}
	w.Logger.Info("disk has free space again: taking part in the metadata quorum")
	return err
}
