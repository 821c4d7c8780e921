package deadletter

import (
	"cmp"
	"slices"
	"strconv"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/record"
)

// batcher builds one batch with the dead letters of the first pending records.
type batcher struct {
	queue        config.DeadLetters
	group, topic string
	partition    int32
	nowMs        int64
	// fullAt is the uncompressed size at which the batch is complete, in bytes.
	fullAt int

	pending []Range // those that end at or after next
	next    int64   // the first pending offset that the batch does not cover
	builder *record.Builder
	batch   record.Batch // set once it is complete
	err     error
}

func (b *batcher) done() bool { return len(b.pending) == 0 || b.batch != nil || b.err != nil }

// advance moves on to the next pending offset.
func (b *batcher) advance() {
	if b.next++; b.next > b.pending[0].Last {
		if b.pending = b.pending[1:]; len(b.pending) > 0 {
			b.next = b.pending[0].First
		}
	}
}

// add adds the letter for the next offset, which holds the given record.
func (b *batcher) add(original record.Record) {
	var letter record.Record
	if b.queue.CopyHeaders {
		letter = original
	}
	letter.Timestamp, letter.Key, letter.Value = b.nowMs, nil, nil
	if b.queue.CopyRecord {
		letter.Key, letter.Value = original.Key, original.Value
	}
	message := "Offset delivery count exceeded the threshold."
	if b.pending[0].Rejected {
		message = "Offset rejected by client."
	}
	b.builder.Append(letter.WithHeaders([]record.Header{
		{Key: "__dlq.errors.topic", Value: []byte(b.topic)},
		{Key: "__dlq.errors.partition", Value: strconv.AppendInt(nil, int64(b.partition), 10)},
		{Key: "__dlq.errors.offset", Value: strconv.AppendInt(nil, b.next, 10)},
		{Key: "__dlq.errors.group", Value: []byte(b.group)},
		{Key: "__dlq.errors.delivery.count", Value: strconv.AppendInt(nil, int64(b.pending[0].Deliveries), 10)},
		{Key: "__dlq.errors.message", Value: []byte(message)},
	}))
	if b.advance(); b.builder.Size() >= b.fullAt {
		b.finish()
	}
}

// addEmpty adds letters without a copy of the record for the pending offsets before end.
func (b *batcher) addEmpty(end int64) {
	for !b.done() && b.next < end {
		b.add(record.Record{})
	}
}

// addFrom adds the letters for the pending offsets up to the end of a batch of the log. Records that
// compaction has removed get an empty letter, and transaction markers get none.
func (b *batcher) addFrom(source record.Batch) {
	b.addEmpty(source.BaseOffset())
	if b.done() || b.next > source.LastOffset() {
		return
	}
	if source.IsControl() {
		b.advance()
		return
	}
	// A record may fit into the topic only if it stays compressed.
	b.builder.Codec = cmp.Or(source.Codec(), b.builder.Codec)
	err := commitlog.Skim(source, func(r record.Record) bool {
		if b.addEmpty(r.Offset); !b.done() && r.Offset == b.next {
			b.add(r)
		}
		return !b.done()
	})
	b.err = cmp.Or(b.err, err)
	b.addEmpty(source.NextOffset())
}

// finish completes the batch, and drops the uncompressed letters. For a large record this happens
// within commitlog.Skim, which limits how many such records are in memory.
func (b *batcher) finish() {
	if b.err == nil && b.builder.Len() > 0 {
		b.batch, b.err = b.builder.Build()
		b.batch, b.builder = slices.Clone(b.batch), record.NewBuilder()
	}
}
