package readstate

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/sim/simstate"
)

// transactions combines what the coordinators and the partitions' logs know about transactions.
type transactions struct {
	coordinated []simstate.Transaction // the latest state of each transactional ID
	unfinished  []unfinished
}

// unfinished is a transaction that has batches in a partition's log, but no marker yet.
type unfinished struct {
	simstate.TransactionPartition
	producer int64
	epoch    int16
}

// addLog adds the unfinished transactions in a partition's log.
func (t *transactions) addLog(p simstate.TopicPartition, log *partitionLog) {
	open := map[int64]unfinished{}
	for _, b := range log.batches {
		if _, started := open[b.ProducerID]; b.Attributes&control != 0 {
			delete(open, b.ProducerID)
		} else if b.Attributes&transactional != 0 && !started {
			open[b.ProducerID] = unfinished{simstate.TransactionPartition{TopicPartition: p, FirstOffset: &b.FirstOffset}, b.ProducerID, b.ProducerEpoch}
		}
	}
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		t.unfinished = append(t.unfinished, open[producer])
	}
}

// addCoordinator adds the transactional IDs in a partition of __transaction_state. now is the
// coordinator's wall-clock time.
func (t *transactions) addCoordinator(log *partitionLog, now time.Time) error {
	latest := map[string]simstate.Transaction{}
	err := log.eachRecord(func(_ *kmsg.RecordBatch, record kmsg.Record) error {
		key, value := kmsg.NewTxnMetadataKey(), kmsg.NewTxnMetadataValue()
		if record.Value == nil && key.ReadFrom(record.Key) == nil {
			delete(latest, key.TransactionalID)
			return nil
		}
		if err := errors.Join(key.ReadFrom(record.Key), value.ReadFrom(record.Value)); err != nil {
			return err
		}
		state := simstate.Transaction{ID: &key.TransactionalID, ProducerID: value.ProducerID, ProducerEpoch: value.ProducerEpoch, State: value.State.String()}
		if value.State == kmsg.TransactionStateOngoing || value.State == kmsg.TransactionStatePrepareCommit || value.State == kmsg.TransactionStatePrepareAbort {
			state.Age = new(chaos.Duration(now.Sub(time.UnixMilli(value.StartTimestamp)).Truncate(time.Millisecond)))
			for _, topic := range value.Topics {
				for _, index := range topic.Partitions {
					state.Partitions = append(state.Partitions, simstate.TransactionPartition{TopicPartition: simstate.TopicPartition{Topic: topic.Topic, Index: index}})
				}
			}
		}
		latest[key.TransactionalID] = state
		return nil
	})
	for _, id := range slices.Sorted(maps.Keys(latest)) {
		t.coordinated = append(t.coordinated, latest[id])
	}
	return err
}

// list returns the open transactions, sorted by producer ID. It includes hanging transactions,
// which are open in a log although their coordinator has completed or forgotten them.
func (t *transactions) list() []simstate.Transaction {
	all := append([]simstate.Transaction{}, t.coordinated...)
	for _, u := range t.unfinished {
		i := slices.IndexFunc(all, func(other simstate.Transaction) bool { return other.ProducerID == u.producer })
		if i < 0 {
			i, all = len(all), append(all, simstate.Transaction{ProducerID: u.producer, ProducerEpoch: u.epoch, State: "unknown"})
		}
		if j := slices.IndexFunc(all[i].Partitions, func(p simstate.TransactionPartition) bool { return p.TopicPartition == u.TopicPartition }); j >= 0 {
			all[i].Partitions[j] = u.TransactionPartition
		} else {
			all[i].Partitions = append(all[i].Partitions, u.TransactionPartition)
		}
	}
	all = slices.DeleteFunc(all, func(t simstate.Transaction) bool { return t.Age == nil && len(t.Partitions) == 0 })
	slices.SortStableFunc(all, func(a, b simstate.Transaction) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return all
}
