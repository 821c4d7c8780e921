package deadletter

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"odradek/broker/acl"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/record"
)

// The log has the records 1, 3 and 6, and a marker at 5. Compaction has removed the others.
func TestBatchesCoverEachPendingOffsetOnce(t *testing.T) {
	var log []record.Batch
	for _, offsets := range [][]int64{{1, 3}, {5}, {6}} {
		builder := record.NewBuilder()
		builder.BaseOffset, builder.Control = offsets[0], offsets[0] == 5
		for _, offset := range offsets {
			builder.AppendAt(record.Record{Offset: offset, Value: fmt.Append(nil, "v", offset)})
		}
		batch, err := builder.Build()
		testutil.Must(t, err)
		log = append(log, batch)
	}
	for _, fullAt := range []int{1, 300, batchBytes} {
		var got []string
		for pending := []Range{{First: 0, Last: 0}, {First: 2, Last: 6}}; len(pending) > 0; {
			b := &batcher{queue: config.DeadLetters{CopyRecord: true}, fullAt: fullAt, pending: pending, next: pending[0].First, builder: record.NewBuilder()}
			for _, source := range log {
				b.addFrom(source)
			}
			b.finish()
			testutil.Must(t, b.err)
			for letter, err := range b.batch.Records(batchBytes) {
				testutil.Must(t, err)
				offset, _ := letter.LastHeader("__dlq.errors.offset")
				got = append(got, fmt.Sprintf("%s=%s", offset, letter.Value))
			}
			_, pending = Cut(pending, b.next)
		}
		if want := []string{"0=", "2=", "3=v3", "4=", "6=v6"}; !slices.Equal(got, want) {
			t.Errorf("batches of %d bytes have the letters %q, want %q", fullAt, got, want)
		}
	}
}

func FuzzOwner(f *testing.F) {
	f.Add("ann", "10.0.0.1")
	f.Add("CN=a b\" \"root\n\xff", "")
	f.Fuzz(func(t *testing.T, name, host string) {
		_, _ = parseOwner(name) // must not panic
		want := acl.Action{Principal: acl.Principal{Type: "User", Name: name}, LegacyName: host}
		want.Host, _ = netip.ParseAddr(host)
		if got, err := parseOwner(FormatOwner(want)); err != nil || got != want {
			t.Errorf("got the owner %+v (error %v), want %+v", got, err, want)
		}
	})
}
