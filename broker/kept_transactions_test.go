package broker

import (
	"testing"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/txn"
)

func TestOutcomeIsStoredIfTheCoordinatorsClockIsAhead(t *testing.T) {
	const deletedMs, aheadMs = 1000, 60_000
	image := func() *metadata.Image {
		b := metadata.NewBuilder(metadata.NewImage())
		for _, r := range kept.KeepRecords(&metadata.Topic{ID: metadata.UUID{1}, Name: "t"}, nil, nil, deletedMs, 2*aheadMs) {
			if err := b.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		return b.Image()
	}
	var names keptNames
	end := func(startMs, endMs int64) int {
		e := txn.Ending{ProducerID: startMs, Committed: true, StartMs: startMs + aheadMs, Partitions: []txn.Partition{{Topic: "t"}}}
		return len(names.outcomeRequests(image(), e, time.UnixMilli(endMs+aheadMs)))
	}
	if got := end(deletedMs-10, deletedMs+10); got != 1 {
		t.Errorf("got %d outcomes for a transaction that was open at the deletion, want 1", got)
	}
	if got := end(deletedMs+20, deletedMs+30); got != 0 {
		t.Errorf("got %d outcomes for a later transaction, want none", got)
	}
}
