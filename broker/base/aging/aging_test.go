package aging

import (
	"slices"
	"testing"
)

func TestStartScalesEntriesAndReportsThoseThatAreReached(t *testing.T) {
	if BranchesMax.ReachedBy(3) || ProducerEpoch.First() != 0 {
		t.Fatal("a process is aged before Start")
	}
	var reached []string
	Start(Config{Headroom: 6, Reached: func(name string) { reached = append(reached, name) }})
	defer func() { current = nil }()
	if BranchesMax.Cap(9) != 3 || KeptPartitionsMax.ExceededBy(3) || ProducerEpoch.First() != 32760 {
		t.Error("the aged values do not apply after Start")
	}
	Offset31.Advanced(1<<31-1, 1<<31)
	Offset32.Advanced(1<<32, 1<<32+1)
	if want := []string{"metadata-branches", "offset-2^31"}; !slices.Equal(reached, want) {
		t.Errorf("reached %v, want %v", reached, want)
	}
}

func TestAgedTimersKeepTheirOrder(t *testing.T) {
	for _, ascending := range [][]int{
		{int(FetchSessionSweep.aged), int(FetchSessionIdleMin.aged), int(FetchSessionIdleMax.aged)},
		{int(ThrottleReported.aged), int(BudgetRefill.aged)},
		{ProducerCheck.Aged, ProducerExpiry.Aged, TransactionalIDExpiry.Aged},
		{RetentionCheck.Aged, TombstoneExpiry.Aged, SegmentRoll.Aged, TruncatedExpiry.Aged},
	} {
		if !slices.IsSorted(ascending) {
			t.Errorf("got %v, want ascending values, as in production", ascending)
		}
	}
}
