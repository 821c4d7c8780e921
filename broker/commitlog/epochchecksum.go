package commitlog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"odradek/broker/record"
)

// The format of the epoch checkpoint is Kafka's and has no room for a checksum, although a wrong
// entry would make followers truncate intact records. So an empty file next to it has the checksum
// in its name, where Open finds it without another read:
//
//	leader-epoch-checkpoint.<Options.Owner>.<CRC-32C in hex>.crc
//
// The file for a new checkpoint is durable before that checkpoint is, and older ones are removed
// afterwards. A log of an earlier release has none, and its checkpoint is trusted.
//
// The owner in the name exposes a directory that was copied over the log of a deleted topic with
// the same name. The old segments and checkpoints could otherwise pass for part of the new log.
// It also exposes a log that was put in the place of another partition's.

const epochChecksumSuffix = ".crc"

// ErrMixed means that a log's directory has files of another log.
var ErrMixed = errors.New("the directory has files of another partition, or of a deleted topic with the same name")

// epochChecksum is what the name of a checksum file says.
type epochChecksum struct{ owner, crc string }

func newEpochChecksum(owner string, content []byte) epochChecksum {
	return epochChecksum{owner, fmt.Sprintf("%08x", crc32.Checksum(content, castagnoli))}
}

func (c epochChecksum) name() string {
	return epochFile + "." + c.owner + "." + c.crc + epochChecksumSuffix
}

func parseEpochChecksum(name string) (c epochChecksum, ok bool) {
	rest, hasPrefix := strings.CutPrefix(name, epochFile+".")
	rest, hasSuffix := strings.CutSuffix(rest, epochChecksumSuffix)
	c.owner, c.crc, ok = strings.Cut(rest, ".")
	return c, hasPrefix && hasSuffix && ok
}

func epochChecksumsAmong(names []string) (found []epochChecksum) {
	for _, name := range names {
		if c, ok := parseEpochChecksum(name); ok {
			found = append(found, c)
		}
	}
	return found
}

// VerifyEpochs returns an error if the content of an epoch checkpoint does not match its checksum.
// names are the entries of the log's directory.
func VerifyEpochs(content []byte, names []string) error {
	stored, crc := epochChecksumsAmong(names), newEpochChecksum("", content).crc
	if len(stored) > 0 && !slices.ContainsFunc(stored, func(c epochChecksum) bool { return c.crc == crc }) {
		return fmt.Errorf("%w: %s: CRC mismatch", errCheckpointDamaged, epochFile)
	}
	return nil
}

// errOutdatedEpochs ends an attempt to open a log whose epoch checkpoint was restored from a backup
// together with its checksum. The later batches would otherwise count as damaged.
var errOutdatedEpochs = errors.New(epochFile + " is older than the segments")

// checkEpochsCurrent returns errOutdatedEpochs if the last trusted batch has a later epoch than the
// checkpoint. It reads that segment only if the checksum of another version exists too.
func (o *opener) checkEpochsCurrent(trusted []*segment) error {
	if len(o.syncer.epochChecksums) < 2 {
		return nil
	}
	for _, s := range slices.Backward(trusted) {
		if s.size == 0 {
			continue
		}
		var last int32
		found, err := headerDigest(s.file, s.size, func(header record.Batch, _ int64) { last = header.PartitionLeaderEpoch() })
		if found.known && last > o.epochs.last() {
			return errOutdatedEpochs
		}
		return err
	}
	return nil
}

// VerifyOwner returns ErrMixed if names, the entries of a log's directory, show that a log with
// another Options.Owner has used it.
func VerifyOwner(owner string, names []string) error {
	for _, c := range epochChecksumsAmong(names) {
		if owner != "" && c.owner != "" && c.owner != owner {
			return fmt.Errorf("%w: see %s. Copy the right log into an empty directory", ErrMixed, c.name())
		}
	}
	return nil
}

// IsOwnedBy reports whether names, the entries of a log's directory, show that only a log with this
// Options.Owner has used it. They show nothing before the log's first checkpoint.
func IsOwnedBy(owner string, names []string) bool {
	found := epochChecksumsAmong(names)
	return len(found) > 0 && !slices.ContainsFunc(found, func(c epochChecksum) bool { return c.owner != owner })
}

// addEpochChecksum creates the checksum file of a checkpoint that is about to be written. The
// caller holds syncLock.
func (sy *syncer) addEpochChecksum(c epochChecksum) error {
	if !slices.Contains(sy.epochChecksums, c) {
		sy.epochChecksums = append(sy.epochChecksums, c)
	}
	if err := sy.createEmpty(c.name()); err != nil || len(sy.epochChecksums) == 1 {
		return err // without an older checksum, a power loss can't cause a mismatch
	}
	return sy.disk.SyncDir(sy.dir)
}

// keepEpochChecksum removes the checksum files other than c. One that remains does no harm, and
// the next call tries again. The caller holds syncLock.
func (sy *syncer) keepEpochChecksum(c epochChecksum) {
	sy.epochChecksums = slices.DeleteFunc(sy.epochChecksums, func(old epochChecksum) bool {
		return old != c && sy.remove(old.name()) == nil
	})
}
