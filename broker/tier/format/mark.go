package format

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"odradek/broker/tier/store"
)

// MarkSuffix ends the name of a damage mark, OBJECT.RANDOM.damaged. OBJECT is the name of a .log
// object, which stands for its index too, or that of a manifest, which stands for its pages too.
//
// A listing does not show that an object is corrupt, and a replica's memory does not outlast a
// restart or reach the leader. A replica that finds such damage therefore stores a mark. Only its
// name matters, and it is only a suspicion: its reader downloads the objects.
const MarkSuffix = ".damaged"

// SaveMark stores a damage mark for the object with the given name.
func SaveMark(ctx context.Context, s store.Store, p Partition, object string) error {
	key := fmt.Sprintf("%s%s.%016x%s", p.Prefix(), object, rand.Uint64(), MarkSuffix)
	return store.PutBytes(ctx, s, key, []byte("odradek damaged 1\n"))
}

// MarksAmong returns the sorted names of the damage marks in a listing of p, by the name of the
// object that they are about.
func MarksAmong(sizes map[string]int64, p Partition) map[string][]string {
	marks, prefix := map[string][]string{}, p.Prefix()
	for key := range sizes {
		name := strings.TrimPrefix(key, prefix)
		rest, isMark := strings.CutSuffix(name, MarkSuffix)
		if !isMark {
			continue
		}
		object := rest[:max(strings.LastIndexByte(rest, '.'), 0)]
		if _, ok := ParseName(object); ok {
			marks[object] = append(marks[object], name)
		}
	}
	for _, names := range marks {
		slices.Sort(names)
	}
	return marks
}
