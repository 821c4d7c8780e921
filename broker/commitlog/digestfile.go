package commitlog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/record"
)

// DigestFile stores the digests of the segments that have gaps. Its lines are the version, one line
// "base next batches records crcs offsets weighted" per segment with its parts (digestparts.go), the
// checksums of the transaction indexes (abortedchecksum.go), the marks of checkpoints (indexmark.go),
// and the CRC-32C of those. A log without the file is accepted as it is.
const DigestFile = "segment-digest-checkpoint"

const (
	digestFileVersion = 3
	checksumLineSize  = 9
	digestFormat      = "%d %d %d %d %d %d %d"
)

// span is the offsets [base, next) of a segment.
type span struct{ base, next int64 }

// encodeDigests returns the file for the segments that end at or before offset end. The caller
// holds mu.
func (sy *syncer) encodeDigests(segments []*segment, end int64) []byte {
	out := sy.appendMarks(fmt.Appendf(nil, "%d\n", digestFileVersion))
	for _, s := range segments {
		if s.nextOffset <= end {
			out = s.appendDigest(out)
		}
	}
	return appendChecksum(sy.producers.damage.appendAbortedChecksums(out, segments, end))
}

// appendDigest appends the lines for the segment's digest, if it needs one.
func (s *segment) appendDigest(out []byte) []byte {
	if !s.needsDigest() {
		return out
	}
	d := s.digest
	return s.appendDigestParts(fmt.Appendf(out, digestFormat+"\n", s.base, s.nextOffset, d.batches, d.records, d.crcs, d.offsets, d.weighted))
}

func decodeDigests(content []byte) (digests map[span]digest, err error) {
	text := content[:max(len(content)-checksumLineSize, 0)]
	if !bytes.Equal(appendChecksum(slices.Clip(text)), content) {
		return nil, fmt.Errorf("%w: %s: CRC mismatch", errCheckpointDamaged, DigestFile)
	}
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	if lines[0] != fmt.Sprint(digestFileVersion) {
		return nil, fmt.Errorf("%w: %s has unsupported version %q", errCheckpointDamaged, DigestFile, lines[0])
	}
	digests = map[span]digest{}
	for _, line := range lines[1:] {
		at, d := span{}, digest{known: true}
		if !scanLine(line, digestFormat, &at.base, &at.next, &d.batches, &d.records, &d.crcs, &d.offsets, &d.weighted) {
			return nil, fmt.Errorf("%w: %s has invalid entry %q", errCheckpointDamaged, DigestFile, line)
		}
		digests[at] = d
	}
	return digests, nil
}

// readDigests returns the stored digests. Those of a damaged file are derived again by the scrub.
func (o *opener) readDigests(names []string) (digests map[span]digest, err error) {
	content, ok, err := o.readListed(DigestFile, names)
	if !ok {
		return nil, err
	}
	o.syncer.hasDigestFile, o.syncer.storedDigests = true, content
	digests, err = decodeDigests(content)
	if err != nil {
		o.logger.Warn("checkpoint unusable", "dir", o.dir, "file", DigestFile)
	}
	return digests, nil
}

// reconcileRecoveryPoint handles a recovery point and a compacted segment of which one is an earlier
// version. The rest of the file would otherwise be truncated like a torn write.
func (o *opener) reconcileRecoveryPoint(digests map[span]digest, sizes []int64) error {
	r := &o.syncer.recovery
	i := o.segmentAt(r.base)
	if i+1 >= len(o.segments) || o.segments[i].base != r.base || sizes[i] < r.position {
		return nil
	}
	next := o.segments[i+1].base
	stored, ok := digests[span{r.base, next}]
	if !ok {
		return nil
	}
	if next == r.offset {
		r.position = sizes[i] // the segment is outdated, which its digest will show
		return nil
	}
	fits := r.position == 0
	found, err := headerDigest(o.segments[i].file, sizes[i], func(header record.Batch, position int64) {
		fits = fits || position+int64(header.Size()) == r.position && header.NextOffset() == r.offset
	})
	if found == stored && !fits {
		o.logger.Warn("recovery point is from before a compaction: recovering the whole log", "dir", o.dir, "offset", r.offset)
		*r, o.audit.promised = nothingTrusted, nil
	}
	return err
}

// writeDigests durably stores the digests of the segments up to offset end, if they have changed. The
// segments in changed take the place of those with the same base offsets.
//
// A compacted log has the file even if it lists nothing, so that a backup that is copied over the
// log replaces it along with the segments. The caller holds syncLock.
func (sy *syncer) writeDigests(end int64, changed ...*segment) error {
	return sy.writeDigestsWith(sy.writeAtomic, end, changed)
}

// writeFinalDigests is writeDigests for a log that is closed without new records. It does not rewrite
// the file merely to drop the mark of the previous recovery point, which precedes the current one.
func (sy *syncer) writeFinalDigests(end int64) error {
	stored := sy.storedDigests
	return sy.writeDigestsWith(func(name string, content []byte) error {
		lines := content[bytes.IndexByte(content, '\n') : len(content)-checksumLineSize]
		if _, err := decodeDigests(stored); err == nil && len(sy.marks) > 0 && bytes.HasSuffix(stored[:len(stored)-checksumLineSize], lines) {
			return nil
		}
		return sy.writeAtomic(name, content)
	}, end, nil)
}

// writeDigestsWith is like writeDigests, but calls write to replace the file.
func (sy *syncer) writeDigestsWith(write func(name string, content []byte) error, end int64, changed []*segment) error {
	sy.mu.RLock()
	content := sy.storedDigests
	needed := sy.hasDigestFile || len(sy.marks) > 0 || sy.config.Load().Compacted || slices.ContainsFunc(changed, (*segment).needsDigest)
	if needed || slices.ContainsFunc(sy.segments, (*segment).needsAbortedChecksum) {
		segments := slices.Clone(sy.segments)
		for _, s := range changed {
			segments[sy.segmentAt(s.base)] = s
		}
		content = sy.encodeDigests(segments, end)
	}
	sy.mu.RUnlock()
	if bytes.Equal(content, sy.storedDigests) {
		return nil
	}
	sy.hasDigestFile, sy.storedDigests = true, nil
	err := write(DigestFile, content)
	if err == nil {
		sy.storedDigests = content
	}
	return err
}
