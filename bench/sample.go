package bench

import (
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A Sample holds a user's records, which producers repeat unchanged and in order. Only its exported
// fields are serialized, so that no report has any of their content.
type Sample struct {
	Records    int   `json:"records"`
	Keys       int   `json:"distinct_keys"`
	ValueBytes int64 `json:"value_bytes"`
	// Bytes and LargestBytes include keys and headers.
	Bytes        int64 `json:"bytes"`
	LargestBytes int   `json:"largest_record_bytes"`

	records []*kgo.Record
	seed    maphash.Seed
	values  map[uint64]bool // the hashes of the values
}

// NewSample returns a sample of one or more records, which the caller must not change.
func NewSample(records []*kgo.Record) *Sample {
	s := &Sample{Records: len(records), records: records, seed: maphash.MakeSeed(), values: map[uint64]bool{}}
	keys := map[string]bool{}
	for _, record := range records {
		if record.Key != nil {
			keys[string(record.Key)] = true
		}
		s.values[maphash.Bytes(s.seed, record.Value)] = true
		s.ValueBytes += int64(len(record.Value))
		s.Bytes += int64(RecordBytes(record))
		s.LargestBytes = max(s.LargestBytes, RecordBytes(record))
	}
	s.Keys = len(keys)
	return s
}

// RecordBytes returns the size of a record's key, value and headers.
func RecordBytes(record *kgo.Record) int {
	n := len(record.Key) + len(record.Value)
	for _, header := range record.Headers {
		n += len(header.Key) + len(header.Value)
	}
	return n
}

func (s *Sample) hasValue(value []byte) bool { return s.values[maphash.Bytes(s.seed, value)] }
