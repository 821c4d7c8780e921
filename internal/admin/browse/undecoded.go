package browse

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/serde"
)

var errNoRegistry = errors.New("this node has no schema registry")

// NewSearch returns a Search for the records that match a filter. Its progress counts the records
// that the filter could not decode, because they may hide matches.
func NewSearch(f Filter, v View) (Search, error) {
	watch := &decodeWatch{view: v}
	matches, err := f.Matcher(View{Schemas: watch.decode})
	return Search{All: f.All(), watch: watch, Row: func(r *kgo.Record) *Row {
		watch.record, watch.err = r, nil
		found := f.All() || matches(r)
		watch.record = nil // It would keep its batch in memory.
		if !found {
			return nil
		}
		return v.Row(r)
	}}, err
}

// decodeWatch remembers why the key or value of the latest record could not be decoded.
type decodeWatch struct {
	view   View
	record *kgo.Record
	err    error
}

func (w *decodeWatch) decode(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	decoded, err := w.view.decode(r, part)
	// Headers are passed as records of their own, and do not count.
	if err == nil || r != w.record || !serde.HasSchemaID(r, part) {
		return decoded, err
	}
	switch {
	case part == serde.Key && len(r.Key) == 8 && (w.view.Schemas == nil || serde.IsNotFound(err) || decoded.Language != ""):
	// Many 64-bit integers start like a schema ID, and they are searched as numbers.
	case w.view.Schemas == nil:
		w.err = errNoRegistry
	default:
		w.err = cmp.Or(w.err, err)
	}
	return decoded, err
}

// row calls Row, and counts the record in progress if it could not be decoded.
func (s *Search) row(r *kgo.Record, progress *Progress) *Row {
	row := s.Row(r)
	if s.watch != nil && s.watch.err != nil {
		if progress.Undecoded++; progress.Problem == "" {
			progress.Problem = fmt.Sprintf("partition %d, offset %d: %.300s", r.Partition, r.Offset, s.watch.err)
		}
	}
	return row
}
