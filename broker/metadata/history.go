package metadata

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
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

// branchesMax limits the number of history branches that an image lists. Each controller election
// starts a branch. If a node has missed more elections than this, its metadata can't be checked for
// divergence.
const branchesMax = 32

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
// version is so old that its branch may no longer be listed (see branchesMax).
func (i *Image) branchAt(version uint64) (id string, known bool) {
	branches := i.Config(historyResource)
	latest, limit := "", branchKey(version)
	for key := range branches {
		if key <= limit && key > latest {
			latest = key
		}
	}
	return branches[latest], latest != "" || len(branches) < branchesMax
}

// StartBranch returns the records that make the next batch the first of a new branch.
func (i *Image) StartBranch(id string) []Record {
	records := []Record{&ConfigRecord{Resource: historyResource, Key: branchKey(i.Version + 1), Value: id}}
	keys := slices.Sorted(maps.Keys(i.Config(historyResource)))
	for _, key := range keys[:max(len(keys)+1-branchesMax, 0)] {
		records = append(records, &ConfigRecord{Resource: historyResource, Key: key, Remove: true})
	}
	return records
}

// floorResource is the config resource that stores the LeaderEpochFloor, under floorKey.
var floorResource = ConfigResource{Type: 66}

const floorKey = "leader.epoch"

// LeaderEpochFloor returns a leader epoch above all that were in metadata which the quorum has lost,
// or 0 if no node has reported a loss. The epochs below it may have been assigned twice.
func (i *Image) LeaderEpochFloor() int32 {
	value, stored := i.Config(floorResource)[floorKey]
	if !stored {
		return 0
	}
	floor, _ := strconv.ParseInt(value, 10, 32) // only LeaderEpochFloorRecord writes it
	return int32(floor)
}

// LeaderEpochFloorRecord returns the record that sets the LeaderEpochFloor.
func LeaderEpochFloorRecord(floor int32) Record {
	return &ConfigRecord{Resource: floorResource, Key: floorKey, Value: strconv.Itoa(int(floor))}
}
