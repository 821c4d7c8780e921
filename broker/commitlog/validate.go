package commitlog

import (
	"fmt"
	"math"
	"time"

	"odradek/broker/env/sometimes"
	"odradek/broker/record"
)

// Origin identifies the writer of batches, which determines how a leader validates them. It
// corresponds to Kafka's AppendOrigin.
type Origin int8

const (
	// OriginClient is a producer.
	OriginClient Origin = iota
	// OriginCoordinator is a coordinator. It may write control batches, and its sequence numbers are
	// not checked.
	OriginCoordinator
	// OriginBumping is a coordinator whose marker has a producer epoch one higher than that of the
	// transaction it ends (KIP-890). An open transaction with the marker's own epoch must then be a
	// later one, so the marker has arrived late, and is rejected with ErrInvalidProducerEpoch.
	OriginBumping
	// OriginMirror is a mirror of another cluster's topic. Its batches keep their offsets, which must
	// increase from the log's end, and get local producer IDs.
	OriginMirror
)

// Admitted is the result of validating batches before an append; see Admit. The zero value has no
// batches.
type Admitted struct {
	batches []byte // in the form that the topic stores
	from    Origin
	cfg     *Config // the configuration that they were validated with
	err     error   // the validation error, if any
	// combined is the buffer of batches if they belong to different requests: see Combine.
	combined *[togetherMax]byte
}

// Admit validates concatenated batches as Kafka's LogValidator does, and converts those whose codec
// differs from the topic's compression.type. This is the most expensive part of an append, and it
// needs no lock, so any number of goroutines may call it concurrently. The caller must pass the
// result to Append, which returns any validation error. The log owns the bytes until then.
func (l *Log) Admit(batches []byte, from Origin) Admitted {
	a := Admitted{from: from, cfg: l.config.Load()}
	if from == OriginMirror {
		a.batches, a.err = batches, localizeProducers(batches)
	} else {
		a.batches, a.err = admit(batches, from, a.cfg, time.Now().UnixMilli())
	}
	return a
}

// admit validates each batch and returns the batches in the form that the topic stores. These are
// the same bytes unless compression.type requires a conversion.
func admit(batches []byte, from Origin, cfg *Config, nowMs int64) (stored []byte, err error) {
	if len(batches) == 0 {
		return nil, fmt.Errorf("%w: no batch", record.ErrInvalid)
	}
	if int64(len(batches)) > cfg.SegmentBytes && !isMarker(batches, from) {
		return nil, fmt.Errorf("%w: %d bytes", ErrRecordListTooLarge, len(batches))
	}
	var count int64
	converted := false
	for rest := batches; len(rest) > 0; {
		batch, tail, err := record.Split(rest)
		if err != nil {
			return nil, err
		}
		if err := validate(batch, from, cfg); err != nil {
			return nil, err
		}
		other, err := validateRecords(batch, from, cfg, nowMs)
		if err != nil {
			return nil, err
		}
		if other != nil && !converted {
			converted, stored = true, append(stored, batches[:len(batches)-len(rest)]...)
		}
		if other != nil {
			stored = append(stored, other...)
		} else if converted {
			stored = append(stored, batch...)
		}
		count += int64(batch.NumRecords())
		rest = tail
	}
	if count > math.MaxInt32 {
		return nil, fmt.Errorf("%w: %d records in one append", record.ErrInvalid, count)
	}
	if !converted {
		return batches, nil
	}
	if int64(len(stored)) > cfg.SegmentBytes {
		return nil, fmt.Errorf("%w: %d bytes after conversion", ErrRecordListTooLarge, len(stored))
	}
	return stored, nil
}

// isMarker reports whether an append is a transaction marker. The topic's size limits don't apply to
// it, because its transaction is already decided and could otherwise never complete.
func isMarker(batch record.Batch, from Origin) bool {
	return from != OriginClient && len(batch) >= record.HeaderSize && batch.IsControl()
}

// validate checks a batch's size and header.
func validate(batch record.Batch, from Origin, cfg *Config) error {
	if int64(len(batch)) > cfg.MaxMessageBytes && !isMarker(batch, from) {
		return fmt.Errorf("%w: %d bytes", ErrMessageTooLarge, len(batch))
	}
	if err := batch.Validate(); err != nil {
		return err
	}
	if from == OriginClient && batch.IsControl() {
		return fmt.Errorf("%w: clients may not write control batches", record.ErrInvalid)
	}
	return nil
}

// checkBatches validates the producer epochs and sequences of the batches without changing any
// state. If they are all duplicates, ok is true and known has their original offsets. A mix of
// duplicates and new batches is rejected, because no single response would be correct for it.
func (ps *producerStore) checkBatches(a Admitted, guard Guard, resumedAt int64) (known AppendInfo, ok bool, err error) {
	from := a.from
	// pending tracks the effect of these batches on their producers until they are in the log.
	var few [2]pendingProducer
	pending := few[:0]
	var places map[int64]int // indexes into pending, once it is too long to scan
	duplicates, count := 0, 0
	for batch := range eachBatch(a.batches) {
		count++
		id := batch.ProducerID()
		if id == record.NoProducerID {
			continue
		}
		at := findPending(pending, places, id)
		if at < 0 {
			before := ps.lookup(id)
			pending = append(pending, pendingProducer{id: id, before: before, after: before, resumes: before.pausedBefore(resumedAt)})
			at = len(pending) - 1
			if at == pendingScanMax {
				places = map[int64]int{}
			}
			if places != nil {
				places[id] = at
			}
		}
		p := &pending[at]
		if from == OriginClient {
			if first, found := p.before.duplicate(batch); found && (first.lastOffset >= resumedAt || first.hasTimestampOf(batch)) {
				if duplicates == 0 {
					known = AppendInfo{FirstOffset: first.firstOffset(), LogAppendTime: -1, Duplicate: true}
					if ps.config.Load().MessageTimestampType == record.LogAppendTime {
						known.LogAppendTime = first.timestamp
					}
				}
				known.LastOffset = first.lastOffset
				duplicates++
				continue
			}
		}
		if err := ps.checkVerification(batch, &p.after, guard); err != nil {
			return AppendInfo{}, false, err
		}
		// An unknown producer may normally start with any sequence. A log that never had a record
		// cannot have forgotten it, so this batch has overtaken the first one (KAFKA-15591). That
		// applies to the IDs that the cluster allocates: schema registries up to 0.4.0 start at random.
		if from == OriginClient && id < ForeignProducers && p.after.count == 0 && batch.BaseSequence() != 0 && !ps.recreated && ps.active().nextOffset == 0 {
			return AppendInfo{}, false, fmt.Errorf("%w: producer %d starts a new log with sequence %d", ErrOutOfOrderSequence, id, batch.BaseSequence())
		}
		unchecked := from == OriginClient && id < ForeignProducers && batch.BaseSequence() != 0 && (p.after.epoch == record.NoProducerEpoch || p.resumes)
		if unchecked && ps.overtakes != nil && ps.overtakes(batch, ps.recreated || ps.resumedEpoch > 0) {
			return AppendInfo{}, false, ErrOvertakes
		}
		if err := p.check(batch, from); err != nil {
			return AppendInfo{}, false, err
		}
		if a.combined != nil {
			p.before = p.after
		}
	}
	if duplicates > 0 && duplicates < count {
		return AppendInfo{}, false, fmt.Errorf("%w: only %d of %d batches are duplicates", ErrOutOfOrderSequence, duplicates, count)
	}
	if duplicates > 0 {
		sometimes.Reached(sometimes.RetryRecognised)
	}
	return known, duplicates > 0, nil
}

// hasTimestampOf tells the retry of a known batch from a new one whose producer has restarted its
// sequence numbers in another log, as librdkafka does. Without evidence, a duplicate is better than a loss.
func (b producerBatch) hasTimestampOf(batch record.Batch) bool {
	timestamp, _ := batch.LatestTimestamp()
	return timestamp == b.timestamp
}

type pendingProducer struct {
	id            int64
	before, after producer
	// resumes is set until the producer's first batch since Options.ResumedEpoch.
	resumes bool
}

// pendingScanMax is the number of producers in one append that findPending searches linearly.
// Further producers are indexed in a map.
const pendingScanMax = 16

func findPending(pending []pendingProducer, places map[int64]int, id int64) int {
	if i, ok := places[id]; ok {
		return i
	}
	for i := range min(len(pending), pendingScanMax) {
		if pending[i].id == id {
			return i
		}
	}
	return -1
}

// check validates a batch against the producer's state and then applies it.
func (p *pendingProducer) check(batch record.Batch, from Origin) error {
	if batch.ProducerEpoch() < p.after.epoch {
		return fmt.Errorf("%w: producer %d epoch %d after %d", ErrInvalidProducerEpoch, p.id, batch.ProducerEpoch(), p.after.epoch)
	}
	if batch.IsControl() {
		marker, err := markerOf(batch)
		if err != nil {
			return err
		}
		if marker != nil {
			if from == OriginBumping && p.after.txnFirstOffset >= 0 && p.after.epoch == batch.ProducerEpoch() {
				return fmt.Errorf("%w: late marker for epoch %d, in which producer %d has an open transaction", ErrInvalidProducerEpoch, p.after.epoch, p.id)
			}
			if marker.CoordinatorEpoch < p.after.coordinatorEpoch {
				return fmt.Errorf("%w: epoch %d after %d", ErrCoordinatorFenced, marker.CoordinatorEpoch, p.after.coordinatorEpoch)
			}
			p.after.setEpoch(batch.ProducerEpoch())
			p.after.coordinatorEpoch, p.after.txnFirstOffset = marker.CoordinatorEpoch, -1
		}
		return nil
	}
	if from == OriginClient && !p.resumes {
		if err := p.after.checkSequence(batch, &p.before); err != nil {
			return err
		}
	}
	if p.after.txnFirstOffset >= 0 && !batch.IsTransactional() {
		return fmt.Errorf("%w: producer %d writes outside of its open transaction", ErrInvalidTxnState, p.id)
	}
	p.after.add(batch, 0)
	p.resumes = false
	if batch.IsTransactional() && p.after.txnFirstOffset < 0 {
		p.after.txnFirstOffset = 0
	}
	return nil
}

// controlSizeMax limits the decompressed size of a control batch, in bytes.
const controlSizeMax = 64 << 10

// markerOf returns the transaction marker in a control batch, or nil if the batch is empty or has
// another kind of control record.
func markerOf(batch record.Batch) (*record.Marker, error) {
	for r, err := range batch.Records(controlSizeMax) {
		if err != nil {
			return nil, err
		}
		marker, ok, err := record.ParseMarker(r)
		if err != nil || !ok {
			return nil, err
		}
		return &marker, nil
	}
	return nil, nil
}
