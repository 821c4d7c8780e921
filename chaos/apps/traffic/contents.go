package traffic

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// SetFinal adds a partition's [Contents] to Log.Final. data holds all batches of the partition, with
// transaction markers and aborted records, as in its segment files or in the responses to
// read_uncommitted fetches. startOffset is the log start offset, or a lower bound of it.
//
// The contents count as compacted if compacted is set, if a client was seen to enable compaction for
// the topic, or if that is the brokers' default.
//
// After an error, the partition is missing from Log.Final. The caller should try another replica, or
// call MarkIncomplete.
func (o *Observer) SetFinal(p Partition, data []byte, startOffset int64, compacted bool) error {
	if o.log.Final == nil {
		o.log.Final = map[Partition]Contents{}
	}
	contents, err := o.readContents(data, startOffset)
	if err != nil {
		return fmt.Errorf("cannot read the batch after offset %d: %w", contents.EndOffset-1, err)
	}
	contents.Compacted = compacted || o.topics.compacted[p.Topic] || strings.Contains(o.config.Settings["log.cleanup.policy"], "compact")
	o.log.Final[p] = contents
	return nil
}

func (o *Observer) readContents(data []byte, startOffset int64) (Contents, error) {
	c := Contents{StartOffset: startOffset, EndOffset: startOffset}
	open := map[int64][]Record{} // the records of each producer's open transaction
	unread := len(data)
	for b, err := range batches(data) {
		if err != nil {
			return c, err
		}
		records, err := o.records(b, o.final.spend)
		if err != nil {
			return c, err
		}
		if !o.final.spend(len(records) * recordBytes) {
			return c, errFull
		}
		if unread == len(data) {
			c.StartOffset = max(c.StartOffset, b.FirstOffset)
		}
		unread -= attributesAt + len(b.content)
		c.EndOffset = max(c.EndOffset, b.end())
		switch {
		case b.has(controlFlag) && commitsTransaction(records):
			c.Records = append(c.Records, open[b.ProducerID]...)
			delete(open, b.ProducerID)
		case b.has(controlFlag):
			c.Aborted = append(c.Aborted, open[b.ProducerID]...)
			delete(open, b.ProducerID)
		case b.has(transactionalFlag):
			open[b.ProducerID] = appendFrom(open[b.ProducerID], records, b.FirstOffset, startOffset)
		default:
			c.Records = appendFrom(c.Records, records, b.FirstOffset, startOffset)
		}
	}
	if unread > 0 {
		return c, errMalformed
	}
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		c.Aborted = append(c.Aborted, open[producer]...)
	}
	byOffset := func(a, b Record) int { return cmp.Compare(a.Offset, b.Offset) }
	slices.SortFunc(c.Records, byOffset)
	slices.SortFunc(c.Aborted, byOffset)
	return c, nil
}

// appendFrom appends a batch's records at or above startOffset, with their absolute offsets.
func appendFrom(to, records []Record, baseOffset, startOffset int64) []Record {
	for _, r := range records {
		if r.Offset += baseOffset; r.Offset >= startOffset {
			to = append(to, r)
		}
	}
	return to
}
