package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// list returns the names in the log's directory, after completing interrupted replacements. It
// creates the directory if it is missing.
func (o *opener) list() ([]string, error) {
	names, err := o.disk.List(o.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, o.disk.MkdirAll(o.dir)
	}
	if err != nil || !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, swapSuffix) }) {
		return names, err
	}
	if err := o.completeReplacements(names); err != nil {
		return nil, err
	}
	return o.disk.List(o.dir)
}

// completeReplacements completes, during Open, the replacements that were committed before a crash:
// see Replacement.
func (o *opener) completeReplacements(names []string) error {
	for _, name := range names {
		base, ok := parseSegmentName(strings.TrimSuffix(name, swapSuffix), logSuffix)
		if !ok || !strings.HasSuffix(name, swapSuffix) {
			continue
		}
		if err := o.completeReplacement(base, names); err != nil {
			return fmt.Errorf("replacement %d: %w", base, err)
		}
	}
	return nil
}

func (o *opener) completeReplacement(base int64, names []string) error {
	r, err := o.measureReplacement(base)
	if isRecordError(err) {
		// The file was durable before it was renamed, so the disk has damaged it since. The
		// original segments may still exist.
		o.logger.Error("cleaned segment is damaged: keeping the original segments", "dir", o.dir, "segment", base, "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	if obsolete, err := o.isObsoleteSwap(r, names); err != nil || obsolete {
		return err
	}
	o.logger.Info("completing an interrupted swap of cleaned segments", "dir", o.dir, "segment", base, "next", r.next)
	sometimes.Reached(sometimes.SwapCompleted)
	for _, name := range names {
		if old, ok := parseSegmentName(name, logSuffix); ok && old >= r.base && old < r.next {
			if err := o.removeReplaced(old, base); err != nil {
				return err
			}
		}
	}
	// Any index files with this base offset may belong to the replaced segment.
	if err := o.removeReplaced(base, base); err != nil {
		return err
	}
	content, ok, err := o.readCheckpoint(recoveryFile)
	if err != nil {
		return err
	}
	if ok {
		o.syncer.recovery, _ = decodeRecoveryPoint(content) // readCheckpoints logs the error
	}
	return o.syncer.placeReplacement(r)
}

// measureReplacement scans a ".swap" file to find its end offset and size.
func (o *opener) measureReplacement(base int64) (replacedRange, error) {
	f, err := env.OpenRecords(o.disk, o.path(segmentName(base, logSuffix)+swapSuffix), 0)
	if err != nil {
		return replacedRange{}, err
	}
	s := o.newSegment(base, f, 0)
	defer s.file.release()
	size, err := f.Size()
	if err != nil {
		return replacedRange{}, err
	}
	if err := s.rescan(boundary{-1, size}, o.config.Load().IndexIntervalBytes); err != nil {
		return replacedRange{}, err
	}
	return replacedRange{base: base, next: s.nextOffset, size: size}, nil
}
