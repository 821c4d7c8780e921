package kept

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/metadata"
)

// A transaction that is open when its topic is deleted gets no marker there. Its coordinator stores
// the outcome instead, and the first leader after a restore writes the marker.
//
// The topic may be deleted or renamed again before every partition has committed those markers, and
// the controller can't tell whether it has. So each deletion inherits the outcomes of the earlier
// ones, which are numbered from 0:
//
//	earlier/N/txn/ID/EPOCH  an outcome
//	earlier/N/partition/P   the partition's LeaderEpoch at that deletion
//
// The leader epochs are needed because transactions of version 1 share a producer epoch. An earlier
// outcome must not apply to a transaction that started after the restore.

const outcomePrefix = "txn/"

// Outcome is the end of a transaction whose markers may not have reached a deleted topic.
type Outcome struct {
	ProducerID int64
	// Epoch is the producer epoch of the transaction's records.
	Epoch     int16
	Committed bool
}

func (o Outcome) key() string { return fmt.Sprintf("%s%d/%d", outcomePrefix, o.ProducerID, o.Epoch) }

func earlierKey(deletion int, key string) string { return fmt.Sprintf("earlier/%d/%s", deletion, key) }

// earlierDeletions returns the number of earlier deletions that have outcomes.
func (t Topic) earlierDeletions() (n int) {
	for t.keys[earlierKey(n, partitionKey(0))] != "" {
		n++
	}
	return n
}

// Committed reports whether a transaction that is open in a partition's log is known to have
// committed. leaderEpoch is that of its first record.
func (t Topic) Committed(index, leaderEpoch int32, producerID int64, epoch int16) bool {
	key := Outcome{ProducerID: producerID, Epoch: epoch}.key()
	for n := range t.earlierDeletions() {
		outcome, lastEpoch := t.keys[earlierKey(n, key)], earlierKey(n, partitionKey(index))
		if outcome != "" && t.keys[lastEpoch] != "" && int64(leaderEpoch) <= t.number(lastEpoch) {
			return outcome == "commit"
		}
	}
	return t.keys[key] == "commit"
}

// OutcomeRecord returns the record that stores an outcome, or nil if none is needed. Transactions
// of version 1 share an epoch. The first outcome counts, because the later transactions have started
// after the deletion.
func (t Topic) OutcomeRecord(o Outcome) metadata.Record {
	switch {
	case !t.IsKept(), t.keys[o.key()] != "":
		return nil
	case o.Committed:
		return t.set(o.key(), "commit")
	}
	return t.set(o.key(), "abort")
}

// InheritedOutcomeRecords returns the records that pass all outcomes on to the topic's next deletion.
func (t Topic) InheritedOutcomeRecords() (records []metadata.Record) {
	n, hasOutcomes := t.earlierDeletions(), false
	for _, key := range slices.Sorted(maps.Keys(t.keys)) {
		if strings.HasPrefix(key, "earlier/") {
			records = append(records, t.set(key, t.keys[key]))
		} else if strings.HasPrefix(key, outcomePrefix) {
			records, hasOutcomes = append(records, t.set(earlierKey(n, key), t.keys[key])), true
		}
	}
	for index := int32(0); hasOutcomes && index < t.Partitions(); index++ {
		records = append(records, t.set(earlierKey(n, partitionKey(index)), t.Partition(index).LeaderEpoch))
	}
	return records
}
