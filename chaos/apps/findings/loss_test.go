package findings

import "testing"

func TestLossByTheClusterListsItsRecords(t *testing.T) {
	r := newRun()
	r.produce("app-1", orders0, "a", gone)
	r.produce("app-1", orders0, "b")
	found := check(&r.Log, nil, false).Findings
	if len(found) != 1 || len(found[0].Lost) != 1 {
		t.Fatalf("got %+v, want one finding with one lost record", found)
	}
	if lost := found[0].Lost[0]; lost.Value != `key "a"` || lost.Partition.Topic != "orders" || lost.Resumed != int64(r.Produces[1].Answered) {
		t.Errorf("got %+v, want key a of orders, which resumed with key b", lost)
	}
}
