package bench

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/textfile"
)

// Workload specifies what a benchmark produces and consumes. Its JSON form is the format of a
// workload file.
type Workload struct {
	Name string `json:"name"`
	// Notes are shown in reports. They list the fields of an imported file that are not honoured.
	Notes []string `json:"notes,omitempty"`

	// Topics is the number of topics, which are created for the run and deleted afterwards.
	Topics            int               `json:"topics"`
	Partitions        int32             `json:"partitions"`         // per topic
	ReplicationFactor int16             `json:"replication_factor"` // -1 for the cluster's default
	TopicConfigs      map[string]string `json:"topic_configs,omitempty"`

	// RecordBytes is the size of a record's value. If RecordBytesMax is larger, sizes are uniformly
	// distributed between the two. RecordSizes replaces both with a weighted list of sizes.
	RecordBytes    int         `json:"record_bytes"`
	RecordBytesMax int         `json:"record_bytes_max,omitempty"`
	RecordSizes    []SizeShare `json:"record_sizes,omitempty"`
	// Text fills values with JSON text instead of random bytes, which gives codecs realistic work.
	Text bool `json:"text,omitempty"`
	// Sample, if not nil, replaces the generated keys and values. It is never serialized.
	Sample *Sample `json:"-"`

	Keys int `json:"keys,omitempty"` // the number of distinct keys; 0 for no keys
	// KeySkew is the Zipf exponent: key n has a weight of n^-KeySkew. 0 is uniform.
	KeySkew float64 `json:"key_skew,omitempty"`

	Compressible float64 `json:"compressible,omitempty"` // the fraction of a value that is zeros, 0 to 1
	Compression  string  `json:"compression,omitempty"`  // none, gzip, snappy, lz4 or zstd
	Acks         string  `json:"acks,omitempty"`         // all, 1 or 0
	BatchBytes   int32   `json:"batch_bytes,omitempty"`  // the maximum batch size
	LingerMs     int     `json:"linger_ms,omitempty"`    // how long to wait for a batch to fill
	Client       string  `json:"client,omitempty"`       // records or batches
	// InFlight is the number of requests in flight per producer and broker, for the "batches"
	// client.
	InFlight  int `json:"in_flight,omitempty"`
	Producers int `json:"producers,omitempty"` // each has its own connections
	// TransactionRecords is the number of records per transaction, or 0 for no transactions. With
	// transactions, consumers use read_committed.
	TransactionRecords int `json:"transaction_records,omitempty"`
	// RequestTimeoutMs is how long a producer waits for a response before it looks for another
	// leader, at intervals of 100 ms. With 0, franz-go's timeouts and backoff apply.
	RequestTimeoutMs int `json:"request_timeout_ms,omitempty"`
	// ClientsPerTopic gives each topic its own Producers, Groups and Consumers. Otherwise, every
	// client uses all topics.
	ClientsPerTopic bool `json:"clients_per_topic,omitempty"`

	// Consumers is the number of consumers, per group if there are groups. Each has its own
	// connections.
	Consumers int `json:"consumers,omitempty"`
	// Groups is the number of groups, each of which reads all records. With 0, the partitions are
	// divided statically among the consumers.
	Groups int `json:"groups,omitempty"`
	// CommitEachPoll makes group members commit after every poll that returns records, without
	// waiting for the response. Polls during a commit share the next one.
	CommitEachPoll bool `json:"commit_each_poll,omitempty"`
	// Read is when the consumers run: "after" the producers have finished, "beside" them
	// (concurrently), or "no" for not at all.
	Read string `json:"read,omitempty"`
	// BacklogSeconds delays the start of concurrent consumers, which then have to catch up.
	BacklogSeconds float64 `json:"backlog_seconds,omitempty"`
	MaxFetchBytes  int32   `json:"max_fetch_bytes,omitempty"` // the maximum size of a fetch response
	FetchWaitMs    int     `json:"fetch_wait_ms,omitempty"`   // fetch.max.wait.ms; 0 for 5 seconds
	// ColdBacklog evicts the backlog from the page cache before the consumers start. If they read
	// "after" the producers, the backlog is all records. It requires Options.DataDirs. A lead-in
	// lasts at least until the eviction.
	ColdBacklog bool `json:"cold_backlog,omitempty"`

	// Rate is the total records per second of all producers, or 0 for no limit.
	Rate    int     `json:"rate,omitempty"`
	Records int64   `json:"records,omitempty"` // records to write; 0 to run for Seconds
	Seconds float64 `json:"seconds,omitempty"` // the maximum time to produce
	// WarmupSeconds is how long the same workload first runs unmeasured. It is added to the lead-in where
	// that is possible, and otherwise runs on separate topics.
	WarmupSeconds float64 `json:"warmup_seconds,omitempty"`
	// LeadInSeconds is how long the clients run on the measured topics before Seconds starts, so
	// that the load has settled. Only Result.Series includes it. In a run with Records or
	// with faults, it becomes a warm-up.
	LeadInSeconds float64 `json:"lead_in_seconds,omitempty"`
	// BurstRecords is the number of records that a producer sends at a time. Without a rate,
	// there is no pause between bursts.
	BurstRecords int `json:"burst_records,omitempty"`
}

// Scaled returns the workload with its rate, its durations and its number of records multiplied by
// a positive factor.
func (w Workload) Scaled(factor float64) Workload {
	scale := func(n float64) float64 { return max(math.Round(n*factor), min(n, 1)) } // 0 means no limit
	w.Rate, w.Records = int(scale(float64(w.Rate))), int64(scale(float64(w.Records)))
	for _, seconds := range []*float64{&w.Seconds, &w.WarmupSeconds, &w.LeadInSeconds, &w.BacklogSeconds} {
		*seconds *= factor
	}
	return w
}

// ReadsConcurrently reports whether the consumers run while the producers write.
func (w Workload) ReadsConcurrently() bool { return w.Read == readConcurrently }

// SizeShare is a value size and its weight. Shares are relative to their sum.
type SizeShare struct {
	Bytes int     `json:"bytes"`
	Share float64 `json:"share"`
}

// Checked returns the workload with defaults applied, or an error if it is invalid.
func (w Workload) Checked() (Workload, error) {
	for _, each := range []struct {
		field string
		value float64
	}{
		{"topics", float64(w.Topics)}, {"partitions", float64(w.Partitions)}, {"keys", float64(w.Keys)}, {"key_skew", w.KeySkew},
		{"batch_bytes", float64(w.BatchBytes)}, {"linger_ms", float64(w.LingerMs)}, {"in_flight", float64(w.InFlight)}, {"producers", float64(w.Producers)},
		{"transaction_records", float64(w.TransactionRecords)}, {"consumers", float64(w.Consumers)}, {"groups", float64(w.Groups)},
		{"backlog_seconds", w.BacklogSeconds}, {"max_fetch_bytes", float64(w.MaxFetchBytes)}, {"rate", float64(w.Rate)}, {"records", float64(w.Records)},
		{"seconds", w.Seconds}, {"warmup_seconds", w.WarmupSeconds}, {"lead_in_seconds", w.LeadInSeconds},
		{"burst_records", float64(w.BurstRecords)}, {"fetch_wait_ms", float64(w.FetchWaitMs)}, {"request_timeout_ms", float64(w.RequestTimeoutMs)},
	} {
		if each.value < 0 {
			return w, fmt.Errorf("%s %v: must not be negative", each.field, each.value)
		}
	}
	w = w.withDefaults()
	return w, w.check()
}

// withDefaults returns the workload with defaults for its unset fields.
func (w Workload) withDefaults() Workload {
	w.Topics, w.Partitions = max(w.Topics, 1), max(w.Partitions, 1)
	w.Producers, w.Consumers, w.InFlight = max(w.Producers, 1), max(w.Consumers, 1), max(w.InFlight, 1)
	if w.ReplicationFactor == 0 {
		w.ReplicationFactor = -1
	}
	for _, each := range []struct {
		field   *string
		initial string
	}{{&w.Compression, "none"}, {&w.Acks, "all"}, {&w.Client, clientRecords}, {&w.Read, readAfter}} {
		if *each.field == "" {
			*each.field = each.initial
		}
	}
	if w.BatchBytes == 0 {
		w.BatchBytes = batchBytes
	}
	if w.MaxFetchBytes == 0 {
		w.MaxFetchBytes = fetchBytes
	}
	return w
}

const (
	clientRecords, clientBatches = "records", "batches"
	readAfter, readConcurrently  = "after", "beside"
	readNone                     = "no"

	batchBytes = 1_000_000
	fetchBytes = 8 << 20
)

// compressions and acknowledgments map a workload's names to franz-go's options.
var (
	compressions = map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	acknowledgments = map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}
)

// check returns an error if the workload is invalid.
func (w Workload) check() error {
	oneOf := func(field, value string, of ...string) error {
		if slices.Contains(of, value) {
			return nil
		}
		return fmt.Errorf("%s %q: must be one of %s", field, value, strings.Join(of, ", "))
	}
	for _, err := range []error{
		oneOf("client", w.Client, clientRecords, clientBatches),
		oneOf("read", w.Read, readAfter, readConcurrently, readNone),
		oneOf("acks", w.Acks, "all", "1", "0"),
		oneOf("compression", w.Compression, "none", "gzip", "snappy", "lz4", "zstd"),
	} {
		if err != nil {
			return err
		}
	}
	switch {
	case w.Records == 0 && w.Seconds == 0:
		return fmt.Errorf("records %d, seconds %v: at least one must be positive", w.Records, w.Seconds)
	case w.RecordBytes < 0 || w.RecordBytesMax != 0 && w.RecordBytesMax < w.RecordBytes:
		return fmt.Errorf("record_bytes %d, record_bytes_max %d: sizes must not be negative, and record_bytes_max must be at least record_bytes", w.RecordBytes, w.RecordBytesMax)
	case len(w.RecordSizes) > 0 && (w.RecordBytes != 0 || w.RecordBytesMax != 0):
		return fmt.Errorf("record_sizes can't be combined with record_bytes and record_bytes_max")
	case slices.ContainsFunc(w.RecordSizes, func(s SizeShare) bool { return s.Bytes < 0 || !(s.Share > 0) }):
		return fmt.Errorf("record_sizes: sizes must not be negative, and shares must be positive")
	case w.Compressible < 0 || w.Compressible > 1:
		return fmt.Errorf("compressible %v: must be between 0 and 1", w.Compressible)
	case w.ReplicationFactor < -1:
		return fmt.Errorf("replication_factor %d: must be positive, or -1 for the cluster's default", w.ReplicationFactor)
	case w.KeySkew > 0 && w.Keys == 0:
		return fmt.Errorf("key_skew %v: requires keys to be set", w.KeySkew)
	case w.TransactionRecords > 0 && w.Acks != "all":
		return fmt.Errorf("transaction_records %d: acks must be all", w.TransactionRecords)
	case w.BacklogSeconds > 0 && (w.Read != readConcurrently || w.Seconds > 0 && w.BacklogSeconds >= w.LeadInSeconds+w.Seconds):
		return fmt.Errorf("backlog_seconds %v: requires read \"beside\", and must be less than seconds", w.BacklogSeconds)
	case w.Client == clientBatches && (w.Compression != "none" || w.Keys > 0 || w.RecordBytesMax > 0 || len(w.RecordSizes) > 0 || w.Groups > 0 ||
		w.TransactionRecords > 0 || w.Read == readConcurrently || w.Rate > 0):
		return fmt.Errorf(`client "batches" supports no compression, keys, several sizes, groups, transactions, rate or read "beside"`)
	case w.Client == clientBatches && (w.ClientsPerTopic || w.LeadInSeconds > 0 || w.FetchWaitMs > 0 || w.RequestTimeoutMs > 0):
		return fmt.Errorf(`client "batches" supports no clients_per_topic, lead_in_seconds, fetch_wait_ms or request_timeout_ms`)
	case w.LeadInSeconds > 0 && w.Read == readAfter:
		return fmt.Errorf(`lead_in_seconds %v: requires read "beside" or "no"`, w.LeadInSeconds)
	case w.CommitEachPoll && w.Groups == 0:
		return fmt.Errorf("commit_each_poll: requires groups")
	case w.ColdBacklog && w.BacklogSeconds == 0 && w.Read != readAfter:
		return fmt.Errorf(`cold_backlog: requires backlog_seconds or read "after"`)
	case w.Text && w.Compressible > 0:
		return fmt.Errorf("text: can't be combined with compressible")
	case w.Acks == "0" && w.Client == clientBatches:
		return fmt.Errorf(`client "batches" counts acknowledgements, so acks can't be 0`)
	}
	return nil
}

// ParseWorkload parses a workload file. It rejects unknown fields.
func ParseWorkload(text []byte) (Workload, error) {
	var w Workload
	document, err := textfile.ParseJSON(text, &w, textfile.KnownFields)
	if err == nil {
		_, err = w.Checked()
		err = document.Locate(err)
	}
	if err != nil {
		return w, fmt.Errorf("workload: %w", err)
	}
	return w, nil
}

// duration converts seconds to a time.Duration.
func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
