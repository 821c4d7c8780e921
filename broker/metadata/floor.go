package metadata

import "strconv"

// floorResource is the config resource that stores the leader epoch floors, like historyResource.
// Each key is a node ID, or AllNodes.
var floorResource = ConfigResource{Type: 66}

// AllNodes stands for the whole cluster in LeaderEpochFloor.
const AllNodes int32 = -1

// LeaderEpochFloor returns a leader epoch above all that a node had in metadata which the quorum has
// lost, or 0 if the node has reported no loss. The epochs below it may have been assigned twice.
func (i *Image) LeaderEpochFloor(node int32) int32 {
	floors := i.Config(floorResource)
	if len(floors) == 0 {
		return 0
	}
	floor, _ := strconv.ParseInt(floors[strconv.Itoa(int(node))], 10, 32) // 0 if there is none
	return int32(floor)
}

// LeaderEpochFloorRecord returns the record that sets a LeaderEpochFloor.
func LeaderEpochFloorRecord(node, floor int32) Record {
	return &ConfigRecord{Resource: floorResource, Key: strconv.Itoa(int(node)), Value: strconv.Itoa(int(floor))}
}
