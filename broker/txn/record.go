package txn

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// These are the versions that are written. Version 0 values can also be read.
const (
	keyVersion   = 0
	valueVersion = 1
)

var errMalformed = errors.New("txn: malformed record")

func keyOf(id string) []byte {
	key := kmsg.TxnMetadataKey{Version: keyVersion, TransactionalID: id}
	return key.AppendTo(nil)
}

func tombstone(id string) coord.Record { return coord.Record{Key: keyOf(id)} }

// record encodes the transaction as a log record.
func (t *transaction) record() coord.Record {
	value := kmsg.NewTxnMetadataValue()
	value.Version, value.ProducerID, value.ProducerEpoch, value.TimeoutMillis = valueVersion, t.producer, t.epoch, t.timeoutMs
	value.State, value.StartTimestamp, value.LastUpdateTimestamp = t.state, t.startMs, t.updatedMs
	value.PreviousProducerID, value.NextProducerID, value.ClientTransactionVersion = t.previous, t.next, t.version
	if t.state != Empty {
		value.Topics = []kmsg.TxnMetadataValueTopic{} // Kafka accepts null only in the Empty state
	}
	for _, p := range t.sortedPartitions() {
		if n := len(value.Topics); n == 0 || value.Topics[n-1].Topic != p.Topic {
			value.Topics = append(value.Topics, kmsg.TxnMetadataValueTopic{Topic: p.Topic})
		}
		last := &value.Topics[len(value.Topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
	return coord.Record{Key: keyOf(t.id), Value: value.AppendTo(nil)}
}

// Replay implements coord.Machine.
func (m *Machine) Replay(r coord.Record) error {
	if len(r.Key) < 2 {
		return fmt.Errorf("%w: key is too short (%d bytes)", errMalformed, len(r.Key))
	}
	if version := int16(binary.BigEndian.Uint16(r.Key)); version != keyVersion {
		return nil // written by a newer broker
	}
	key := kbin.Reader{Src: r.Key[2:]}
	id := key.String()
	if err := coord.CheckKey(&key); err != nil {
		return fmt.Errorf("%w: key: %w", errMalformed, err)
	}
	if r.Value == nil {
		delete(m.transactions, id)
		m.updated.Delete(id)
		return nil
	}
	t, err := decode(id, r.Value)
	if err != nil {
		return err
	}
	m.install(t)
	return nil
}

func decode(id string, content []byte) (*transaction, error) {
	if len(content) < 2 {
		return nil, fmt.Errorf("%w: value is too short (%d bytes)", errMalformed, len(content))
	}
	if version := int16(binary.BigEndian.Uint16(content)); version < 0 || version > valueVersion {
		return nil, fmt.Errorf("%w: unsupported value version %d", errMalformed, version)
	}
	value := kmsg.NewTxnMetadataValue()
	if err := value.ReadFrom(content); err != nil {
		return nil, fmt.Errorf("%w: value: %w", errMalformed, err)
	}
	if value.State < Empty || value.State > CompleteAbort {
		return nil, fmt.Errorf("%w: unknown state %d", errMalformed, value.State)
	}
	t := newTransaction(id)
	t.producer, t.epoch, t.timeoutMs, t.state = value.ProducerID, value.ProducerEpoch, value.TimeoutMillis, value.State
	t.startMs, t.updatedMs, t.version = value.StartTimestamp, value.LastUpdateTimestamp, value.ClientTransactionVersion
	t.previous, t.next = value.PreviousProducerID, value.NextProducerID
	for _, topic := range value.Topics {
		for _, index := range topic.Partitions {
			t.partitions[Partition{topic.Topic, index}] = true
		}
	}
	return t, nil
}
