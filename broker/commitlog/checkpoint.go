package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"

	"odradek/broker/env"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errCheckpointDamaged means that a checkpoint file is not in the format that this version writes.
// Its content can be rebuilt by reading the segments.
var errCheckpointDamaged = errors.New("checkpoint file is damaged")

// recoveryPoint is a position in the log before which everything is known to be intact and durable:
// records, index files, leader epochs and producer snapshots. Everything after it must be verified
// before it is trusted.
type recoveryPoint struct {
	offset   int64
	base     int64 // of the segment that contains offset or ends there
	position int64 // of offset in that segment's file, in bytes
	// clean marks a clean shutdown: both the log and its file durably ended here. If the file still
	// ends here, Open has nothing to verify or sync.
	clean bool
	// noProducers means that the producer state was empty at this point, so no snapshot was
	// written.
	noProducers bool
}

// nothingTrusted stands for the absence of a recovery point: the entire log must be verified.
var nothingTrusted = recoveryPoint{offset: -1, base: -1}

const (
	recoveryFileVersion = 2
	startFileVersion    = 1
)

// encode returns three lines: the version, "offset base position clean no-producers", and the
// CRC-32C of the first two.
func (r recoveryPoint) encode() []byte {
	return appendChecksum(fmt.Appendf(nil, "%d\n%d %d %d %t %t\n", recoveryFileVersion, r.offset, r.base, r.position, r.clean, r.noProducers))
}

func decodeRecoveryPoint(content []byte) (recoveryPoint, error) {
	var version int
	r := nothingTrusted
	line, err := parseChecksummed(recoveryFile, content, &version)
	if err != nil {
		return nothingTrusted, err
	}
	if version != recoveryFileVersion || !scanLine(line, "%d %d %d %t %t", &r.offset, &r.base, &r.position, &r.clean, &r.noProducers) {
		return nothingTrusted, fmt.Errorf("%w: %s is malformed or has unsupported version %d", errCheckpointDamaged, recoveryFile, version)
	}
	return r, nil
}

func encodeStart(offset int64) []byte {
	return appendChecksum(fmt.Appendf(nil, "%d\n%d\n", startFileVersion, offset))
}

func decodeStart(content []byte) (offset int64, err error) {
	var version int
	line, err := parseChecksummed(startFile, content, &version)
	if err != nil {
		return 0, err
	}
	if version != startFileVersion || !scanLine(line, "%d", &offset) || offset < 0 {
		return 0, fmt.Errorf("%w: %s is malformed or has unsupported version %d", errCheckpointDamaged, startFile, version)
	}
	return offset, nil
}

// appendChecksum appends the CRC-32C of text as a line of hexadecimal digits.
func appendChecksum(text []byte) []byte {
	return fmt.Appendf(text, "%08x\n", crc32.Checksum(text, castagnoli))
}

// parseChecksummed verifies the CRC of a three-line checkpoint, stores its version, and returns its
// second line.
func parseChecksummed(name string, content []byte, version *int) (line string, err error) {
	lines := strings.SplitAfter(string(content), "\n")
	if len(lines) != 4 || lines[3] != "" {
		return "", fmt.Errorf("%w: %s has %d lines, want 3", errCheckpointDamaged, name, len(lines)-1)
	}
	var crc uint32
	if !scanLine(strings.TrimSuffix(lines[2], "\n"), "%x", &crc) || crc != crc32.Checksum([]byte(lines[0]+lines[1]), castagnoli) {
		return "", fmt.Errorf("%w: %s: CRC mismatch", errCheckpointDamaged, name)
	}
	if !scanLine(strings.TrimSuffix(lines[0], "\n"), "%d", version) {
		return "", fmt.Errorf("%w: %s: invalid version line", errCheckpointDamaged, name)
	}
	return strings.TrimSuffix(lines[1], "\n"), nil
}

// readCheckpoint reads a file in the log's directory. ok is false if it does not exist.
func (d *directory) readCheckpoint(name string) (content []byte, ok bool, err error) {
	content, err = env.ReadFile(d.disk, d.path(name), checkpointSizeMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return content, err == nil, err
}

// readListed is like readCheckpoint, but skips the read if names, the directory listing, does not
// contain the file.
func (d *directory) readListed(name string, names []string) (content []byte, ok bool, err error) {
	if !slices.Contains(names, name) {
		return nil, false, nil
	}
	return d.readCheckpoint(name)
}

// isLogFile reports whether name is that of a log's file.
func isLogFile(name string) bool {
	kind, _ := KindOf(name)
	return kind != FileUnknown
}

// writeRecoveryPoint makes r durable, together with all changes to the directory. After
// env.ErrNoSpace the old recovery point still applies. The caller holds syncLock.
func (sy *syncer) writeRecoveryPoint(r recoveryPoint) error {
	content := r.encode()
	if err := sy.audit.checkCheckpoints(r, content); err != nil {
		return err
	}
	err := env.WriteFileAtomic(sy.disk, sy.path(recoveryFile), content)
	if err == nil {
		sy.recovery, sy.hasRecoveryFile = r, true
		sy.dropOldMarks()
		return nil
	}
	if there, ok, readErr := sy.readCheckpoint(recoveryFile); readErr != nil || ok && bytes.Equal(there, content) {
		// The new recovery point may have reached the disk. Don't wrap err, because env.ErrNoSpace
		// would tell the caller that the old recovery point still applies.
		return fmt.Errorf("recovery point: %v", err)
	}
	return fmt.Errorf("recovery point: %w", err)
}
