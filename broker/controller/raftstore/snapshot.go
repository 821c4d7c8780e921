package raftstore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
)

// The format of a snapshot file:
//
//	state            as written by the state machine
//	meta             raft.SnapshotMeta as JSON, including version 1 and the state's size
//	stateCRC uint32  CRC-32C of state
//	metaLen  uint32
//	metaCRC  uint32  CRC-32C of meta, stateCRC and metaLen
//
// The file is written under a temporary name, and renamed once it is complete and durable.
const (
	snapshotVersion = 1
	snapshotFooter  = 12
	snapshotMetaMax = 1 << 20
	snapshotsKept   = 2
	snapshotSuffix  = ".snap"
	temporarySuffix = ".tmp"
)

// Snapshots implements raft.SnapshotStore.
//
// If the newest snapshot is unreadable, Raft would fall back to an older snapshot, or to none. But
// the log may only hold the entries after the newest snapshot, so the node would forget entries
// that it has acknowledged. It could then help to elect a leader that lacks committed entries. So a
// corrupt newest snapshot is an error. A snapshot counts as corrupt only if two reads agree (see
// readConsistently).
type Snapshots struct {
	disk env.Disk
	dir  string

	mu       sync.Mutex // serializes reaping and listing
	sequence int
	damaged  string // ID of a corrupt snapshot; no older one may be opened
}

// OpenSnapshots opens the store in a directory, which it creates if necessary, and deletes
// unfinished snapshots.
func OpenSnapshots(disk env.Disk, dir string) (*Snapshots, error) {
	if err := makeDir(disk, dir); err != nil {
		return nil, err
	}
	names, err := disk.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, temporarySuffix) {
			if err := disk.Remove(path.Join(dir, name)); err != nil {
				return nil, err
			}
		}
	}
	return &Snapshots{disk: disk, dir: dir}, nil
}

// Create starts a snapshot.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != snapshotVersion {
		return nil, fmt.Errorf("%w: snapshot of version %d", ErrVersion, version)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var id string
	for {
		s.sequence++
		id = fmt.Sprintf("%020d-%020d-%d", term, index, s.sequence)
		if _, err := s.disk.Stat(s.pathOf(id)); err != nil {
			break
		}
	}
	file, err := s.disk.Open(path.Join(s.dir, id+temporarySuffix), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	return &sink{store: s, file: file, crc: crc32.New(castagnoli), meta: raft.SnapshotMeta{
		Version: version, ID: id, Index: index, Term: term, Configuration: configuration, ConfigurationIndex: configurationIndex,
	}}, nil
}

// List returns the complete snapshots, newest first. It returns ErrCorrupt if the newest is
// corrupt, ErrVersion, or a disk error.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	if err != nil {
		return nil, err
	}
	var metas []*raft.SnapshotMeta
	for _, id := range ids {
		file, meta, _, err := s.open(id)
		if errors.Is(err, ErrCorrupt) && len(metas) > 0 {
			continue // a newer snapshot supersedes it
		}
		if err != nil {
			return nil, err
		}
		file.Close()
		metas = append(metas, meta)
	}
	return metas, nil
}

// compareIDs orders snapshots by term, index and sequence number. The sequence number is not
// zero-padded.
func compareIDs(a, b string) int {
	place := func(id string) string { return id[:max(strings.LastIndexByte(id, '-'), 0)] }
	return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// ids returns the IDs of the snapshots, newest first.
func (s *Snapshots) ids() (ids []string, err error) {
	names, err := s.disk.List(s.dir)
	for _, name := range names {
		if id, found := strings.CutSuffix(name, snapshotSuffix); found {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	slices.Reverse(ids)
	return ids, err
}

func (s *Snapshots) pathOf(id string) string { return path.Join(s.dir, id+snapshotSuffix) }

// open reads a snapshot's footer.
func (s *Snapshots) open(id string) (file env.File, meta *raft.SnapshotMeta, stateCRC uint32, err error) {
	file, err = s.disk.Open(s.pathOf(id), 0)
	if err != nil {
		return nil, nil, 0, err
	}
	var footerErr error
	err = readConsistently(func() (data []byte, good bool, err error) {
		if data, meta, stateCRC, footerErr = readFooter(file); errors.Is(footerErr, ErrCorrupt) {
			return data, false, nil
		}
		return data, true, footerErr
	})
	if err = cmp.Or(err, footerErr); err != nil {
		file.Close()
		return nil, nil, 0, fmt.Errorf("snapshot %s: %w", s.pathOf(id), err)
	}
	return file, meta, stateCRC, nil
}

// readFooter parses a snapshot's footer and metadata. It also returns the raw bytes that it read.
func readFooter(file env.File) (read []byte, meta *raft.SnapshotMeta, stateCRC uint32, err error) {
	corrupt := func(format string, args ...any) ([]byte, *raft.SnapshotMeta, uint32, error) {
		return read, nil, 0, fmt.Errorf("%w: "+format, append([]any{ErrCorrupt}, args...)...)
	}
	size, err := file.Size()
	if err != nil {
		return nil, nil, 0, err
	}
	if size < snapshotFooter {
		return corrupt("file of %d bytes is too short", size)
	}
	read = make([]byte, snapshotFooter)
	if err := readFull(file, read, size-snapshotFooter); err != nil {
		return nil, nil, 0, err
	}
	footer := read[:snapshotFooter:snapshotFooter]
	metaLen := int64(binary.BigEndian.Uint32(footer[4:]))
	if metaLen > snapshotMetaMax || metaLen > size-snapshotFooter {
		return corrupt("invalid metadata length %d", metaLen)
	}
	text := make([]byte, metaLen)
	if err := readFull(file, text, size-snapshotFooter-metaLen); err != nil {
		return nil, nil, 0, err
	}
	read = append(footer, text...)
	if crc32.Update(crc32.Checksum(text, castagnoli), castagnoli, footer[:8]) != binary.BigEndian.Uint32(footer[8:]) {
		return corrupt("metadata checksum mismatch")
	}
	meta = &raft.SnapshotMeta{}
	if err := json.Unmarshal(text, meta); err != nil || meta.Size != size-snapshotFooter-metaLen {
		return corrupt("invalid metadata")
	}
	if meta.Version != snapshotVersion {
		return read, nil, 0, fmt.Errorf("%w: %d", ErrVersion, meta.Version)
	}
	return read, meta, binary.BigEndian.Uint32(footer), nil
}

// Open returns a snapshot's metadata and a reader for its state. The state is buffered in memory,
// so that the caller gets exactly the bytes whose checksum was verified. A second read from disk
// might return different bytes. Open returns ErrCorrupt, ErrVersion or a disk error.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	damaged := s.damaged
	s.mu.Unlock()
	if compareIDs(id, damaged) < 0 {
		return nil, nil, fmt.Errorf("%w: snapshot %s, which supersedes %s", ErrCorrupt, s.pathOf(damaged), id)
	}
	file, meta, stateCRC, err := s.open(id)
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()
	state, good := make([]byte, meta.Size), false
	err = readConsistently(func() (data []byte, _ bool, err error) {
		err = readFull(file, state, 0)
		crc := crc32.Checksum(state, castagnoli)
		good = crc == stateCRC
		return binary.BigEndian.AppendUint32(nil, crc), good, err
	})
	if err == nil && !good {
		s.mu.Lock()
		if compareIDs(id, s.damaged) > 0 {
			s.damaged = id
		}
		s.mu.Unlock()
		err = fmt.Errorf("%w: snapshot %s: state checksum mismatch", ErrCorrupt, s.pathOf(id))
	}
	if err != nil {
		return nil, nil, err
	}
	return meta, io.NopCloser(bytes.NewReader(state)), nil
}

// sink writes a new snapshot.
type sink struct {
	store *Snapshots
	file  env.File
	meta  raft.SnapshotMeta
	crc   hash.Hash32
	done  bool
	err   error
}

// ID returns the snapshot's ID.
func (k *sink) ID() string { return k.meta.ID }

// Write appends to the state.
func (k *sink) Write(p []byte) (int, error) {
	if k.err != nil {
		return 0, k.err
	}
	n, err := k.file.WriteAt(p, k.meta.Size)
	k.crc.Write(p[:n])
	k.meta.Size += int64(n)
	k.err = err
	return n, err
}

// Close makes the snapshot durable and visible, and removes old ones.
func (k *sink) Close() error {
	if k.done {
		return nil
	}
	k.done = true
	if err := errors.Join(k.finish(), k.file.Close()); err != nil {
		return errors.Join(err, k.store.disk.Remove(path.Join(k.store.dir, k.meta.ID+temporarySuffix)))
	}
	disk, dir := k.store.disk, k.store.dir
	if err := disk.Rename(path.Join(dir, k.meta.ID+temporarySuffix), k.store.pathOf(k.meta.ID)); err != nil {
		return err
	}
	if err := disk.SyncDir(dir); err != nil {
		return err
	}
	return k.store.reap()
}

func (k *sink) finish() error {
	if k.err != nil {
		return k.err
	}
	footer, err := json.Marshal(&k.meta)
	if err != nil {
		return err
	}
	metaLen := len(footer)
	footer = binary.BigEndian.AppendUint32(footer, k.crc.Sum32())
	footer = binary.BigEndian.AppendUint32(footer, uint32(metaLen))
	footer = binary.BigEndian.AppendUint32(footer, crc32.Checksum(footer, castagnoli))
	if _, err := k.file.WriteAt(footer, k.meta.Size); err != nil {
		return err
	}
	return k.file.Sync()
}

// Cancel drops the snapshot.
func (k *sink) Cancel() error {
	if k.done {
		return nil
	}
	k.done = true
	return errors.Join(k.file.Close(), k.store.disk.Remove(path.Join(k.store.dir, k.meta.ID+temporarySuffix)))
}

// reap removes all but the newest snapshots.
func (s *Snapshots) reap() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	for ; err == nil && len(ids) > snapshotsKept; ids = ids[:len(ids)-1] {
		err = s.disk.Remove(s.pathOf(ids[len(ids)-1]))
	}
	return err
}
