package commitlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"odradek/broker/env"
)

// ErrFileReplaced means that a segment's file was deleted or replaced while the log is open. Reads
// don't notice that while they have the old file open.
var ErrFileReplaced = errors.New("the segment file was deleted or replaced")

// CompareFiles returns ErrFileReplaced unless the files in the log's directory have the bytes that the
// log reads.
func (l *Log) CompareFiles(ctx context.Context) error {
	for from, end := l.StartOffset(), l.EndOffset(); from < end; {
		s, named, err := l.pinWithNamedFile(from)
		if s == nil {
			return err
		}
		if err == nil {
			err = errors.Join(s.compareWith(ctx, named), named.Close())
		}
		s.file.release()
		l.mu.RLock()
		current := s.current()
		l.mu.RUnlock()
		switch {
		case !current: // compare its successor
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, io.EOF), errors.Is(err, ErrFileReplaced):
			return fmt.Errorf("%s: %w", segmentName(s.base, logSuffix), ErrFileReplaced)
		case err != nil:
			return err
		default:
			from = s.next
		}
	}
	return nil
}

// pinWithNamedFile pins the first segment with records at or after from, and opens the file with its name.
func (l *Log) pinWithNamedFile(from int64) (*pinnedSegment, env.File, error) {
	l.syncer.lock() // no file is renamed meanwhile
	defer l.syncer.unlock()
	s, err := l.pinFirst(from, func(s *segment) bool { return s.size > 0 })
	if s == nil {
		return nil, nil, err
	}
	named, err := env.OpenRecords(l.disk, l.path(segmentName(s.base, logSuffix)), 0)
	return s, named, err
}

func (s *pinnedSegment) compareWith(ctx context.Context, named io.ReaderAt) error {
	own, other := make([]byte, min(s.size, scanWindow)), make([]byte, min(s.size, scanWindow))
	for at := int64(0); at < s.size && ctx.Err() == nil; at += scanWindow {
		n := min(s.size-at, scanWindow)
		if readFull(s.file, own[:n], at) != nil {
			return nil // the scrub records that as damage
		}
		if err := readFull(named, other[:n], at); err != nil {
			return err
		}
		if !bytes.Equal(own[:n], other[:n]) {
			return ErrFileReplaced
		}
	}
	return ctx.Err()
}
