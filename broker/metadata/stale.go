package metadata

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// staleResource returns the config resource that stores the stale replicas of a topic, like
// historyResource. Each key is a partition index. The value is a partition epoch followed by node
// IDs, separated by spaces.
//
// An entry is valid only in its partition epoch, because the controller of an earlier release
// changes partitions without updating their entries.
func staleResource(topicID UUID) ConfigResource {
	return ConfigResource{Type: 67, Name: FormatID(topicID)}
}

// StaleReplicas returns the replicas that are known to have been outside a partition's ISR and ELR
// since it could last commit records. They are recorded only while the ISR has fewer than
// min.insync.replicas members.
func (i *Image) StaleReplicas(topicID UUID, index, partitionEpoch int32) (nodes []int32) {
	epoch, list, _ := strings.Cut(i.Config(staleResource(topicID))[strconv.Itoa(int(index))], " ")
	if epoch != strconv.Itoa(int(partitionEpoch)) {
		return nil
	}
	for text := range strings.FieldsSeq(list) {
		node, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return nil
		}
		nodes = append(nodes, int32(node))
	}
	return nodes
}

// StaleReplicasRecord returns the record that sets a partition's StaleReplicas, or nil if the image
// needs no change.
func (i *Image) StaleReplicasRecord(topicID UUID, index, partitionEpoch int32, nodes []int32) Record {
	resource, key, value := staleResource(topicID), strconv.Itoa(int(index)), ""
	if len(nodes) > 0 {
		fields := []string{strconv.Itoa(int(partitionEpoch))}
		for _, node := range nodes {
			fields = append(fields, strconv.Itoa(int(node)))
		}
		value = strings.Join(fields, " ")
	}
	if i.Config(resource)[key] == value {
		return nil
	}
	return &ConfigRecord{Resource: resource, Key: key, Value: value, Remove: value == ""}
}

// RemoveStaleReplicas returns the records that remove the StaleReplicas of all partitions of a topic.
func (i *Image) RemoveStaleReplicas(topicID UUID) (records []Record) {
	resource := staleResource(topicID)
	for _, key := range slices.Sorted(maps.Keys(i.Config(resource))) {
		records = append(records, &ConfigRecord{Resource: resource, Key: key, Remove: true})
	}
	return records
}
