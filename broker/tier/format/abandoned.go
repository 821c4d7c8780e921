package format

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/broker/tier/store"
)

// AbandonedSuffix ends the name of the mark MILLISECONDS.abandoned. At that time, a leader has found
// objects with records that the partition lacks, as after a rollback of the cluster's disks.
// Compaction and retention can remove that evidence, so the mark preserves the finding.
//
// An operator gives those records up by renaming the mark to end in DiscardedSuffix. A deletion would
// not do, because the store can lose an object.
const (
	AbandonedSuffix = ".abandoned"
	DiscardedSuffix = ".discarded"
)

// Abandoned is the mark of a history that the partition has left.
type Abandoned struct {
	Name      string `json:"-"`
	MarkedMs  int64  `json:"-"`
	Discarded bool   `json:"-"`
	// Own names the objects that only this history may use, and Shared its other objects. Both are
	// sorted, and are empty if the mark is corrupt.
	Own    []string `json:"own"`
	Shared []string `json:"shared"`
	// SharedEnd is an offset before which both histories have the same records.
	SharedEnd int64 `json:"shared_end"`
}

// Save stores a as a new mark.
func (a *Abandoned) Save(ctx context.Context, s store.Store, p Partition) error {
	a.MarkedMs = time.Now().UnixMilli()
	a.Name = fmt.Sprint(a.MarkedMs, AbandonedSuffix)
	return saveDocument(ctx, s, p.Prefix()+a.Name, "abandoned", a)
}

// DiscardedName returns the name with which the mark counts as discarded.
func (a Abandoned) DiscardedName() string { return fmt.Sprint(a.MarkedMs, DiscardedSuffix) }

// ParseAbandoned parses the name of a mark. ok is false if it is another object's.
func ParseAbandoned(name string) (mark Abandoned, ok bool) {
	digits, suffix, _ := strings.Cut(name, ".")
	ms, err := strconv.ParseInt(digits, 10, 64)
	mark = Abandoned{Name: name, MarkedMs: ms, Discarded: "."+suffix == DiscardedSuffix}
	return mark, err == nil && strconv.FormatInt(ms, 10) == digits && (mark.Discarded || "."+suffix == AbandonedSuffix)
}

// LoadAbandoned downloads the marks in a listing of p, the oldest first.
func LoadAbandoned(ctx context.Context, s store.Store, p Partition, sizes map[string]int64) (marks []Abandoned, err error) {
	prefix := p.Prefix()
	for key := range sizes {
		if !strings.HasSuffix(key, AbandonedSuffix) && !strings.HasSuffix(key, DiscardedSuffix) {
			continue
		}
		if mark, ok := ParseAbandoned(strings.TrimPrefix(key, prefix)); ok {
			_, mark.Discarded = sizes[prefix+mark.DiscardedName()] // it may have been copied instead of renamed
			marks = append(marks, mark)
		}
	}
	slices.SortFunc(marks, func(a, b Abandoned) int {
		return cmp.Or(cmp.Compare(a.MarkedMs, b.MarkedMs), cmp.Compare(a.Name, b.Name))
	})
	for i := range marks {
		if _, err := UnlessDamaged(func() (bool, error) {
			return true, loadDocument(ctx, s, prefix+marks[i].Name, "abandoned", &marks[i])
		}); err != nil {
			return nil, err
		}
	}
	return marks, nil
}

// OmitAbandoned removes the objects that only an abandoned history may use from a listing of p, and
// returns the marks.
func OmitAbandoned(ctx context.Context, s store.Store, p Partition, sizes map[string]int64) ([]Abandoned, error) {
	marks, err := LoadAbandoned(ctx, s, p, sizes)
	for _, mark := range marks {
		for _, name := range mark.Own {
			delete(sizes, p.Prefix()+name)
		}
	}
	return marks, err
}
