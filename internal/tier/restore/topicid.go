package restore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"

	"odradek/internal/tier/backup"
)

// A restored topic gets a new ID. Its first half is random, so that restoring a topic again after
// its deletion never reuses an ID. Its second half is a hash of the original's ID, the new name and
// the target, by which a rerun recognizes the topics and objects of an earlier run.

func copyMark(original backup.TopicID, name string, target backup.Series) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %s", original, name, target))
	return sum[:8]
}

// newCopyID returns an ID for a copy of original, with the given name, in the target cluster.
func newCopyID(original backup.TopicID, name string, target backup.Series) (id backup.TopicID) {
	copy(id[8:], copyMark(original, name, target))
	for {
		binary.BigEndian.PutUint64(id[:], rand.Uint64())
		if !strings.HasPrefix(id.String(), "-") { // as in Kafka, because it would look like a flag
			return id
		}
	}
}

// isCopy reports whether newCopyID has returned id for the other arguments.
func isCopy(id, original backup.TopicID, name string, target backup.Series) bool {
	return bytes.Equal(id[8:], copyMark(original, name, target))
}
