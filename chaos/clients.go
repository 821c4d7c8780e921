package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Producer sends records to its topics round-robin. Each value is unique within the run.
type Producer struct {
	Topics           []string `json:"topics"`
	Acks             string   `json:"acks"`       // "0", "1" or "all"
	Idempotent       bool     `json:"idempotent"` // needs acks "all"
	Linger           Duration `json:"linger"`
	BatchBytes       int      `json:"batch_bytes"`
	RecordsPerSecond float64  `json:"records_per_second"`
	Records          int      `json:"records,omitempty"` // total to send; 0 is no limit
	ValueBytes       int      `json:"value_bytes"`       // size to which the unique value is padded
	Keys             int      `json:"keys"`              // distinct keys, chosen uniformly; 0 sends records without a key
	MaxInFlight      int      `json:"max_in_flight"`     // produce requests per connection
	Compression      string   `json:"compression,omitempty"`
	// RequestBytes is the maximum request size, which must fit a batch; 0 is no limit.
	RequestBytes int     `json:"request_bytes,omitempty"`
	Tombstones   float64 `json:"tombstones,omitempty"` // fraction of records without a value; needs keys
	Library      string  `json:"library,omitempty"`    // one of Libraries, whose batches it imitates
	// Backoff is retry.backoff.ms: the wait before a retry, and the minimum age of metadata before
	// a refresh. 0 selects a short backoff.
	Backoff Duration `json:"backoff,omitzero"`
	Profile Profile  `json:"profile,omitempty"`
	// FirstSequence is the sequence number of its first record in each partition.
	FirstSequence int32 `json:"first_sequence,omitempty"`
}

func (p *Producer) check(c *Cluster) error {
	startsAtZero := func(t Topic) bool { return t.FirstOffset == 0 && slices.Contains(p.Topics, t.Name) }
	switch {
	case p.FirstSequence < 0 || p.FirstSequence > 0 && (!p.Idempotent || slices.ContainsFunc(c.Topics, startsAtZero)):
		return fmt.Errorf("first_sequence must not be negative, and requires idempotent and topics with first_offset, got %d", p.FirstSequence)
	case !slices.Contains([]string{"0", "1", "all"}, p.Acks):
		return fmt.Errorf(`acks must be one of "0", "1", "all", got %q`, p.Acks)
	case p.Idempotent && p.Acks != "all":
		return fmt.Errorf(`idempotent requires acks "all", got %q`, p.Acks)
	case p.Linger < 0 || p.Linger.D() > time.Minute:
		return fmt.Errorf("linger must be between 0 and 1m, got %s", p.Linger)
	case p.BatchBytes < 1 || p.BatchBytes > batchBytesMax:
		return fmt.Errorf("batch_bytes must be between 1 and %d, got %d", batchBytesMax, p.BatchBytes)
	case p.RequestBytes != 0 && p.RequestBytes < max(p.BatchBytes, p.ValueBytes)+requestOverhead:
		return fmt.Errorf("request_bytes must be 0, or exceed batch_bytes and value_bytes by at least %d, got %d", requestOverhead, p.RequestBytes)
	case !(p.RecordsPerSecond > 0 && p.RecordsPerSecond <= rateMax):
		return fmt.Errorf("records_per_second must be greater than 0 and at most %d, got %v", rateMax, p.RecordsPerSecond)
	case p.Records < 0:
		return fmt.Errorf("records must be at least 0, got %d", p.Records)
	case p.ValueBytes < valueBytesMin || p.ValueBytes > valueBytesMax:
		return fmt.Errorf("value_bytes must be between %d and %d, got %d", valueBytesMin, valueBytesMax, p.ValueBytes)
	case p.Keys < 0 || p.Keys > keysMax:
		return fmt.Errorf("keys must be between 0 and %d, got %d", keysMax, p.Keys)
	case p.MaxInFlight < 1 || p.MaxInFlight > inFlightMax:
		return fmt.Errorf("max_in_flight must be between 1 and %d, got %d", inFlightMax, p.MaxInFlight)
	case p.Profile != "" && p.Idempotent && p.MaxInFlight > idempotentInFlightMax:
		return fmt.Errorf("max_in_flight must be at most %d for an idempotent producer with a profile, got %d", idempotentInFlightMax, p.MaxInFlight)
	case !slices.Contains(codecs, p.Compression):
		return fmt.Errorf("compression must be one of none, gzip, snappy, lz4, zstd, got %q", p.Compression)
	case p.Library != "" && !slices.Contains(Libraries, p.Library):
		return fmt.Errorf("library must be one of %s, got %q", strings.Join(Libraries, ", "), p.Library)
	case p.Library == KafkaPython && p.Idempotent:
		return fmt.Errorf("library %s has no idempotent producer", p.Library)
	case p.Backoff < 0 || p.Backoff > millis(backoffMax):
		return fmt.Errorf("backoff must be between 0 and %s, got %s", millis(backoffMax), p.Backoff)
	case !(p.Tombstones >= 0 && p.Tombstones <= 1) || p.Tombstones > 0 && p.Keys == 0:
		return fmt.Errorf("tombstones must be between 0 and 1, and 0 if keys is 0, got %v", p.Tombstones)
	}
	if err := c.checkKeys(p.Topics, p.Keys); err != nil {
		return err
	}
	return cmp.Or(c.checkTopics(p.Topics), p.Profile.check(""))
}

var codecs = []string{"", "none", "gzip", "snappy", "lz4", "zstd"}

// requestOverhead is an upper bound on the size of a produce request without its batches.
const requestOverhead = 1 << 10

// A Consumer reads every partition of its topics from the beginning, with manual assignment.
type Consumer struct {
	Topics   []string `json:"topics"`
	MaxBytes int      `json:"max_bytes"`      // per fetch
	MaxWait  Duration `json:"max_wait"`       // per fetch
	Pause    Duration `json:"pause,omitzero"` // wait after each poll, so that retention may overtake it
	// Committed consumers read with isolation.level=read_committed.
	Committed bool `json:"committed,omitempty"`
	Rack      int  `json:"rack,omitempty"` // client rack for follower fetching; 0 for none
	// Rewind is the fraction of polls before which the consumer seeks back in a partition, by
	// offset or by timestamp.
	Rewind  float64 `json:"rewind,omitempty"`
	Profile Profile `json:"profile,omitempty"`
	// KeepsMetadata makes the consumer refresh its metadata only after an error or five minutes, as
	// clients do by default.
	KeepsMetadata bool `json:"keeps_metadata,omitempty"`
}

func (c *Consumer) check(cluster *Cluster) error {
	switch {
	case c.MaxBytes < 1 || c.MaxBytes > 1<<30:
		return fmt.Errorf("max_bytes must be between 1 and %d, got %d", 1<<30, c.MaxBytes)
	case c.MaxWait < 0 || c.MaxWait.D() > time.Minute:
		return fmt.Errorf("max_wait must be between 0 and 1m, got %s", c.MaxWait)
	case c.Pause < 0 || c.Pause.D() > time.Minute:
		return fmt.Errorf("pause must be between 0 and 1m, got %s", c.Pause)
	case !(c.Rewind >= 0 && c.Rewind <= 1) || c.Rewind > 0 && c.Committed:
		return fmt.Errorf("rewind must be between 0 and 1, and 0 if committed is set, got %v", c.Rewind)
	}
	if err := cluster.checkRack(c.Rack); err != nil {
		return err
	}
	return cmp.Or(cluster.checkTopics(c.Topics), c.Profile.check(""))
}

// A Deleter sends DeleteRecords for each partition of its topics in turn, up to a random offset.
type Deleter struct {
	Topics []string `json:"topics"`
	Every  Duration `json:"every"`
}

func (d *Deleter) check(c *Cluster) error {
	if d.Every <= 0 || d.Every.D() > runMax {
		return fmt.Errorf("every must be greater than 0 and at most %s, got %s", runMax, d.Every)
	}
	for _, name := range d.Topics {
		if t := c.topic(name); t != nil && !c.deletes(*t) {
			return fmt.Errorf("topics: cleanup.policy of %s must include delete", name)
		}
	}
	return c.checkTopics(d.Topics)
}

// CopierGroup is the consumer group of the copiers.
const CopierGroup = "copiers"

// A Copier copies records from one topic to another as a member of a consumer group. Each
// transaction contains the copied records and the consumed offsets. All copiers of a plan belong to
// the same group.
type Copier struct {
	From    string   `json:"from"`
	To      string   `json:"to"`
	Records int      `json:"records"` // maximum per transaction
	Aborts  float64  `json:"aborts"`  // fraction of transactions that are aborted
	Rack    int      `json:"rack,omitempty"`
	Pause   Duration `json:"pause,omitzero"` // wait after each poll, to make transactions larger
	// Overtaken is the fraction of polls after which a new copier instance takes over the
	// transactional ID. The old instance keeps running for a while as a zombie.
	Overtaken float64 `json:"overtaken,omitempty"`
	// Protocol is "consumer" (KIP-848), or empty for a classic group. With "consumer", a copier commits
	// an offset with a stale member epoch before it aborts, as a producer does after a rebalance.
	Protocol string  `json:"protocol,omitempty"`
	Profile  Profile `json:"profile,omitempty"`
}

func (c *Copier) check(cluster *Cluster) error {
	switch {
	case c.Records < 1 || c.Records > 10_000:
		return fmt.Errorf("records must be between 1 and 10000, got %d", c.Records)
	case !(c.Aborts >= 0 && c.Aborts <= 1):
		return fmt.Errorf("aborts must be between 0 and 1, got %v", c.Aborts)
	case c.Pause < 0 || c.Pause.D() > time.Minute:
		return fmt.Errorf("pause must be between 0 and 1m, got %s", c.Pause)
	case !(c.Overtaken >= 0 && c.Overtaken <= 1):
		return fmt.Errorf("overtaken must be between 0 and 1, got %v", c.Overtaken)
	case c.Protocol != "" && c.Protocol != ConsumerProtocol:
		return fmt.Errorf("protocol must be %q or empty, got %q", ConsumerProtocol, c.Protocol)
	case c.From == c.To:
		return fmt.Errorf("from and to must be different topics, got %q and %q", c.From, c.To)
	}
	if err := cluster.checkRack(c.Rack); err != nil {
		return err
	}
	return cmp.Or(cluster.checkTopics([]string{c.From, c.To}), c.Profile.check(c.Protocol))
}

// Client libraries whose batches differ from those of franz-go, which the producers use:
//
//   - Sarama leaves a batch's max timestamp at -1 (at least up to 1.45.0).
//   - Librdkafka is imitated without timestamps. It then sends a max timestamp of 0 and a first
//     timestamp of -1.
//   - KafkaPython compresses a batch a second time when it retries it, which makes it unreadable.
//
// All of them send leader epoch 0, whereas franz-go and the Java client send none.
const (
	Sarama      = "sarama"
	Librdkafka  = "librdkafka"
	KafkaPython = "kafka-python"
)

// Libraries lists the client libraries that a producer can imitate.
var Libraries = []string{Sarama, Librdkafka, KafkaPython}

// Timeless returns the topics that may have records without a timestamp. A lookup by timestamp
// cannot find those records.
func (p *Plan) Timeless() (topics []string) {
	for _, producer := range p.Producers {
		if producer.Library == Librdkafka {
			topics = append(topics, producer.Topics...)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
