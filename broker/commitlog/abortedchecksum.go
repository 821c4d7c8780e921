package commitlog

import (
	"fmt"
	"strings"
)

// A transaction index has Kafka's format, without a checksum, and a missing one looks like a
// segment without aborted transactions. Verifying it against the batches reads the whole segment.
// To avoid that after a restart, DigestFile has a line for each segment whose aborted transactions
// are known to be correct, even if there are none:
//
//	base -1 next size first-batch-CRC count checksum
//
// An index that matches its line is used as it is. Any other index is verified against the batches,
// so a missing or outdated line only costs time. Release 0.4.0 parses the line as the digest of a
// segment that ends at offset -1, and ignores it.
const abortedChecksumFormat = "%d -1 %d %d %d %d %d\n"

// abortedChecksumLine returns the line for the segment's current state.
func (s *segment) abortedChecksumLine() string {
	var sum uint64
	for _, block := range s.aborted.blocks {
		sum += block.checksum
	}
	return fmt.Sprintf(abortedChecksumFormat, s.base, s.nextOffset, s.size, s.firstCRC, s.aborted.count, int64(sum))
}

// needsAbortedChecksum reports whether the segment justifies creating DigestFile, which costs two
// more fsyncs whenever the recovery point advances.
func (s *segment) needsAbortedChecksum() bool {
	return s.size > fullScanBytesMax && s.inherited.abortedConfirmed()
}

// appendAbortedChecksums appends the lines of the segments that end at or before offset end. It
// appends none if the log lacks segments or has had damage since Open, because that may have
// affected the aborted transactions of any later segment. The caller holds mu.
func (t *damageTracker) appendAbortedChecksums(out []byte, segments []*segment, end int64) []byte {
	if !t.trustsAborted() {
		return out
	}
	for _, s := range segments {
		if s.size > 0 && s.nextOffset <= end && s.inherited.abortedConfirmed() {
			out = append(out, s.abortedChecksumLine()...)
		}
	}
	return out
}

func (t *damageTracker) trustsAborted() bool { return !t.everDamaged && t.missingStart >= t.missingEnd }

// matchAbortedChecksums marks the segments whose aborted transactions match their stored lines.
func (o *opener) matchAbortedChecksums(trusted []*segment) {
	stored := map[string]bool{}
	for line := range strings.Lines(string(o.syncer.storedDigests)) {
		stored[line] = true
	}
	for _, s := range trusted {
		s.inherited.checksumMatched = stored[s.abortedChecksumLine()]
	}
}
