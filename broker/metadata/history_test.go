package metadata

import (
	"fmt"
	"testing"

	"odradek/broker/base/aging"
)

// extend applies a batch that starts a branch, unless id is empty.
func extend(t *testing.T, image *Image, id string) *Image {
	t.Helper()
	batch := Batch{BaseVersion: image.Version, Records: []Record{&ProducerIDsRecord{Next: image.NextProducerID + 1}}}
	if id != "" {
		batch.Records = append(batch.Records, image.StartBranch(id)...)
	}
	next, _, err := image.Apply(batch)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestContainsAcceptsOnlyAncestors(t *testing.T) {
	released := extend(t, NewImage(), "") // written by a release without branches
	backup := extend(t, released, "a")
	lost := extend(t, backup, "")
	lostAfterElection := extend(t, backup, "b")
	restored := extend(t, extend(t, backup, "c"), "")

	for name, c := range map[string]struct {
		image *Image
		want  bool
	}{
		"empty": {NewImage(), true}, "before branches": {released, true}, "backup": {backup, true}, "itself": {restored, true},
		"lost": {lost, false}, "lost after an election": {lostAfterElection, false}, "later": {extend(t, restored, ""), false},
		"lost before branches": {extend(t, released, ""), false},
	} {
		if got := restored.Contains(c.image.Position()); got != c.want {
			t.Errorf("%s: Contains(%+v) is %v, want %v", name, c.image.Position(), got, c.want)
		}
	}
}

func TestOldBranchesAreRemovedAndTrusted(t *testing.T) {
	first := extend(t, NewImage(), "first")
	image := first
	for n := range 2 * aging.BranchesMax.Value() {
		image = extend(t, image, fmt.Sprint(n))
	}
	image, err := DecodeSnapshot(AppendSnapshot(nil, image))
	if err != nil {
		t.Fatal(err)
	}
	if got := len(image.Config(historyResource)); got != aging.BranchesMax.Value() || !image.Contains(first.Position()) {
		t.Errorf("got %d branches, want %d; contains its first image: %v", got, aging.BranchesMax.Value(), image.Contains(first.Position()))
	}
	if other := (Position{image.Version - 1, "other"}); image.Contains(other) {
		t.Errorf("Contains(%+v) = true for another branch, want false", other)
	}
}

func TestHistoryLacksOnlyVersionsOfAnotherBranch(t *testing.T) {
	backup := extend(t, extend(t, NewImage(), "a"), "")
	restored := extend(t, extend(t, backup, "c"), "")
	forgetful := backup
	for n := range aging.BranchesMax.Value() {
		forgetful = extend(t, forgetful, fmt.Sprint("b", n))
	}
	for name, c := range map[string]struct {
		history History
		version uint64
		want    bool
	}{
		"shared":                 {extend(t, backup, "b").History(), backup.Version, false},
		"after another election": {extend(t, backup, "b").History(), restored.Version, true},
		"after the backup":       {extend(t, backup, "").History(), restored.Version, true},
		"no longer listed":       {forgetful.History(), backup.Version, false},
		"an earlier release":     {"", restored.Version, false},
	} {
		if got := c.history.Lacks(restored, c.version); got != c.want {
			t.Errorf("%s: %q.Lacks(%d) is %v, want %v", name, c.history, c.version, got, c.want)
		}
	}
}
