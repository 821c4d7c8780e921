package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/group/assign"
)

// The heartbeat interval is shorter while a consumer group is changing, but less so in a large
// group.
func TestConsumerHeartbeatIntervalShortensDuringChanges(t *testing.T) {
	w := newWorld()
	w.topics([]string{"t:4"})
	var resp *kmsg.ConsumerGroupHeartbeatResponse
	w.responseHook = func(_ string, response any) { resp = response.(*kmsg.ConsumerGroupHeartbeatResponse) }
	beat := func(id string, epoch int32, owned string) time.Duration {
		t.Helper()
		args := params{"id": id, "epoch": fmt.Sprint(epoch), "topics": "t", "rebalance": "30"}
		if owned != "" {
			args["owned"] = owned
		}
		w.sendConsumerHeartbeat(caller{w, id}, Client{}, nil, w.consumerRequest(args))
		if resp.ErrorCode != 0 {
			t.Fatalf("heartbeat of %s failed: %s", id, *resp.ErrorMessage)
		}
		return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
	}
	expect := func(what string, got, want time.Duration) {
		t.Helper()
		if got != want {
			t.Errorf("%s: heartbeat interval = %v, want %v", what, got, want)
		}
	}
	expect("a joins", beat("a", 0, ""), 200*time.Millisecond)
	a := resp.MemberEpoch
	w.advance(time.Second)
	expect("one second after a change", beat("a", a, ""), time.Second)
	w.advance(10 * time.Second)
	expect("the group is stable", beat("a", a, ""), 5*time.Second)
	expect("b joins and has to wait", beat("b", 0, ""), 200*time.Millisecond)
	b := resp.MemberEpoch
	w.advance(4 * time.Second)
	expect("b still waits", beat("b", b, ""), 200*time.Millisecond)
	expect("a gets its new assignment", beat("a", a, "t:0+1+2+3"), 4*time.Second)
	kept := assign.Partitions{}
	for _, topic := range resp.Assignment.Topics {
		kept[topic.TopicID] = topic.Partitions
	}
	beat("a", a, strings.Trim(formatPartitions(kept), "{}"))
	expect("b gets its partitions", beat("b", b, ""), 4*time.Second)
	if resp.Assignment == nil || len(resp.Assignment.Topics) != 1 {
		t.Errorf("assignment of b = %+v, want one topic", resp.Assignment)
	}
	w.cfg.Consumer.SizeMax = 1000
	for i := range 398 {
		beat(fmt.Sprintf("m%d", i), 0, "")
	}
	expect("one of 401 joins", beat("last", 0, ""), 401*time.Second/200)
	w.advance(time.Minute)
	w.times.HeartbeatInterval = 50 * time.Millisecond
	expect("the configured interval is the maximum", beat("another", 0, ""), 50*time.Millisecond)
}

// The heartbeat interval is also shorter while a share group is changing. A member that joins just
// after an assignment gets its partitions as soon as the next assignment is allowed, not a full
// heartbeat interval later.
func TestShareHeartbeatIntervalShortensDuringChanges(t *testing.T) {
	w := newWorld()
	w.topics([]string{"t:4"})
	w.times.AssignmentInterval = time.Second
	var resp *kmsg.ShareGroupHeartbeatResponse
	w.responseHook = func(_ string, response any) { resp = response.(*kmsg.ShareGroupHeartbeatResponse) }
	beat := func(id string, epoch int32) time.Duration {
		t.Helper()
		args := params{"id": id, "epoch": fmt.Sprint(epoch), "topics": "t"}
		w.perform(w.machine.ShareHeartbeat(caller{w, id}, Client{}, shareRequest(args), w.now))
		if resp.ErrorCode != 0 {
			t.Fatalf("heartbeat of %s failed: %s", id, *resp.ErrorMessage)
		}
		return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
	}
	expect := func(what string, got, want time.Duration, partitions int) {
		t.Helper()
		has := 0
		for _, topic := range resp.Assignment.TopicPartitions {
			has += len(topic.Partitions)
		}
		if got != want || has != partitions {
			t.Errorf("%s: got interval %v and %d partitions, want %v and %d", what, got, has, want, partitions)
		}
	}
	expect("a joins", beat("a", 0), 200*time.Millisecond, 4)
	a := resp.MemberEpoch
	expect("b joins within the assignment interval", beat("b", 0), 200*time.Millisecond, 0)
	b := resp.MemberEpoch
	w.advance(time.Second)
	expect("b gets its partitions", beat("b", b), 200*time.Millisecond, 2)
	w.advance(2 * time.Second)
	expect("a gets its new assignment", beat("a", a), 2*time.Second, 2)
	a = resp.MemberEpoch
	w.advance(30 * time.Second)
	expect("the group is stable", beat("a", a), 5*time.Second, 2)
}

func TestAssignmentDoesNotWaitForAClockThatWasAhead(t *testing.T) {
	now := time.Unix(1e9, 0)
	for age, want := range map[time.Duration]bool{-6 * time.Hour: false, 0: true, time.Second: false} {
		b := baseBeat{now: now, stored: &groupEpochs{assignmentEpoch: 1, assignedMs: now.Add(-age).UnixMilli()}}
		if got := b.tooSoon(time.Second); got != want {
			t.Errorf("%v after the last assignment, the next one waits: %t, want %t", age, got, want)
		}
	}
}
