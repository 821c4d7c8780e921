package traffic

import (
	"errors"
	"maps"
	"slices"
)

// Decoded holds the JSON forms of a record's key and value. Each is nil unless it appears to be
// encoded with a schema of a registry. All copies of a record share them.
type Decoded struct{ Key, Value *Decoding }

// A Decoding is the result of decoding a key or value. The harness fills it in; see [Log.Undecoded].
type Decoding struct {
	JSON []byte
	Err  error // nil if JSON is set
	Done bool  // the schema was found, so another attempt would have the same result
}

var errNoRegistry = errors.New("it appears to be encoded with a schema, but the program does not use the run's schema registry")

// newDecoding returns nil unless data starts with the ID or GUID of a schema, or a header has one.
func newDecoding(data []byte, headers Headers, header string) *Decoding {
	const prefixBytesMin, magicMax = 5, 1
	encoded := len(data) >= prefixBytesMin && data[0] <= magicMax
	for name, value := range headers.All() {
		encoded = encoded || name == header && value != nil && data != nil
	}
	if !encoded {
		return nil
	}
	return &Decoding{Err: errNoRegistry}
}

// MarkEncoded sets r.Decoded, with nothing decoded yet.
func (r *Record) MarkEncoded() {
	r.Decoded = Decoded{newDecoding(r.Key, r.Headers, "__key_schema_id"), newDecoding(r.Value, r.Headers, "__value_schema_id")}
}

// A TopicRecord is a record with the name of its topic.
type TopicRecord struct {
	Topic string
	Record
}

// Undecoded returns the produced and final records with a Decoding that is not done. The observer
// never accesses those again, so they can be decoded while it continues.
func (l *Log) Undecoded() (undecoded []TopicRecord) {
	add := func(p Partition, records []Record) {
		for _, r := range records {
			if key, value := r.Decoded.Key, r.Decoded.Value; key != nil && !key.Done || value != nil && !value.Done {
				undecoded = append(undecoded, TopicRecord{p.Topic, r})
			}
		}
	}
	for _, produce := range l.Produces {
		add(produce.Partition, produce.Records)
	}
	for _, p := range slices.SortedFunc(maps.Keys(l.Final), Partition.Compare) {
		add(p, l.Final[p].Records)
		add(p, l.Final[p].Aborted)
	}
	return undecoded
}
