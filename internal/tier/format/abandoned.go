package format

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"odradek/internal/tier/store"
)

// AbandonedSuffix ends the name of the mark MANIFEST.MILLISECONDS.abandoned. At that time, a leader
// has found that the manifest has records which the partition does not, as after a rollback of the
// cluster's disks. Compaction and retention can remove that evidence, so the mark preserves the
// finding. Only its name matters.
const AbandonedSuffix = ".abandoned"

// Abandoned is the mark of an abandoned manifest.
type Abandoned struct {
	// Name and Manifest are the names of the mark and of its manifest.
	Name, Manifest string
	MarkedMs       int64
}

// MarkAbandoned stores the mark of a manifest.
func MarkAbandoned(ctx context.Context, s store.Store, p Partition, manifest string) error {
	key := fmt.Sprintf("%s%s.%d%s", p.Prefix(), manifest, time.Now().UnixMilli(), AbandonedSuffix)
	return store.PutBytes(ctx, s, key, []byte("odradek abandoned 1\n"))
}

// AbandonedAmong returns the marks in a listing of p, in no particular order. Their manifests may
// have been deleted.
func AbandonedAmong(sizes map[string]int64, p Partition) (marks []Abandoned) {
	prefix := p.Prefix()
	for key := range sizes {
		if mark, ok := ParseAbandoned(strings.TrimPrefix(key, prefix)); ok {
			marks = append(marks, mark)
		}
	}
	return marks
}

// ParseAbandoned parses the name of a mark. ok is false if it is another object's.
func ParseAbandoned(name string) (mark Abandoned, ok bool) {
	rest, isMark := strings.CutSuffix(name, AbandonedSuffix)
	dot := strings.LastIndexByte(rest, '.')
	if !isMark || dot < 0 || !hasSuffix(rest[:dot], ManifestSuffix) {
		return Abandoned{}, false
	}
	ms, err := strconv.ParseInt(rest[dot+1:], 10, 64)
	return Abandoned{name, rest[:dot], ms}, err == nil
}
