package traffic

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Headers are the headers of a record as they are encoded in it, without their count. Few checks
// need them, so they are decoded on demand.
type Headers []byte

// All yields the name and value of each header, up to the first that is malformed.
func (h Headers) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for r := (kbin.Reader{Src: h}); len(r.Src) > 0; {
			if name, value := r.VarintString(), r.VarintBytes(); !r.Ok() || !yield(name, value) {
				return
			}
		}
	}
}
