package backup

import "testing"

func TestOutputInANewerTopicOfTheSameNameIsNotCovered(t *testing.T) {
	deleted := Topic{ID: TopicID{1}, Name: "invoices", DeletedAtMs: 1, Partitions: []Partition{{End: 100}}}
	newer := Topic{ID: TopicID{2}, Name: "invoices", Partitions: []Partition{{Written: 50}}}
	b := &Backup{HasWritten: true, Topics: []Topic{newer, deleted}}
	if afterUndo := (Ends{deleted.ID: {100}}); afterUndo.Covers(b.WrittenEnds()) {
		t.Error("the deleted topic's records cover output that was written to the newer topic")
	}
	if withoutUndo := (Ends{newer.ID: {50}}); !withoutUndo.Covers(b.WrittenEnds()) {
		t.Error("the newer topic's records do not cover its own output")
	}
}
