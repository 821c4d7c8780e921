package replica

import (
	"slices"
	"testing"
	"time"

	"odradek/broker/metadata"
)

var allEligible eligibility = func(int32, int64) bool { return true }
var noneEligible eligibility = func(int32, int64) bool { return false }

// leading returns the state of leader 1 of replicas 1, 2 and 3, in an epoch that started at offset
// 10.
func leading(isr ...int32) *leaderState {
	reg := &metadata.Partition{Replicas: []int32{1, 2, 3}, ISR: isr, Leader: 1, LeaderEpoch: 4, PartitionEpoch: 7}
	return newLeaderState(1, reg, 10, 1, nil, time.Unix(1000, 0))
}

func TestHighWatermarkIsMinimumOverMaximalISR(t *testing.T) {
	late := time.Unix(5000, 0)
	for _, test := range []struct {
		name     string
		isr      []int32
		minISR   int
		ends     map[int32]int64 // log end offsets of the followers that have fetched
		now      time.Time
		eligible eligibility
		pending  int32
		want     int64
	}{
		{name: "no follower has fetched", isr: []int32{1, 2, 3}, want: -1},
		{name: "minimum of the ISR", isr: []int32{1, 2, 3}, ends: map[int32]int64{2: 15, 3: 12}, want: 12},
		{name: "limited by the leader's end", isr: []int32{1, 2, 3}, ends: map[int32]int64{2: 20, 3: 20}, want: 20},
		{name: "followers outside the ISR don't count", isr: []int32{1, 2}, ends: map[int32]int64{2: 15, 3: 12}, now: late, want: 15},
		{name: "alone", isr: []int32{1}, now: late, want: 20},
		{name: "an eligible follower that keeps up counts", isr: []int32{1, 2}, ends: map[int32]int64{2: 15, 3: 12}, now: time.Unix(1001, 0), want: 12},
		{name: "an ineligible follower that keeps up doesn't count", isr: []int32{1, 2}, ends: map[int32]int64{2: 15, 3: 12}, now: time.Unix(1001, 0), eligible: noneEligible, want: 15},
		{name: "a pending member counts", isr: []int32{1, 2}, ends: map[int32]int64{2: 15, 3: 12}, now: late, pending: 3, want: 12},
		{name: "ISR too small", isr: []int32{1}, minISR: 2, want: -1},
		{name: "ISR just large enough", isr: []int32{1, 2}, minISR: 2, ends: map[int32]int64{2: 15}, now: late, want: 15},
		{name: "minimum is capped at the number of replicas", isr: []int32{1, 2, 3}, minISR: 5, ends: map[int32]int64{2: 15, 3: 12}, want: 12},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := leading(test.isr...)
			l.minISR = max(test.minISR, 1)
			for id, end := range test.ends {
				l.follower(id).fetched(end, 0, end, 1, time.Unix(1000, 0))
			}
			if test.pending != 0 {
				l.propose(append(slices.Clone(test.isr), test.pending), test.pending)
			}
			if test.eligible == nil {
				test.eligible = allEligible
			}
			if test.now.IsZero() {
				test.now = time.Unix(1001, 0)
			}
			got, commits := l.highWatermark(20, test.now, 30*time.Second, test.eligible)
			if !commits {
				got = -1
			}
			if got != test.want {
				t.Errorf("high watermark %d, want %d", got, test.want)
			}
		})
	}
}

func TestExpandRequiresCaughtUpEligibleFollower(t *testing.T) {
	for _, test := range []struct {
		name     string
		end      int64
		mark     int64
		eligible eligibility
		isr      []int32
		pending  bool
		want     []int32
	}{
		{name: "has everything", end: 15, mark: 12, want: []int32{1, 2, 3}},
		{name: "less than the high watermark", end: 11, mark: 12},
		{name: "below the start of the epoch", end: 9, mark: 5},
		{name: "not eligible", end: 15, mark: 12, eligible: noneEligible},
		{name: "a member already", end: 15, mark: 12, isr: []int32{1, 2, 3}},
		{name: "another change is pending", end: 15, mark: 12, pending: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.isr == nil {
				test.isr = []int32{1, 2}
			}
			if test.eligible == nil {
				test.eligible = allEligible
			}
			l := leading(test.isr...)
			l.follower(3).fetched(test.end, 0, 15, 33, time.Unix(1000, 0))
			if test.pending {
				l.propose([]int32{1}, -1)
			}
			change := l.proposeExpand(l.follower(3), test.mark, test.eligible)
			if (change == nil) != (test.want == nil) {
				t.Fatalf("proposed %+v, want %v", change, test.want)
			}
			if change == nil {
				return
			}
			if !slices.Equal(change.isr, test.want) || !slices.Equal(change.brokerEpochs, []int64{-1, -1, 33}) {
				t.Errorf("proposed ISR %v with broker epochs %v, want %v with -1, -1 and 33", change.isr, change.brokerEpochs, test.want)
			}
			if change.leaderEpoch != 4 || change.partitionEpoch != 7 || l.isr.pending != change {
				t.Errorf("proposed %+v, want it pending with leader epoch 4 and partition epoch 7", *change)
			}
		})
	}
}

func TestShrinkRemovesLaggingFollowers(t *testing.T) {
	l := leading(1, 2, 3)
	start := time.Unix(1000, 0)
	l.follower(2).fetched(20, 0, 20, 1, start.Add(25*time.Second))
	if change := l.proposeShrink(30, start.Add(30*time.Second), 30*time.Second); change != nil {
		t.Fatalf("proposed %v before the maximum lag had passed", change.isr)
	}
	change := l.proposeShrink(30, start.Add(31*time.Second), 30*time.Second)
	if change == nil || !slices.Equal(change.isr, []int32{1, 2}) || change.added != -1 {
		t.Fatalf("proposed %+v, want 1 and 2", change)
	}
	if again := l.proposeShrink(30, start.Add(time.Hour), 30*time.Second); again != nil {
		t.Errorf("a second change is proposed while one is pending")
	}
	if !l.isr.inMaximal(3) {
		t.Error("a follower left the maximal ISR before its removal was committed")
	}
}

func TestOnlyCurrentAlterResponseChangesISR(t *testing.T) {
	l := leading(1, 2)
	change := l.propose([]int32{1, 2, 3}, 3)
	l.accepted(&isrChange{}, []int32{1}, 8)
	if len(l.isr.committed) != 2 {
		t.Error("a response to another proposal changed the ISR")
	}
	l.accepted(change, []int32{1, 2, 3}, 6)
	if len(l.isr.committed) != 2 {
		t.Error("a response with an older partition epoch changed the ISR")
	}
	l.accepted(change, []int32{1, 2, 3}, 8)
	if len(l.isr.committed) != 3 || l.partitionEpoch != 8 || l.isr.pending != nil {
		t.Errorf("state after the response = %+v, want three members, partition epoch 8 and nothing pending", *l)
	}
	change = l.propose([]int32{1, 2}, -1)
	l.adopt(&metadata.Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 3}, PartitionEpoch: 9})
	l.rejected(change)
	l.accepted(change, []int32{1, 2}, 10)
	if !slices.Equal(l.isr.committed, []int32{1, 3}) {
		t.Errorf("ISR = %v after a superseded response, want 1 and 3", l.isr.committed)
	}
}

func TestReassignmentKeepsProgress(t *testing.T) {
	l := leading(1, 2, 3)
	l.follower(2).fetched(15, 0, 15, 1, time.Unix(1000, 0))
	l.adopt(&metadata.Partition{Replicas: []int32{2, 1, 4}, ISR: []int32{1, 2}, PartitionEpoch: 8})
	if f := l.follower(2); f == nil || f.logEndOffset != 15 {
		t.Error("the progress of a remaining replica was lost")
	}
	if l.follower(3) != nil || l.follower(4) == nil || l.follower(1) != nil {
		t.Error("the followers don't match the new assignment")
	}
}

// A follower that the controller removes from the ISR may have lost records, so its earlier fetches
// don't count.
func TestRemovalFromISRResetsProgress(t *testing.T) {
	now := time.Unix(1000, 0)
	before := leading(1, 2, 3)
	for id := range int32(2) {
		before.follower(id+2).fetched(10, 0, 10, 1, now)
	}
	reg := &metadata.Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 5, PartitionEpoch: 8}
	after := newLeaderState(1, reg, 10, 1, before, now)
	if got := after.follower(2).logEndOffset; got != 10 {
		t.Errorf("the remaining follower's end offset = %d, want 10", got)
	}
	left := after.follower(3)
	if change := after.proposeExpand(left, 5, allEligible); change != nil || left.logEndOffset != -1 {
		t.Fatalf("the removed follower has end offset %d and proposal %+v, want -1 and none", left.logEndOffset, change)
	}
	left.fetched(4, 0, 10, 1, now)
	if after.proposeExpand(left, 5, allEligible) != nil {
		t.Fatal("the follower joined without all committed records")
	}
	left.fetched(10, 0, 10, 1, now)
	if after.proposeExpand(left, 5, allEligible) == nil {
		t.Error("the follower can't join although it has caught up")
	}
}
