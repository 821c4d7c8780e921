package tier

import (
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

func TestDamageInDeletedRecordsLosesNoOthers(t *testing.T) {
	for name, test := range map[string]struct {
		batch, at int
		repaired  bool
	}{
		"deleted record": {0, 70, true}, "deleted length": {0, 10, true},
		"live record": {1, 70, false}, "live offset": {1, 7, false}, "live epoch": {1, 15, false}, "later chunk": {4, 70, false},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				f.evict()
				f.leader.AdvanceStart(1)
				pass(1)
				f.edit(f.keys(format.LogSuffix)[0], func(b []byte) []byte {
					b[test.batch*len(f.batches[0])+test.at] ^= 1
					return b
				})
				if _, err := f.leader.VerifyAndFlush(t.Context()); (err == nil) != test.repaired {
					t.Fatalf("VerifyAndFlush returned %v, want a repair: %t", err, test.repaired)
				}
				if !test.repaired { // deleting the damaged batch is enough
					f.leader.AdvanceStart(int64(test.batch) + 1)
					pass(3)
				}
				f.expectIntact(int64(test.batch) + 1)
			})
		})
	}
}

func FuzzLiveBatches(f *testing.F) {
	batch, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 0, 0, 0)
	testutil.Must(f, err)
	batch.SetPartitionLeaderEpoch(-1)
	f.Add(append([]byte{1}, batch...))
	f.Fuzz(func(t *testing.T, content []byte) {
		for rest := liveBatches(content, format.Chunk{Next: 1}, &format.Manifest{}); len(rest) > 0; {
			batch, tail, err := record.Split(rest)
			if rest = tail; err != nil || batch.Verify() != nil {
				t.Fatal("the result has a damaged batch")
			}
		}
	})
}
