package metadata

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/base/aging"
)

// A version alone does not identify an image. A quorum that is restored from a backup reuses the
// versions after the backup for different changes. Raft terms repeat in the same way.
//
// So the history is divided into branches. The first batch of every active controller starts a
// branch with a random ID. An image lists its latest branches with their first versions, much as a
// partition's log lists its leader epochs.
//
// After a restore, the controller starts a branch at a version that other nodes have already
// reached on an earlier branch. This mismatch reveals that those nodes have metadata which the
// quorum has lost.

// historyResource is the config resource that stores the branches of the metadata history. Configs
// are used because earlier releases preserve them without interpreting them. Each key is a branch's
// zero-padded first version, and the value is the branch's ID.
var historyResource = ConfigResource{Type: 65}

func branchKey(version uint64) string { return fmt.Sprintf("%020d", version) }

// Position identifies an image within the history of a cluster.
type Position struct {
	Version uint64
	// Branch is the random ID of the history branch that contains Version. Every active controller
	// starts a new branch with its first batch. Branch is empty if only releases without branches
	// have written to the log so far.
	Branch string
}

// Position returns the position of the image.
func (i *Image) Position() Position {
	branch, _ := i.branchAt(i.Version)
	return Position{i.Version, branch}
}

// Contains reports whether position p is part of this image's history: the image is at p, or was
// derived from the image at p.
func (i *Image) Contains(p Position) bool {
	branch, known := i.branchAt(p.Version)
	return p.Version <= i.Version && (!known || branch == p.Branch)
}

// branchAt returns the ID of the history branch that a version belongs to. known is false if the
// version is so old that its branch may no longer be listed (see aging.BranchesMax).
func (i *Image) branchAt(version uint64) (id string, known bool) {
	branches := i.Config(historyResource)
	latest, limit := "", branchKey(version)
	for key := range branches {
		if key <= limit && key > latest {
			latest = key
		}
	}
	return branches[latest], latest != "" || len(branches) < aging.BranchesMax.Value()
}

// StartBranch returns the records that make the next batch the first of a new branch.
func (i *Image) StartBranch(id string) []Record {
	records := []Record{&ConfigRecord{Resource: historyResource, Key: branchKey(i.Version + 1), Value: id}}
	keys := slices.Sorted(maps.Keys(i.Config(historyResource)))
	for _, key := range keys[:len(keys)+1-aging.BranchesMax.Cap(len(keys)+1)] {
		records = append(records, &ConfigRecord{Resource: historyResource, Key: key, Remove: true})
	}
	return records
}

// History lists the branches of an image, for a node that has another image. It has the text
// "version=ID," for each of them.
type History string

// History returns the branches that the image lists.
func (i *Image) History() History {
	var text strings.Builder
	branches := i.Config(historyResource)
	for _, key := range slices.Sorted(maps.Keys(branches)) {
		text.WriteString(strings.TrimLeft(key, "0") + "=" + branches[key] + ",")
	}
	return History(text.String())
}

// Lacks reports whether h certainly has another branch at a version than the image.
func (h History) Lacks(i *Image, version uint64) bool {
	theirs := ""
	for entry := range strings.SplitSeq(string(h), ",") {
		text, id, _ := strings.Cut(entry, "=")
		if first, err := strconv.ParseUint(text, 10, 64); err == nil && first <= version {
			theirs = id
		}
	}
	own, _ := i.branchAt(version)
	return own != "" && theirs != "" && own != theirs
}
