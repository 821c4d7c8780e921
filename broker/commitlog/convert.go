package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"odradek/broker/record"
)

// validateRecords checks that the records of a produced batch are readable and satisfy the topic's
// rules, and corrects the header to match them. It returns the batch recompressed with the topic's
// codec, or nil if no conversion is needed. As in Kafka, markers are never converted.
func validateRecords(batch record.Batch, from Origin, cfg *Config, nowMs int64) (converted record.Batch, err error) {
	convert := cfg.Convert && cfg.Compression.Codec != batch.Codec() && !batch.IsControl()
	rules := rulesFor(cfg, nowMs)
	if !convert && (from != OriginClient || cfg.TrustProducers && rules.satisfiedBy(batch)) {
		return nil, nil
	}
	var body []byte
	var contents record.Contents
	if convert {
		if rules.limitsRecordsOf(batch) {
			// Reject a large record before Body allocates it. Other errors recur below.
			if _, err := batch.Inspect(producedMax, rules.recordMax); errors.Is(err, record.ErrInvalid) {
				return nil, err
			}
		}
		var l lane
		l, body, err = decompress(batch)
		defer l.leave()
		if err == nil {
			contents, err = batch.InspectIn(body)
		}
	} else {
		contents, err = batch.Inspect(producedMax, rules.recordMax)
	}
	if err == nil && from == OriginClient {
		err = rules.check(batch, body, contents)
	}
	if errors.Is(err, record.ErrCorrupt) {
		// The CRC is valid, so the producer sent exactly these bytes, and a retry would not help.
		err = fmt.Errorf("%w: %v", record.ErrInvalid, err)
	}
	if err != nil {
		return nil, err
	}
	if !convert {
		return nil, nil
	}
	if converted, err = batch.Recompressed(cfg.Compression, body); err != nil {
		return nil, err
	}
	if int64(len(converted)) > cfg.MaxMessageBytes {
		return nil, fmt.Errorf("%w: %d bytes, converted from %d", ErrMessageTooLarge, len(converted), len(batch))
	}
	return converted, nil
}

// Skim calls see with each record of a produced batch that has not been validated yet, until see
// returns false. It leaves the headers encoded, as [record.Batch.Skim] does. It returns an error if
// the records can't be read.
func Skim(batch record.Batch, see func(record.Record) bool) error {
	if err := batch.Verify(); err != nil {
		return err
	}
	l, body, err := decompress(batch)
	defer l.leave()
	if err != nil {
		return err
	}
	for each, err := range batch.SkimIn(body) {
		if err != nil {
			return err
		}
		if !see(each) {
			return nil
		}
	}
	return nil
}

// recordRules are the requirements of a topic's configuration on produced records.
type recordRules struct {
	keys             bool  // keys are required: compaction could never replace a keyless record
	leaderStamps     bool  // message.timestamp.type is LogAppendTime
	earliest, latest int64 // allowed timestamps, inclusive
	recordMax        int64 // maximum length of a record in a compressed batch
}

func rulesFor(cfg *Config, nowMs int64) recordRules {
	r := recordRules{keys: cfg.Compacted, leaderStamps: cfg.MessageTimestampType == record.LogAppendTime, earliest: math.MinInt64, latest: math.MaxInt64}
	r.recordMax = cmp.Or(cfg.MaxDecompressedMessageBytes, math.MaxInt32)
	if r.leaderStamps {
		return r
	}
	if cfg.MessageTimestampBeforeMaxMs < math.MaxInt64 {
		r.earliest = nowMs - cfg.MessageTimestampBeforeMaxMs
	}
	if cfg.MessageTimestampAfterMaxMs < math.MaxInt64-nowMs {
		r.latest = nowMs + cfg.MessageTimestampAfterMaxMs
	}
	return r
}

// limitsRecordsOf reports whether recordMax restricts the batch further than producedMax does.
func (r *recordRules) limitsRecordsOf(batch record.Batch) bool {
	return r.recordMax < producedMax && batch.Codec() != record.None
}

func (r *recordRules) isOutside(timestamp int64) bool {
	return timestamp != record.NoTimestamp && (timestamp < r.earliest || timestamp > r.latest)
}

// satisfiedBy reports whether the batch header alone proves that the records satisfy the rules,
// assuming that the producer is trusted. The header can't prove a lower bound on timestamps,
// because it does not contain the minimum.
func (r *recordRules) satisfiedBy(batch record.Batch) bool {
	latest, known := batch.LatestTimestamp()
	return !r.keys && !r.limitsRecordsOf(batch) && known && batch.TimestampType() == record.CreateTime && r.earliest == math.MinInt64 && !r.isOutside(latest)
}

// check rejects a batch if one of its records violates a rule. Otherwise it corrects the header's
// maximum timestamp. body holds the decompressed records, or is nil if the caller does not have
// them.
func (r *recordRules) check(batch record.Batch, body []byte, contents record.Contents) error {
	if !contents.Consecutive {
		return fmt.Errorf("%w: record offset deltas are not consecutive from 0", record.ErrInvalid)
	}
	unstamped := false
	if batch.TimestampType() == record.LogAppendTime {
		// The producer has set LogAppendTime. If the topic uses CreateTime, the flag is cleared,
		// unless the batch's timestamp is invalid.
		unstamped = r.leaderStamps || batch.MaxTimestamp() == record.NoTimestamp || r.isOutside(batch.MaxTimestamp())
	}
	if !unstamped && !r.leaderStamps {
		batch.SetMaxTimestamp(contents.MaxTimestamp)
	}
	if !unstamped && !(r.keys && contents.Keyless) && !r.isOutside(contents.MaxTimestamp) && contents.MinTimestamp >= r.earliest {
		return nil
	}
	return r.explain(batch, body)
}

// explain returns an error that lists the records that violate a rule.
func (r *recordRules) explain(batch record.Batch, body []byte) (err error) {
	if body == nil {
		var l lane
		l, body, err = decompress(batch)
		defer l.leave()
		if err != nil {
			return err
		}
	}
	stamped := InvalidRecordsError{Kind: ErrInvalidTimestamp, Reason: "Producer should not set timestamp type to LogAppendTime"}
	outside := InvalidRecordsError{Kind: ErrInvalidTimestamp,
		Reason: fmt.Sprintf("Timestamp is out of range. The timestamp should be within [%d, %d]", r.earliest, r.latest)}
	keyless := InvalidRecordsError{Kind: record.ErrInvalid, Reason: "Compacted topic cannot accept message without key"}
	index := int32(0)
	for each, err := range batch.SkimIn(body) {
		switch {
		case err != nil:
			return err
		case r.keys && each.Key == nil:
			keyless.Add(index)
		case r.isOutside(each.Timestamp):
			outside.Add(index)
		case batch.TimestampType() == record.LogAppendTime:
			stamped.Add(index)
		}
		index++
	}
	for _, invalid := range [...]*InvalidRecordsError{&stamped, &outside, &keyless} {
		if invalid.Total > 0 {
			return invalid
		}
	}
	return fmt.Errorf("%w: timestamps are out of range", ErrInvalidTimestamp)
}
