package group

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// txnWorld runs a machine whose log contains transactional records and markers.
type txnWorld struct {
	*world
	t     *testing.T
	steps []func(m *Machine) error
	last  any
}

func newTxnWorld(t *testing.T) *txnWorld {
	w := &txnWorld{world: newWorld(), t: t}
	w.responseHook = func(_ string, response any) { w.last = response }
	return w
}

// step records a log event and applies it to the machine.
func (w *txnWorld) step(f func(m *Machine) error) {
	w.t.Helper()
	w.steps = append(w.steps, f)
	if err := errors.Join(f(w.machine), f(w.shadow)); err != nil {
		w.t.Fatal(err)
	}
}

func (w *txnWorld) perform(e coord.Effects) any {
	w.t.Helper()
	for _, r := range e.Records {
		w.step(func(m *Machine) error {
			if e.Producer != nil {
				return m.ReplayPending(e.Producer.ID, r)
			}
			return m.Replay(r)
		})
	}
	w.world.perform(coord.Effects{Postcondition: e.Postcondition})
	for _, r := range append(e.Prompt, e.Replies...) {
		r.To.Answer(r.Response)
	}
	return w.last
}

func (w *txnWorld) end(producer int64, committed bool) {
	w.step(func(m *Machine) error {
		m.ReplayEnd(producer, committed)
		return nil
	})
}

func (w *txnWorld) commitInTransaction(producer int64, change func(*kmsg.TxnOffsetCommitRequest), at int64, partitions ...int32) int16 {
	w.t.Helper()
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Group, req.Generation = "g", -1
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topic.Topic = "t"
	for _, index := range partitions {
		part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		part.Partition, part.Offset, part.LeaderEpoch = index, at, -1
		topic.Partitions = append(topic.Partitions, part)
	}
	req.Topics = append(req.Topics, topic)
	if change != nil {
		change(req)
	}
	resp := w.perform(w.machine.CommitInTransaction(caller{w.world, "a"}, req, coord.Producer{ID: producer}, w.now))
	return resp.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// offsets formats the fetched offsets of partitions 0 and 1, with "?" for an unstable offset.
func (w *txnWorld) offsets(stable bool) string {
	w.t.Helper()
	req := kmsg.NewOffsetFetchRequestGroup()
	req.Group, req.Topics = "g", []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0, 1}}}
	e := w.machine.Fetch(caller{w.world, "a"}, req)
	if stable {
		e = w.machine.FetchStable(caller{w.world, "a"}, req)
	}
	text := ""
	for _, part := range w.perform(e).(kmsg.OffsetFetchResponseGroup).Topics[0].Partitions {
		if part.ErrorCode == kerr.UnstableOffsetCommit.Code {
			text += "? "
		} else {
			text += fmt.Sprint(part.Offset, " ")
		}
	}
	return text
}

func (w *txnWorld) want(what, all, stable string) {
	w.t.Helper()
	if got := w.offsets(false); got != all+" " {
		w.t.Errorf("%s: offsets %s, want %s", what, got, all)
	}
	if got := w.offsets(true); got != stable+" " {
		w.t.Errorf("%s: stable offsets %s, want %s", what, got, stable)
	}
}

// reload replaces the machine with one loaded from the log.
func (w *txnWorld) reload() {
	w.machine = New(&w.cfg)
	for _, f := range w.steps {
		if err := f(w.machine); err != nil {
			w.t.Fatal(err)
		}
	}
	w.machine.Loaded(w.now)
}

// TestOffsetsInTransactions checks that transactional offsets become visible only if their
// transaction commits, and that the later of two commits wins, even if it is from another client.
func TestOffsetsInTransactions(t *testing.T) {
	w := newTxnWorld(t)
	plain := func(at int64) {
		req := newCommitRequest(params{"group": "g", "offset": fmt.Sprint(at)})
		w.perform(w.machine.Commit(caller{w.world, "a"}, req, w.now))
	}
	plain(1)
	w.commitInTransaction(7, nil, 5, 0, 1)
	w.commitInTransaction(8, nil, 6, 1)
	w.want("both open", "1 -1", "? ?")
	w.reload()
	w.want("after a reload", "1 -1", "? ?")
	w.end(8, true)
	w.want("the second committed", "1 6", "? ?")
	w.end(7, true)
	w.want("an older commit of partition 1 ends later", "5 6", "5 6")
	w.commitInTransaction(7, nil, 9, 0)
	plain(2)
	w.want("another client commits during the transaction", "2 6", "? 6")
	w.end(7, true)
	w.want("the later commit wins", "2 6", "2 6")
	w.commitInTransaction(7, nil, 10, 0)
	w.end(7, false)
	w.want("aborted", "2 6", "2 6")
	w.reload()
	w.want("after another reload", "2 6", "2 6")
	if len(w.machine.pending.byProducer)+len(w.machine.pending.open)+len(w.machine.pending.groups) != 0 {
		t.Errorf("pending offsets = %+v, want none", w.machine.pending)
	}
}

func TestOffsetsOfATransactionExpireOnAnOtherwiseEmptyCoordinator(t *testing.T) {
	w := newTxnWorld(t)
	w.commitInTransaction(7, nil, 5, 0)
	w.end(7, true)
	w.advance(3 * time.Hour)
	w.want("expired", "-1 -1", "-1 -1")
}

// TestPendingOffsetsKeepTheirGroup checks that a group does not expire while an open transaction
// has offsets for it. It can still be deleted, and the offsets then do not reappear.
func TestPendingOffsetsKeepTheirGroup(t *testing.T) {
	w := newTxnWorld(t)
	w.commitInTransaction(7, nil, 5, 0)
	w.advance(3 * time.Hour)
	if w.machine.groups["g"] == nil {
		t.Fatal("the group was dropped although it has pending offsets")
	}
	resp := w.perform(w.machine.Delete(caller{w.world, "a"}, "g")).(kmsg.DeleteGroupsResponseGroup)
	if resp.ErrorCode != 0 {
		t.Fatalf("deleting the group failed: %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	w.end(7, true)
	w.want("deleted", "-1 -1", "-1 -1")
}

func TestTransactionalCommitValidatesMember(t *testing.T) {
	w := newTxnWorld(t)
	of := func(member string, generation int32) func(*kmsg.TxnOffsetCommitRequest) {
		return func(req *kmsg.TxnOffsetCommitRequest) { req.MemberID, req.Generation = member, generation }
	}
	check := func(what string, got int16, want *kerr.Error) {
		t.Helper()
		if got != want.Code {
			t.Errorf("%s: got %v, want %v", what, kerr.ErrorForCode(got), want)
		}
	}
	check("a generation for an unknown group", w.commitInTransaction(7, of("a", 3), 1, 0), kerr.IllegalGeneration)
	w.perform(w.machine.Join(caller{w.world, "a"}, Client{}, newJoinRequest(params{"group": "g"}), w.now))
	member := w.machine.groups["g"].members[0].id
	ok := &kerr.Error{}
	check("before the assignment", w.commitInTransaction(7, of(member, 1), 1, 0), ok)
	check("an old generation", w.commitInTransaction(7, of(member, 0), 1, 0), kerr.IllegalGeneration)
	check("an unknown member", w.commitInTransaction(7, of("who", 1), 1, 0), kerr.UnknownMemberID)
	check("no member ID", w.commitInTransaction(7, nil, 1, 0), ok)
	long := "longer than the limit"
	check("too much metadata", w.commitInTransaction(7, func(req *kmsg.TxnOffsetCommitRequest) {
		req.Topics[0].Partitions[0].Metadata = &long
	}, 1, 0), kerr.OffsetMetadataTooLarge)
}

func TestMetadataLimitCountsCharacters(t *testing.T) {
	m := &Machine{cfg: &Config{MetadataBytesMax: 3}}
	for metadata, want := range map[string]bool{"日本語": false, "a😀": false, "😀😀": true, "abcd": true} {
		if got := m.isTooLarge(metadata); got != want {
			t.Errorf("%q: too large is %t, want %t", metadata, got, want)
		}
	}
}

func TestTxnCommitWithWrongMemberEpochIsIllegalGeneration(t *testing.T) {
	for _, join := range []string{"a consumer id=a topics=t rebalance=30", "a streams id=a process=p"} {
		w := newTxnWorld(t)
		w.topics([]string{"t:1"})
		w.runLine(t, strings.Fields(join))
		for epoch, want := range map[int32]int16{1: kerr.IllegalGeneration.Code, 2: 0, 3: kerr.IllegalGeneration.Code} {
			asMember := func(req *kmsg.TxnOffsetCommitRequest) { req.MemberID, req.Generation = "a", epoch }
			if got := w.commitInTransaction(1, asMember, 5, 0); got != want {
				t.Errorf("%s: a commit in epoch %d got %s, want %s", join, epoch, code(got), code(want))
			}
		}
	}
}

func TestOldTxnCommitVersionsDoNotReportLoading(t *testing.T) {
	topics := []kmsg.TxnOffsetCommitRequestTopic{{Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
	for version, want := range map[int16]*kerr.Error{1: kerr.CoordinatorNotAvailable, 2: kerr.CoordinatorLoadInProgress} {
		resp := TxnCommitResponse(&kmsg.TxnOffsetCommitRequest{Version: version, Topics: topics}, kerr.CoordinatorLoadInProgress)
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want.Code {
			t.Errorf("version %d got %s, want %s", version, code(got), want.Message)
		}
	}
}
