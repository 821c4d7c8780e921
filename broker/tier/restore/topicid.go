package restore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"odradek/broker/tier/backup"
)

// A restored topic gets a new ID. Its first half is random, so that restoring a topic again after
// its deletion never reuses an ID. Its second half is a hash of the original's ID, the new name and
// the target, by which a rerun recognizes the topics and objects of an earlier run. Its last two bytes
// also depend on the history, because a rollback leaves two of the same original.

func copyMark(original backup.TopicID, name string, target backup.Series) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %s", original, name, target))
	return sum[:8]
}

// copyMark returns the second half of the ID of t's copies.
func (t *Topic) copyMark(target backup.Series) []byte {
	mark := copyMark(t.SourceID, t.Name, target)
	if t.abandonedMs > 0 {
		binary.BigEndian.PutUint16(mark[6:], binary.BigEndian.Uint16(mark[6:])^uint16(1+t.abandonedMs%math.MaxUint16))
	}
	return mark
}

// newCopyID returns an ID for a copy of t in the target cluster.
func (t *Topic) newCopyID(target backup.Series) (id backup.TopicID) {
	copy(id[8:], t.copyMark(target))
	for {
		binary.BigEndian.PutUint64(id[:], rand.Uint64())
		if !strings.HasPrefix(id.String(), "-") { // as in Kafka, because it would look like a flag
			return id
		}
	}
}

// hasCopyID reports whether id is that of a copy of t, with the same history.
func (t *Topic) hasCopyID(id backup.TopicID, target backup.Series) bool {
	return bytes.Equal(id[8:], t.copyMark(target))
}

// isCopy reports whether id is that of a copy of any history of original.
func isCopy(id, original backup.TopicID, name string, target backup.Series) bool {
	return bytes.Equal(id[8:14], copyMark(original, name, target)[:6])
}
