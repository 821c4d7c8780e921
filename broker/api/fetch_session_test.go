package api

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/replica"
	"odradek/broker/server"
)

func sessionRequest(id, epoch int32, partitions ...int32) *kmsg.FetchRequest {
	req := fetchOf(-1, "a", partitions...)
	req.SessionID, req.SessionEpoch = id, epoch
	return req
}

// enter opens or continues a session, and then leaves it.
func enter(t *testing.T, c *sessionCache, version int16, req *kmsg.FetchRequest, now time.Time) (*fetchSession, error) {
	t.Helper()
	s, err := c.enter(server.Anonymous, req.ReplicaID >= 0, version, req, now)
	if err == nil {
		s.leave()
	}
	return s, err
}

func indexes(s *fetchSession) (list []int32) {
	byTurn := func(a, b *fetchEntry) int { return cmp.Compare(a.turn, b.turn) }
	for _, ask := range slices.SortedFunc(maps.Values(s.byKey), byTurn) {
		list = append(list, ask.partition)
	}
	return list
}

func TestSessionAppliesIncrementalRequests(t *testing.T) {
	c := newSessionCache(10)
	s, err := enter(t, c, 12, sessionRequest(0, 0, 0, 1, 2), time.Now())
	if err != nil || s.id == noSession || s.incremental {
		t.Fatalf("got session %+v and error %v, want a new session with an ID", s, err)
	}
	change := sessionRequest(s.id, 1, 5)
	change.Topics[0].Partitions = append(change.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: 1, FetchOffset: 99})
	change.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: "a", Partitions: []int32{0, 77}}, {Topic: "z", Partitions: []int32{2}}}
	again, err := enter(t, c, 12, change, time.Now())
	if err != nil || again != s || !again.incremental {
		t.Fatalf("got session %+v and error %v, want the same session, now incremental", again, err)
	}
	if got := indexes(s); !slices.Equal(got, []int32{1, 2, 5}) {
		t.Errorf("partitions %v, want 1, 2 and the new 5", got)
	}
	if s.active[0].offset != 99 || s.active[1].offset != 10 {
		t.Error("the fetch offsets are not those of the latest requests, want 99 and 10")
	}
	if s.epoch != 2 {
		t.Errorf("next epoch = %d, want 2", s.epoch)
	}
	s.epoch = math.MaxInt32
	if _, err := enter(t, c, 12, sessionRequest(s.id, math.MaxInt32), time.Now()); err != nil || s.epoch != 1 {
		t.Errorf("after the maximum epoch: got epoch %d and error %v, want epoch 1", s.epoch, err)
	}
}

func TestSessionRejectsMismatchedRequests(t *testing.T) {
	c := newSessionCache(10)
	s, _ := enter(t, c, 12, sessionRequest(0, 0, 0), time.Now())
	for _, test := range []struct {
		name      string
		version   int16
		id, epoch int32
		want      error
	}{
		{"unknown session", 12, s.id + 1, 1, kerr.FetchSessionIDNotFound},
		{"none", 12, 0, 1, kerr.FetchSessionIDNotFound},
		{"wrong epoch", 12, s.id, 3, kerr.InvalidFetchSessionEpoch},
		{"topic IDs instead of names", 13, s.id, 1, kerr.FetchSessionTopicIDError},
	} {
		if _, err := enter(t, c, test.version, sessionRequest(test.id, test.epoch), time.Now()); err != test.want {
			t.Errorf("%s: got error %v, want %v", test.name, err, test.want)
		}
	}
	if _, err := enter(t, c, 12, sessionRequest(s.id, 1), time.Now()); err != nil {
		t.Errorf("the session did not survive the rejected requests: %v", err)
	}
}

func TestSessionCloses(t *testing.T) {
	for name, last := range map[string]*kmsg.FetchRequest{
		"final epoch": sessionRequest(0, epochNoSession, 0), "new session": sessionRequest(0, epochNewSession, 0), "all partitions forgotten": {SessionEpoch: 1,
			ForgottenTopics: []kmsg.FetchRequestForgottenTopic{{Topic: "a", Partitions: []int32{0}}}},
	} {
		c := newSessionCache(10)
		s, _ := enter(t, c, 12, sessionRequest(0, 0, 0), time.Now())
		last.SessionID = s.id
		after, err := enter(t, c, 12, last, time.Now())
		if err != nil || after.id == s.id {
			t.Errorf("%s: got session %+v and error %v, want a different session ID", name, after, err)
		}
		if _, err := enter(t, c, 12, sessionRequest(s.id, 1), time.Now()); err != error(kerr.FetchSessionIDNotFound) && err != error(kerr.InvalidFetchSessionEpoch) {
			t.Errorf("%s: using the closed session returned %v, want a session error", name, err)
		}
	}
}

func TestAbandonedSessionExpires(t *testing.T) {
	c, start := newSessionCache(10), time.Now()
	abandoned, _ := enter(t, c, 12, sessionRequest(0, 0, 0), start)
	used, _ := enter(t, c, 12, sessionRequest(0, 0, 0), start)
	enter(t, c, 12, sessionRequest(used.id, 1), start.Add(time.Minute))
	enter(t, c, 12, sessionRequest(0, 0, 0), start.Add(aging.FetchSessionIdleMax.Value()+time.Second))
	if c.sessions[abandoned.id] != nil || c.sessions[used.id] == nil || c.partitions != 2 {
		t.Errorf("got the sessions %v with %d partitions, want all but %d", c.sessions, c.partitions, abandoned.id)
	}
}

func TestSessionEvictionFollowsPriority(t *testing.T) {
	start := time.Now()
	old, older := start.Add(-3*time.Minute), start.Add(-4*time.Minute)
	follower := func(r *kmsg.FetchRequest) *kmsg.FetchRequest { r.ReplicaID = 2; return r }
	for _, test := range []struct {
		name     string
		first    *kmsg.FetchRequest
		created  time.Time
		used     time.Time
		second   *kmsg.FetchRequest
		admitted bool
	}{
		{"young session is kept", sessionRequest(0, 0, 0), start, start, sessionRequest(0, 0, 0, 1, 2), false},
		{"idle session is evicted", sessionRequest(0, 0, 0, 1, 2), older, old, sessionRequest(0, 0, 0), true},
		{"smaller session is evicted", sessionRequest(0, 0, 0), old, start, sessionRequest(0, 0, 0, 1), true},
		{"equally large session is kept", sessionRequest(0, 0, 0), old, start, sessionRequest(0, 0, 1), false},
		{"consumer is evicted for follower", sessionRequest(0, 0, 0, 1, 2), old, start, follower(sessionRequest(0, 0, 0)), true},
		{"follower is kept", follower(sessionRequest(0, 0, 0)), old, start, sessionRequest(0, 0, 0, 1), false},
	} {
		c := newSessionCache(1)
		first, _ := enter(t, c, 12, test.first, test.created)
		first.used = test.used
		second, err := enter(t, c, 12, test.second, start)
		if err != nil || (second.id != noSession) != test.admitted || len(c.sessions) != 1 {
			t.Errorf("%s: got session ID %d, error %v and %d sessions; want admitted = %t and 1 session", test.name, second.id, err, len(c.sessions), test.admitted)
		}
		if evicted := c.evictions == 1; evicted != test.admitted {
			t.Errorf("%s: %d evictions were counted, want one only if the session is admitted", test.name, c.evictions)
		}
	}
	none := newSessionCache(0)
	if s, err := enter(t, none, 12, sessionRequest(0, 0, 0), start); err != nil || s.id != noSession || s.len() != 1 {
		t.Errorf("without slots: got %+v and error %v, want a temporary session with one partition", s, err)
	}
}

func TestSessionCacheLimitsTotalPartitions(t *testing.T) {
	c := newSessionCache(10)
	c.partitionsMax = 4
	first, _ := enter(t, c, 12, sessionRequest(0, 0, 0, 1, 2), time.Now())
	if second, err := enter(t, c, 12, sessionRequest(0, 0, 0, 1), time.Now()); err != nil || second.id != noSession {
		t.Errorf("beyond the limit: got %+v and error %v, want no session ID", second, err)
	}
	if _, err := enter(t, c, 12, sessionRequest(first.id, 1, 3), time.Now()); err != nil || c.partitions != 4 {
		t.Errorf("within the limit: got error %v and %d partitions, want 4 partitions", err, c.partitions)
	}
	if _, err := enter(t, c, 12, sessionRequest(first.id, 2, 4), time.Now()); err != error(kerr.FetchSessionIDNotFound) {
		t.Errorf("growing beyond the limit: got error %v, want FETCH_SESSION_ID_NOT_FOUND", err)
	}
	if c.partitions != 0 || len(c.sessions) != 0 {
		t.Errorf("%d partitions in %d sessions remain, want none", c.partitions, len(c.sessions))
	}
}

func TestIncrementalFetchReportsOnlyChanges(t *testing.T) {
	h := newFixture(t)
	h.a[0].fetchResult, h.a[1].fetchResult = read(4), read(0)
	first := do[*kmsg.FetchResponse](h, 12, sessionRequest(0, 0, 0, 1))
	if first.SessionID == 0 || len(first.Topics[0].Partitions) != 2 {
		t.Fatalf("first response = %+v, want a session ID and two partitions", first)
	}
	moved := read(0)
	moved.HighWatermark = 21
	truncated := read(0)
	truncated.LogStartOffset = 4
	for i, step := range []struct {
		name   string
		a0, a1 replica.FetchResult
		want   string
	}{
		{"new records", read(4), read(0), "[0]"},
		{"nothing", read(0), read(0), "[]"},
		{"new high watermark", moved, read(0), "[0]"},
		{"no change", moved, read(0), "[]"},
		{"an error", moved, failedFetch(kerr.NotLeaderForPartition), "[1]"},
		{"the same error", moved, failedFetch(kerr.NotLeaderForPartition), "[1]"},
		{"error cleared", moved, read(0), "[1]"},
		{"new log start offset", moved, truncated, "[1]"},
	} {
		h.a[0].fetchResult, h.a[1].fetchResult = step.a0, step.a1
		req := sessionRequest(first.SessionID, int32(i+1))
		req.Topics, req.MaxWaitMillis = nil, 0
		resp := do[*kmsg.FetchResponse](h, 12, req)
		reported := []int32{}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				reported = append(reported, p.Partition)
			}
		}
		if resp.ErrorCode != 0 || resp.SessionID != first.SessionID || fmt.Sprint(reported) != step.want {
			t.Errorf("%s: got partitions %v, want %s (error code %d)", step.name, reported, step.want, resp.ErrorCode)
		}
	}
}

func TestSessionRepeatsLogStartUntilFollowerHasIt(t *testing.T) {
	for _, test := range []struct {
		replicaID int32
		start     int64
		want      bool
	}{{2, 3, true}, {2, 5, false}, {-1, -1, false}} {
		s := &fetchSession{incremental: true, reader: fetchReader{replicaID: test.replicaID}}
		entry := &fetchEntry{logStartOffset: test.start, sentLogStartOffset: 5, sentHighWatermark: 9}
		result := failedFetch(nil)
		result.LogStartOffset, result.HighWatermark = 5, 9
		if got := s.mustReport(entry, &result); got != test.want {
			t.Errorf("replica %d with log start %d: reported %t, want %t", test.replicaID, test.start, got, test.want)
		}
	}
}

func TestSessionRotatesPartitionsThatReturnedRecords(t *testing.T) {
	h := newFixture(t)
	h.a[0].fetchResult, h.a[1].fetchResult = read(600), read(0)
	first := do[*kmsg.FetchResponse](h, 12, sessionRequest(0, 0, 0, 1))
	h.a[0].fetchResult, h.a[1].fetchResult = read(0), read(0)
	req := sessionRequest(first.SessionID, 1)
	req.Topics, req.MaxWaitMillis = nil, 0
	do[*kmsg.FetchResponse](h, 12, req)
	if a0, a1 := h.a[0].fetched[1], h.a[1].fetched[1]; a0.MaxBytes != 600 || a1.MaxBytes != 600 {
		t.Errorf("read limits = %d and %d, want 600 each", a0.MaxBytes, a1.MaxBytes)
	}
	s := h.sessions.sessions[first.SessionID]
	if got := indexes(s); !slices.Equal(got, []int32{1, 0}) {
		t.Errorf("order = %v, want [1 0]: the partition that returned records goes last", got)
	}
}

func TestSessionIsHiddenFromOtherUsers(t *testing.T) {
	c, now, eve := newSessionCache(10), time.Now(), server.Principal{Type: "User", Name: "eve"}
	s, _ := enter(t, c, 12, sessionRequest(noSession, epochNewSession, 0), now)
	for epoch, want := range map[int32]error{1: kerr.FetchSessionIDNotFound, epochNoSession: nil} {
		if _, err := c.enter(eve, false, 12, sessionRequest(s.id, epoch, 0), now); err != want {
			t.Fatalf("another user with epoch %d: got error %v, want %v", epoch, err, want)
		}
	}
	if _, err := enter(t, c, 12, sessionRequest(s.id, 1), now); err != nil {
		t.Errorf("the owner: got error %v, want its session to continue", err)
	}
}
