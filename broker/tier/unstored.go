package tier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"odradek/broker/env"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// marksFile is the name of the file in which a node keeps the damage marks that the store does not
// have yet. It is a JSON array of unstoredMark, and exists only while there are some.
const marksFile = "tier-damage-checkpoint"

// marksFileBytesMax allows for about 300,000 marks.
const marksFileBytesMax = 64 << 20

// unstoredMark is a damage mark that is being stored, or that the store has refused.
type unstoredMark struct {
	Partition format.Partition
	Object    string
	// failure is that of the last attempt, or nil before the first one has ended.
	failure error
}

// unstoredMarks are a node's marks until the store has them. They outlast roles and restarts.
type unstoredMarks struct {
	retrying atomic.Bool

	mu    sync.Mutex // held while the file is written
	marks []unstoredMark
	// unsaved is set if the last write of the file has failed.
	unsaved bool
}

func decodeMarks(content []byte) (marks []unstoredMark, err error) {
	if err := json.Unmarshal(content, &marks); err != nil {
		return nil, err
	}
	for _, m := range marks {
		if _, ok := format.ParseName(m.Object); !ok {
			return nil, fmt.Errorf("%q is not the name of an object", m.Object)
		}
	}
	return marks, nil
}

func (n *Node) marksPath() string { return n.cfg.Dir + "/" + marksFile }

// loadMarks reads the marks that an earlier process has left.
func (n *Node) loadMarks() {
	if n.cfg.Disk == nil {
		return
	}
	content, err := env.ReadFile(n.cfg.Disk, n.marksPath(), marksFileBytesMax)
	if err == nil {
		n.unstored.marks, err = decodeMarks(content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.cfg.Logger.Error("the list of corrupt objects is unusable: run `odradek backup now --records`", "file", n.marksPath(), "error", err)
	}
}

// writeMarks updates the file. n.unstored.mu is held.
func (n *Node) writeMarks() {
	u := &n.unstored
	var err error
	switch {
	case n.cfg.Disk == nil:
	case len(u.marks) == 0: // if a crash undoes this, the objects are only verified again
		if err = n.cfg.Disk.Remove(n.marksPath()); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	default:
		var content []byte
		if content, err = json.Marshal(u.marks); err == nil {
			err = env.WriteFileAtomic(n.cfg.Disk, n.marksPath(), content)
		}
	}
	if err != nil && !u.unsaved {
		n.cfg.Logger.Warn("writing the list of corrupt objects failed", "file", n.marksPath(), "error", err)
	}
	u.unsaved = err != nil
}

// setUnstored adds or updates a mark, or removes it if unstored is false.
func (n *Node) setUnstored(m unstoredMark, unstored bool) {
	u := &n.unstored
	u.mu.Lock()
	defer u.mu.Unlock()
	i := slices.IndexFunc(u.marks, func(each unstoredMark) bool { return each.Partition == m.Partition && each.Object == m.Object })
	switch {
	case i < 0 && unstored:
		u.marks = append(u.marks, m)
		n.writeMarks()
	case i >= 0 && !unstored:
		u.marks = slices.Delete(u.marks, i, i+1)
		n.writeMarks()
	case i >= 0 && m.failure != nil:
		u.marks[i] = m
	}
}

func (u *unstoredMarks) all() []unstoredMark {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.marks)
}

// saveMark stores a mark, and keeps it for retries if that fails. It writes the file first, because
// the process may end while the request hangs.
func (n *Node) saveMark(ctx context.Context, p format.Partition, object string) error {
	m := unstoredMark{Partition: p, Object: object}
	n.setUnstored(m, true)
	m.failure = format.SaveMark(ctx, n.store, p, object)
	n.setUnstored(m, m.failure != nil)
	return m.failure
}

// retryMarks repeats a failed write of the file, and starts to store the marks unless that is still
// running.
func (n *Node) retryMarks() {
	u := &n.unstored
	u.mu.Lock()
	if u.unsaved {
		n.writeMarks()
	}
	u.mu.Unlock()
	marks := u.all()
	if len(marks) == 0 || !u.retrying.CompareAndSwap(false, true) {
		return
	}
	n.spawn(func() {
		defer u.retrying.Store(false)
		for _, m := range marks {
			m.failure = n.retryMark(m)
			n.setUnstored(m, m.failure != nil)
		}
	})
}

// retryMark stores a mark, unless its topic or its object is gone.
func (n *Node) retryMark(m unstoredMark) error {
	if n.cfg.IsDeleted != nil && n.cfg.IsDeleted(m.Partition.TopicID) {
		return nil
	}
	err := n.checkObject(n.ctx, m.Partition, m.Object)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return format.SaveMark(n.ctx, n.store, m.Partition, m.Object)
}

// Suspects returns the partitions of the marks that the store may not have yet.
func (n *Node) Suspects() (partitions []format.Partition) {
	seen := map[format.Partition]bool{}
	for _, m := range n.unstored.all() {
		if !seen[m.Partition] {
			seen[m.Partition], partitions = true, append(partitions, m.Partition)
		}
	}
	return partitions
}

// UnstoredMarks returns an error if the node has found corruption that it could not mark in the
// store, so that other nodes may not know of it.
func (n *Node) UnstoredMarks() error {
	failed := slices.DeleteFunc(n.unstored.all(), func(m unstoredMark) bool { return m.failure == nil })
	if len(failed) == 0 {
		return nil
	}
	m := failed[0]
	return fmt.Errorf("mark the corrupt object %s%s (1 of %d), which other brokers may take for intact: %w", m.Partition.Prefix(), m.Object, len(failed), m.failure)
}
