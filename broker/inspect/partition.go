package inspect

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/record"
	"odradek/broker/replica"
)

const (
	// smallFileMax limits the size of a file that is read into memory, in bytes.
	smallFileMax = 256 << 20
	// decompressedMax limits the decompressed size of a batch, in bytes.
	decompressedMax = 256 << 20
)

// partition holds the state for verifying one partition directory.
type partition struct {
	disk     env.Disk
	dir      string
	report   *Report
	names    []string
	bases    []int64
	start    int64
	epochs   []commitlog.EpochStart
	recovery commitlog.RecoveryPoint
	txns     *txnCheck
}

func (p *partition) path(name string) string { return path.Join(p.dir, name) }

func (p *partition) has(name string) bool { return slices.Contains(p.names, name) }

func verifyPartition(disk env.Disk, dir string, report *Report) error {
	p := &partition{disk: disk, dir: dir, report: report, recovery: commitlog.RecoveryPoint{Offset: -1, Base: -1}}
	var err error
	if p.names, err = disk.List(dir); err != nil {
		return err
	}
	for _, name := range p.names { // sorted, so base offsets ascend
		switch kind, base := commitlog.KindOf(name); kind {
		case commitlog.FileSegment:
			p.bases = append(p.bases, base)
		case commitlog.FileLeftover:
			report.note(Problem{File: p.path(name), Position: -1, Offset: -1}, "left over from an interrupted change, or waiting for deletion")
		case commitlog.FileFailedSync:
			report.note(Problem{File: p.path(name), Position: -1, Offset: -1}, "an fsync of this log failed: the next start rewrites the end of the log")
		case commitlog.FileUnknown:
			if name == commitlog.OwnerFile || name == commitlog.PurgedFile {
				continue // package replica maintains them
			}
			report.note(Problem{File: p.path(name), Position: -1, Offset: -1}, "unknown file")
		}
	}
	if stateOf(dir) == "stray" {
		report.note(Problem{File: dir, Position: -1, Offset: -1}, "a stray log: the cluster's metadata did not assign it to the node. Delete the directory "+
			"if you don't need it")
	}
	if err := p.checkOwner(); err != nil {
		return err
	}
	if err := p.readCheckpoints(); err != nil {
		return err
	}
	p.txns = &txnCheck{report: report, open: map[int64]int64{}, complete: len(p.bases) > 0 && p.bases[0] == 0}
	end, epoch := int64(-1), int32(-1)
	for i := range p.bases {
		if end, epoch, err = p.checkSegment(i, epoch); err != nil {
			return err
		}
	}
	if p.start > end && len(p.bases) > 0 {
		report.file(p.path("log-start-offset-checkpoint"), "start offset %d is after the log's end, %d", p.start, end)
	}
	return p.checkOtherFiles()
}

// checkOwner verifies commitlog.OwnerFile. Without it, a broker does not open the log, which may
// belong to a deleted topic of the same name.
func (p *partition) checkOwner() error {
	content, err := env.ReadFile(p.disk, p.path(commitlog.OwnerFile), smallFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		p.report.file(p.path(commitlog.OwnerFile), "missing: the log's topic is unknown")
		return nil
	}
	if err != nil {
		return err
	}
	p.report.Files++
	topicID, err := replica.DecodePartitionMetadata(content)
	if kind, _, index := commitlog.ParseDirName(path.Base(p.dir)); err == nil && kind != commitlog.DirOther {
		owner := replica.LogOwner(topicID, index)
		if err := commitlog.VerifyFirstBatches(p.disk, p.dir, owner, p.names); errors.Is(err, commitlog.ErrMixed) {
			p.report.file(p.dir, "%v", err)
		} else if err != nil {
			return err
		}
		err = commitlog.VerifyOwner(owner, p.names)
	}
	if err != nil {
		p.report.file(p.path(commitlog.OwnerFile), "%v", err)
	}
	return nil
}

// readCheckpoints reads the checkpoint files, against which the other files are verified.
func (p *partition) readCheckpoints() error {
	for _, name := range p.names {
		kind, _ := commitlog.KindOf(name)
		if kind != commitlog.FileEpochs && kind != commitlog.FileStartOffset && kind != commitlog.FileRecoveryPoint {
			continue
		}
		content, err := env.ReadFile(p.disk, p.path(name), smallFileMax)
		if err != nil {
			return err
		}
		p.report.Files++
		switch kind {
		case commitlog.FileEpochs:
			if err = commitlog.VerifyEpochs(content, p.names); err == nil {
				p.epochs, err = commitlog.DecodeEpochs(content)
			}
		case commitlog.FileStartOffset:
			p.start, err = commitlog.DecodeStartOffset(content)
		case commitlog.FileRecoveryPoint:
			p.recovery, err = commitlog.DecodeRecoveryPoint(content)
		}
		if err != nil {
			p.report.file(p.path(name), "%v", err)
		}
	}
	if r := p.recovery; r.Offset >= 0 && !slices.Contains(p.bases, r.Base) {
		p.report.file(p.path("recovery-point-checkpoint"), "names segment %d, which does not exist", r.Base)
		p.recovery = commitlog.RecoveryPoint{Offset: -1, Base: -1}
	}
	return nil
}

// checkSegment verifies the i-th segment and its index files, and returns its end offset and last
// epoch.
func (p *partition) checkSegment(i int, epoch int32) (end int64, lastEpoch int32, err error) {
	base := p.bases[i]
	name := p.path(commitlog.FileName(commitlog.FileSegment, base))
	file, err := p.disk.Open(name, 0)
	if err != nil {
		return 0, epoch, err
	}
	defer file.Close()
	scan, err := newSegmentScanner(file)
	if err != nil {
		return 0, epoch, err
	}
	p.report.Files++
	p.report.Bytes += scan.size
	c := &sequenceCheck{
		report: p.report, file: name, start: base, expected: base, epoch: epoch,
		epochs: p.epochs, epochFile: p.path("leader-epoch-checkpoint"), trusted: p.recovery.Offset, logStart: p.start,
	}
	last := i == len(p.bases)-1
	if c.index, err = p.readIndexes(base, scan.size); err != nil {
		return 0, epoch, err
	}
	c.txns = p.txns
	if err := p.checkBatches(scan, c, name, base, last); err != nil {
		return 0, epoch, err
	}
	next := int64(-1)
	if !last {
		next = p.bases[i+1]
	} else if p.recovery.Clean && p.recovery.Base == base && p.recovery.Position == scan.size {
		next = p.recovery.Offset
	}
	end = c.end(next)
	c.index.end()
	c.txns.end(c.damaged)
	if c.gaps > 0 {
		p.report.note(Problem{File: name, Position: -1, Offset: -1}, "%d gaps between offsets, as after compaction", c.gaps)
	}
	return end, c.epoch, nil
}

// checkBatches verifies the segment's batches.
func (p *partition) checkBatches(scan *segmentScanner, c *sequenceCheck, name string, base int64, last bool) error {
	atPoint := p.recovery.Base != base || p.recovery.Position == 0
	for {
		each, err := scan.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		atPoint = atPoint || each.position+each.size == p.recovery.Position
		where := Problem{File: name, Batch: each.number, Position: each.position, Offset: -1}
		if each.zeros {
			p.report.note(where, "%d bytes of zeros at the end", each.size)
			break
		}
		if each.err != nil {
			if each.batch != nil {
				where.Offset = each.batch.BaseOffset()
			}
			hint := ""
			if last && each.position >= p.recovery.Position && each.position+each.size == scan.size && !p.recovery.Clean {
				hint = " (after the recovery point: the next start truncates the log here)"
			}
			p.report.problem(where, "%d bytes: %v%s", each.size, each.err, hint)
			c.broken()
			continue
		}
		p.report.Batches++
		where.Offset = each.batch.BaseOffset()
		l := batchInfoOf(each)
		l.marker = p.checkRecords(where, each.batch)
		c.push(l)
	}
	if !atPoint {
		p.report.file(p.path("recovery-point-checkpoint"), "no batch of segment %d ends at position %d", base, p.recovery.Position)
	}
	return nil
}

// checkRecords verifies the records of a batch with a valid CRC. It returns the batch's transaction
// marker, if any.
func (p *partition) checkRecords(where Problem, batch record.Batch) (marker *record.Marker) {
	last := batch.BaseOffset() - 1
	for r, err := range batch.Skim(decompressedMax) {
		if err == nil && r.Offset <= last {
			err = fmt.Errorf("%w: record at offset %d after %d", record.ErrCorrupt, r.Offset, last)
		}
		if err == nil && batch.IsControl() {
			var m record.Marker
			var known bool
			if m, known, err = record.ParseMarker(r); known {
				marker = &m
			}
		}
		if err != nil {
			p.report.problem(where, "records: %v", err)
			return marker
		}
		last = r.Offset
		p.report.Records++
	}
	return marker
}

// readIndexes reads a segment's index files. It returns nil if broker startup would not trust them.
func (p *partition) readIndexes(base, size int64) (*indexCheck, error) {
	txnName := p.path(commitlog.FileName(commitlog.FileTxnIndex, base))
	trusted := base < p.recovery.Base || base == p.recovery.Base && size == p.recovery.Position
	if !trusted {
		p.txns.segment(txnName, false, nil)
		return nil, nil
	}
	x := newIndexCheck(p.report, base)
	x.optional = base == p.bases[len(p.bases)-1] && commitlog.MayLackIndex(size)
	content, err := p.readIndex(commitlog.FileIndex, base, x)
	if err != nil {
		return nil, err
	}
	entries, left := commitlog.DecodeOffsetIndex(content)
	x.setEntries(p.path(commitlog.FileName(commitlog.FileIndex, base)), entries, len(left))
	if content, err = p.readIndex(commitlog.FileTimeIndex, base, x); err != nil {
		return nil, err
	}
	times, left := commitlog.DecodeTimeIndex(content)
	x.setTimes(p.path(commitlog.FileName(commitlog.FileTimeIndex, base)), times, len(left))
	if content, err = p.readIndex(commitlog.FileTxnIndex, base, x); err != nil {
		return nil, err
	}
	aborted, err := commitlog.DecodeTxnIndex(content, base)
	if err != nil {
		p.report.file(txnName, "%v", err)
	}
	p.txns.segment(txnName, err == nil, aborted)
	return x, nil
}

// readIndex reads an index file. A missing file is a problem, except for the aborted transaction
// index, which few segments have.
func (p *partition) readIndex(kind commitlog.FileKind, base int64, x *indexCheck) ([]byte, error) {
	name := p.path(commitlog.FileName(kind, base))
	content, err := env.ReadFile(p.disk, name, smallFileMax)
	switch {
	case errors.Is(err, fs.ErrNotExist) && (kind == commitlog.FileTxnIndex || x.optional):
		return nil, nil
	case errors.Is(err, fs.ErrNotExist):
		p.report.file(name, "missing; the next start rebuilds it")
		x.markIncomplete()
		return nil, nil
	}
	p.report.Files++
	return content, err
}

// checkOtherFiles verifies producer snapshots and reports index files without a segment.
func (p *partition) checkOtherFiles() error {
	for _, name := range p.names {
		kind, offset := commitlog.KindOf(name)
		switch kind {
		case commitlog.FileIndex, commitlog.FileTimeIndex, commitlog.FileTxnIndex:
			if !p.has(commitlog.FileName(commitlog.FileSegment, offset)) {
				p.report.file(p.path(name), "segment %d does not exist", offset)
			}
		case commitlog.FileSnapshot:
			content, err := env.ReadFile(p.disk, p.path(name), smallFileMax)
			if err != nil {
				return err
			}
			p.report.Files++
			at, _, err := commitlog.DecodeSnapshot(content)
			if err == nil && at != offset {
				err = fmt.Errorf("contains a snapshot for offset %d", at)
			}
			if err != nil {
				p.report.file(p.path(name), "%v", err)
			}
		}
	}
	return nil
}
