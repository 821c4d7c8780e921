package check

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commitMarker is the last byte of a commit marker's key.
const commitMarker = 1

// fromCommonStart trims all logs to the highest start offset among them. If one log is empty, all
// become empty.
func fromCommonStart(replicas []replica) []replica {
	start := int64(0)
	for _, r := range replicas {
		base, _, _, ok := splitBatch(r.log)
		if len(r.log) == 0 {
			base, ok = math.MaxInt64, true
		}
		if ok {
			start = max(start, base)
		}
	}
	out := slices.Clone(replicas)
	for i := range out {
		for {
			base, _, rest, ok := splitBatch(out[i].log)
			if !ok || base >= start {
				break
			}
			out[i].log = rest
		}
	}
	return out
}

// withoutDeleted removes the batches that end before the log start offset. A leader forgets the
// epochs of those offsets, so a follower that diverged there keeps its own batches, as in Kafka. No
// client can read them.
func withoutDeleted(replicas []replica, logStart int64) []replica {
	out := slices.Clone(replicas)
	for i, r := range replicas {
		for base, batch := range batches(r.log) {
			if lastOffset(base, batch) >= logStart {
				break
			}
			out[i].log = out[i].log[len(batch):]
		}
	}
	return out
}

// newest is the latest record of a key in a log.
type newest struct {
	offset    int64
	value     string
	tombstone bool
}

// contents holds the latest record of each key in a log, and the log's offset range.
type contents struct {
	keys       map[string]newest
	order      []string // the keys, in order of first appearance
	start, end int64
	stable     int64             // the first offset of a transaction without a marker, or end
	open       map[int64][]keyed // records of open transactions, by producer ID
}

// keyed is a record with its key.
type keyed struct {
	key string
	newest
}

// put adds a record that is committed or not transactional.
func (c *contents) put(r keyed) {
	before, known := c.keys[r.key]
	if !known {
		c.order = append(c.order, r.key)
	}
	if !known || r.offset > before.offset {
		c.keys[r.key] = r.newest
	}
}

// endTransaction ends a producer's open transaction. Aborted records are ignored, since each
// replica removes them at a different time.
func (c *contents) endTransaction(producer int64, committed bool) {
	for _, r := range c.open[producer] {
		if committed {
			c.put(r)
		}
	}
	delete(c.open, producer)
}

// readContents decodes a log, all of whose batches must be complete.
func readContents(log []byte) (contents, error) {
	c := contents{keys: map[string]newest{}, start: -1, open: map[int64][]keyed{}}
	decompressor := kgo.DefaultDecompressor()
	for len(log) > 0 {
		base, raw, rest, ok := splitBatch(log)
		if !ok {
			return c, fmt.Errorf("there is no batch after offset %d", c.end)
		}
		if c.start < 0 {
			c.start = base
		}
		log = rest
		var batch kmsg.RecordBatch
		if err := batch.ReadFrom(raw); err != nil || batch.Magic != batchMagicV2 {
			return c, fmt.Errorf("the batch at offset %d is incomplete or has the wrong magic (%d): %w", base, batch.Magic, err)
		}
		c.end = base + int64(batch.LastOffsetDelta) + 1
		records, err := decompressor.Decompress(batch.Records, kgo.CompressionCodecType(batch.Attributes&codecMask))
		if err != nil {
			return c, fmt.Errorf("the batch at offset %d: %w", base, err)
		}
		for range batch.NumRecords {
			length, n := binary.Varint(records)
			if n <= 0 || length < 0 || int(length) > len(records)-n {
				return c, fmt.Errorf("the batch at offset %d has fewer records than its header states", base)
			}
			var record kmsg.Record
			if err := record.ReadFrom(records[:n+int(length)]); err != nil {
				return c, fmt.Errorf("the batch at offset %d: %w", base, err)
			}
			records = records[n+int(length):]
			r := keyed{string(record.Key), newest{base + int64(record.OffsetDelta), string(record.Value), record.Value == nil}}
			switch {
			case batch.Attributes&controlFlag != 0:
				c.endTransaction(batch.ProducerID, len(r.key) == 4 && r.key[3] == commitMarker)
			case batch.Attributes&txnFlag != 0:
				c.open[batch.ProducerID] = append(c.open[batch.ProducerID], r)
			default:
				c.put(r)
			}
		}
	}
	c.stable = c.end
	for _, producer := range slices.Sorted(maps.Keys(c.open)) {
		c.stable = min(c.stable, c.open[producer][0].offset)
		// These transactions have no marker in the log. Compaction removes an abort marker only
		// after the aborted records, so the remaining records were not aborted.
		c.endTransaction(producer, true)
	}
	return c, nil
}

// differentKeys compares compacted replicas by the latest record of each key, and describes the
// first difference, or returns "". A tombstone counts as a missing key. Records before the offset
// start are ignored. If trimmed is set, so are records before the highest start offset of any
// replica.
func differentKeys(replicas []replica, start int64, trimmed bool) string {
	var all []contents
	for _, r := range replicas {
		if trimmed && len(r.log) == 0 {
			return "" // the log is empty
		}
		c, err := readContents(r.log)
		if err != nil {
			return fmt.Sprintf("the log of %s: %v", r.node, err)
		}
		all = append(all, c)
		if trimmed {
			start = max(start, c.start)
		}
	}
	for i := 1; i < len(all); i++ {
		if all[i].end != all[0].end {
			return fmt.Sprintf("the logs of %s and %s end at offsets %d and %d", replicas[0].node, replicas[i].node, all[0].end, all[i].end)
		}
		for _, pair := range [][2]int{{0, i}, {i, 0}} {
			if detail := missingKey(all[pair[0]], all[pair[1]], start, false); detail != "" {
				return fmt.Sprintf("%s has %s, and %s does not", replicas[pair[0]].node, detail, replicas[pair[1]].node)
			}
		}
	}
	return ""
}

// missingKey describes the first key whose latest value is not in the other log. If revives is set,
// deleted keys may reappear, so one log may have a key that the other lacks.
func missingKey(one, other contents, start int64, revives bool) string {
	for _, key := range one.order {
		r := one.keys[key]
		if found, known := other.keys[key]; !r.tombstone && r.offset >= start && found != r && (known && !found.tombstone || !revives) {
			return fmt.Sprintf("the newest value of key %q at offset %d", key, r.offset)
		}
	}
	return ""
}

// revivedKey compares two versions of a log, before and after a change. It describes the first key
// that was deleted before the change, but afterwards has an older value at an offset in [start,
// end). It returns "" if there is none.
func revivedKey(before, after []byte, start, end int64) string {
	old, oldErr := readContents(before)
	now, nowErr := readContents(after)
	if err := cmp.Or(oldErr, nowErr); err != nil {
		return err.Error()
	}
	for _, key := range now.order {
		deleted, r := old.keys[key], now.keys[key]
		if deleted.tombstone && deleted.offset < old.stable && !r.tombstone && start <= r.offset && r.offset < min(end, deleted.offset) {
			return fmt.Sprintf("key %q has the value at offset %d again, because its tombstone at offset %d is gone", key, r.offset, deleted.offset)
		}
	}
	return ""
}
