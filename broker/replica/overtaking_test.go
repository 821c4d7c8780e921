package replica

import (
	"testing"
	"time"

	"odradek/broker/record"
)

func batchWithSequence(t *testing.T, sequence int32) record.Batch {
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = 1, 0, sequence
	b.Append(record.Record{Timestamp: time.Now().UnixMilli()})
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func TestAnOrdinaryLogRejectsOnlyTheSuccessorOfARejectedBatch(t *testing.T) {
	p := &Partition{identity: identity{manager: &Manager{}, topic: "t"}}
	p.manager.NoteRejection(SequencesOf("t", 0, batchWithSequence(t, 5)))
	p.manager.NoteRejection(SequencesOf("other", 0, batchWithSequence(t, 6)))
	for sequence, want := range map[int32]bool{5: false, 6: true, 7: false} {
		if got := p.overtakes(batchWithSequence(t, sequence), false); got != want {
			t.Errorf("batch %d overtakes: got %t, want %t", sequence, got, want)
		}
	}
}

func TestRetryIsAcceptedIfTooManyRejectionsHaveDisplacedItsOwn(t *testing.T) {
	p := &Partition{identity: identity{manager: &Manager{}, topic: "t"}}
	batch := batchWithSequence(t, 5)
	for index := int32(0); p.manager.rejections.olderSince.IsZero(); index++ {
		p.manager.NoteRejection(SequencesOf("t", index, batch))
	}
	if p.overtakes(batch, true) {
		t.Error("the retry was rejected again")
	}
}
