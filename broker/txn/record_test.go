package txn

import (
	"errors"
	"math"
	"strings"
	"testing"
)

// Earlier releases stored IDs whose length wraps around in 16 bits.
func TestRecordWithAnOverlongIDIsSkipped(t *testing.T) {
	for length, want := range map[int]error{math.MaxInt16: nil, math.MaxInt16 + 1: errMalformed, 1 << 16: errMalformed, 1<<16 + 7: errMalformed} {
		m, id := newWorld().machine, strings.Repeat("x", length)
		err := m.Replay(newTransaction(id).record())
		if !errors.Is(err, want) || (m.transactions[id] != nil) != (want == nil) || want != nil && len(m.transactions) > 0 {
			t.Errorf("an ID of %d bytes: got error %v and %d transactions, want %v and only that ID", length, err, len(m.transactions), want)
		}
	}
}
