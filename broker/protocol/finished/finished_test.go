package finished

import (
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestInvalidRangesAreRecognized(t *testing.T) {
	for _, rs := range []Ranges{{{4, 6}}, {{7, 6}}, {{6, 8}, {8, 9}}, {{6, math.MaxInt32 + 5}}} {
		if rs.ValidFrom(5) {
			t.Errorf("%v is valid from offset 5, want it rejected", rs)
		}
	}
}

func FuzzAttached(f *testing.F) {
	f.Add(kbin.AppendInt64(kbin.AppendInt64(nil, 3), 7), int64(1))
	f.Fuzz(func(t *testing.T, content []byte, start int64) {
		var tags kmsg.Tags
		tags.Set(tag, content)
		rs := Attached(&tags)
		if n := rs.Count(); rs.ValidFrom(start) && (n < int64(len(rs)) || n > math.MaxInt32) {
			t.Errorf("the valid ranges %v have %d offsets", rs, n)
		}
		if rs.Attach(&tags); !slices.Equal(Attached(&tags), rs) {
			t.Errorf("%v became %v", rs, Attached(&tags))
		}
	})
}
