// Package raftstore stores hashicorp/raft's log, votes and snapshots on an env.Disk. (The existing stores for raft use storage
// engines that don't build for wasip1, and that would have to be trusted with crashes as well.)
//
//	<dir>/log/<first index, 20 digits>.log     segments of entries
//	<dir>/log.durable                          how much of the last segment is durable
//	<dir>/stable                               current term and vote
//	<dir>/snapshots/<term>-<index>-<n>.snap    snapshots
//
// Everything that was acknowledged is durable: StoreLogs, DeleteRange, Set and a snapshot's Close return after an fsync. After a
// crash, parts of unacknowledged writes may be on the disk; they are removed when the store is opened. A bad entry is an
// error where it can't be such an incomplete write: before the last segment, or before the mark in it. After the mark, a bad
// entry ends the log if two reads of the disk agree on it.
//
// A snapshot has a version number. The log and the votes have none of their own: they share the version in meta.properties, which
// the controller reads before it opens them. A program that doesn't know that version changes nothing.
package raftstore

import (
	"errors"
	"hash/crc32"
)

var (
	// ErrCorrupt says that a file does not hold what was written to it.
	ErrCorrupt = errors.New("raftstore: corrupt")
	// ErrVersion says that a snapshot was written by a newer program.
	ErrVersion = errors.New("raftstore: unknown version")
	// ErrFailed says that an earlier write or fsync failed in a way after which nothing is known of the disk. The process has
	// to end; what is durable is found at its next start.
	ErrFailed = errors.New("raftstore: failed before")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
