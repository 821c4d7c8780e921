package metadata

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestLongStringsRoundTripOrAreRejected(t *testing.T) {
	lengths := rapid.SampledFrom([]int{0, 127, 128, math.MaxInt16, math.MaxInt16 + 1, 1 << 16, maxString, maxString + 1})
	rapid.Check(t, func(t *rapid.T) {
		name, value := strings.Repeat("n", lengths.Draw(t, "name")), strings.Repeat("v", lengths.Draw(t, "value"))
		batch := Batch{BaseVersion: rapid.Uint64().Draw(t, "version"), Records: []Record{
			&ConfigRecord{Resource: ConfigResource{Type: rapid.Int8().Draw(t, "type"), Name: name}, Key: "k", Value: value},
		}}
		encoded, fits := AppendBatch(nil, batch), max(len(name), len(value)) <= maxString
		if err := CheckEncoded(encoded); (err == nil) != fits {
			t.Fatalf("CheckEncoded = %v, want an error only for strings above %d bytes", err, maxString)
		}
		if got, err := DecodeBatch(encoded); fits && !reflect.DeepEqual(got, batch) {
			t.Fatalf("the decoded batch differs from the original; error: %v", err)
		}
	})
}
