// Package kept stores the deleted topics that can be restored in the metadata. It does no I/O.
//
// A deletion is treated like the loss of all of a topic's nodes. Each partition is kept without a
// leader, with its last in-sync replicas as eligible leader replicas, and the nodes rename its
// logs. A restore adds the partitions again under the same topic ID. The replicas then report their
// logs, and an ordinary election finds one that has every committed record.
//
// A [Topic] is a config resource whose name is the topic ID, with these keys:
//
//	name            the name at the deletion
//	deleted.ms      Unix time on the active controller
//	expires.ms      when the controller removes the resource, and the nodes erase the logs
//	partitions      their number
//	partition/N     a Partition as JSON
//	config/KEY      a setting
//	txn/ID/EPOCH    "commit" or "abort": the outcome of a transaction that ended after the deletion
//	earlier/N/...   the outcomes of the topic's earlier deletions; see outcomes.go
//	restored.ms     set once the topic exists again
//	renamed         set if one batch has deleted and restored it; see rename.go
//	merged          set if it was restored under a hold; see hold.go
//	displaced.from  the name that it has ceded to a restored topic
//	displaced.by    the ID of that topic
//	displaced.claim the changes.Claim of the last append, as JSON
//	displaced.ms    when it ceded that name, if it has been deleted since
//	displaced.done  set once its records have been appended to the restored topic
//	former.mirror   set if it was a mirror topic until it was restored under another name
//
// A restored topic retains its resource, without the settings, for the leaders and coordinators
// that have yet to act on it.
package kept

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/metadata"
)

const resourceType int8 = 72

// Topic is the last deletion of a topic. The zero value is that of a topic without one.
type Topic struct {
	ID   metadata.UUID
	keys map[string]string
}

// Partition is the state of a deleted partition; see metadata.Partition.
type Partition struct {
	Replicas        []int32 `json:"replicas"`
	Adding          []int32 `json:"adding,omitempty"`
	Removing        []int32 `json:"removing,omitempty"`
	ELR             []int32 `json:"elr,omitempty"`
	LastInSync      []int32 `json:"lastInSync,omitempty"`
	LastKnownLeader int32   `json:"lastKnownLeader"`
	// LeaderEpoch is not below that of any record from before the deletion, and is below that of all
	// records from after the restore.
	LeaderEpoch    int32 `json:"leaderEpoch"`
	PartitionEpoch int32 `json:"partitionEpoch"`
}

// Find returns the last deletion of a topic.
func Find(img *metadata.Image, id metadata.UUID) Topic {
	t := Topic{ID: id}
	t.keys = img.Config(t.resource())
	return t
}

// All returns the topics that are kept or restored.
func All(img *metadata.Image) iter.Seq[Topic] {
	return func(yield func(Topic) bool) {
		for resource, keys := range img.ConfigsOfType(resourceType) {
			if id, err := metadata.ParseID(resource.Name); err == nil && !yield(Topic{id, keys}) {
				return
			}
		}
	}
}

// Latest returns the kept topic that was last deleted under a name, or the zero value.
func Latest(img *metadata.Image, name string) (latest Topic) {
	for t := range All(img) {
		if t.IsKept() && t.Name() == name && t.DeletedMs() >= latest.DeletedMs() {
			latest = t
		}
	}
	return latest
}

// PartitionCounts returns the number of partitions of each topic that exists or is kept.
func PartitionCounts(img *metadata.Image) map[metadata.UUID]int32 {
	counts := map[metadata.UUID]int32{}
	for topic := range All(img) {
		counts[topic.ID] = topic.Partitions()
	}
	for topic := range img.AllTopics() {
		counts[topic.ID] = int32(len(topic.Partitions))
	}
	return counts
}

// Changed returns the IDs of the topics whose deletions a delta adds, changes or removes.
func Changed(delta *metadata.Delta) (ids []metadata.UUID) {
	for _, resource := range delta.Configs {
		if resource.Type != resourceType {
			continue
		}
		if id, err := metadata.ParseID(resource.Name); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Exists reports whether the topic is kept or restored.
func (t Topic) Exists() bool { return len(t.keys) > 0 }

// IsKept reports whether the topic is deleted and can be restored.
func (t Topic) IsKept() bool { return t.Exists() && !t.IsRestored() }

// IsRestored reports whether the topic exists again.
func (t Topic) IsRestored() bool { return t.keys["restored.ms"] != "" }

// Name returns the name that the topic had when it was deleted.
func (t Topic) Name() string { return t.keys["name"] }

// DeletedMs returns the time of the deletion.
func (t Topic) DeletedMs() int64 { return t.number("deleted.ms") }

// ExpiresMs returns the time until which the topic is kept.
func (t Topic) ExpiresMs() int64 { return t.number("expires.ms") }

// RestoredMs returns the time of the restore.
func (t Topic) RestoredMs() int64 { return t.number("restored.ms") }

// Partitions returns the number of partitions at the deletion.
func (t Topic) Partitions() int32 { return int32(min(t.number("partitions"), int64(len(t.keys)))) }

func (t Topic) number(key string) int64 {
	n, _ := strconv.ParseInt(t.keys[key], 10, 64)
	return max(n, 0)
}

// Partition returns the state of a partition, which has no replicas if it is unknown.
func (t Topic) Partition(index int32) (p Partition) {
	if json.Unmarshal([]byte(t.keys[partitionKey(index)]), &p) != nil {
		return Partition{}
	}
	return p
}

func partitionKey(index int32) string { return fmt.Sprint("partition/", index) }

// Configs returns a copy of a kept topic's settings.
func (t Topic) Configs() map[string]string {
	configs := map[string]string{}
	for key, value := range t.keys {
		if name, ok := strings.CutPrefix(key, "config/"); ok {
			configs[name] = value
		}
	}
	return configs
}

// KeepRecords returns the records that keep a topic, whose earlier deletion must have been forgotten.
func KeepRecords(topic *metadata.Topic, configs map[string]string, partitions []Partition, deletedMs, expiresMs int64) []metadata.Record {
	t := Topic{ID: topic.ID}
	records := []metadata.Record{t.set("name", topic.Name), t.set("deleted.ms", deletedMs), t.set("expires.ms", expiresMs), t.set("partitions", len(partitions))}
	for index, partition := range partitions {
		records = append(records, t.PartitionRecord(int32(index), partition))
	}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		records = append(records, t.set("config/"+key, configs[key]))
	}
	return records
}

// PartitionRecord returns the record that stores the state of a partition.
func (t Topic) PartitionRecord(index int32, p Partition) metadata.Record {
	text, _ := json.Marshal(p) // it has only numbers
	return t.set(partitionKey(index), string(text))
}

// RestoreRecords returns the records that mark the topic as restored.
func (t Topic) RestoreRecords(nowMs int64) []metadata.Record {
	return append(t.remove("config/"), t.set("restored.ms", nowMs))
}

// ForgetRecords returns the records that remove the deletion.
func (t Topic) ForgetRecords() []metadata.Record { return t.remove("") }

func (t Topic) resource() metadata.ConfigResource {
	return metadata.ConfigResource{Type: resourceType, Name: metadata.FormatID(t.ID)}
}

func (t Topic) set(key string, value any) metadata.Record {
	return &metadata.ConfigRecord{Resource: t.resource(), Key: key, Value: fmt.Sprint(value)}
}

func (t Topic) remove(prefix string) (records []metadata.Record) {
	for _, key := range slices.Sorted(maps.Keys(t.keys)) {
		if strings.HasPrefix(key, prefix) {
			records = append(records, &metadata.ConfigRecord{Resource: t.resource(), Key: key, Remove: true})
		}
	}
	return records
}
