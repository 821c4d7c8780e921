package metrics

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// shown formats series as text, in order.
func shown(series []Series) (all []string) {
	for _, s := range series {
		text := s.Name
		for i, name := range s.Names {
			text += fmt.Sprintf(" %s=%s", name, s.Values[i])
		}
		if s.Durations != nil {
			text += fmt.Sprintf(" count=%d sum=%v", s.Durations.Count, s.Durations.Sum)
		} else {
			text += fmt.Sprintf(" %v", s.Value)
		}
		all = append(all, text)
	}
	return all
}

func expect(t *testing.T, series []Series, want ...string) {
	t.Helper()
	if got := shown(series); !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A topic keeps its series while it is reported, the rest share one series, and a topic that
// disappears frees its slot.
func TestSeriesAreLimited(t *testing.T) {
	c := NewCollector(2, false)
	sizes := func(topics ...string) []Series {
		return c.Collect(func(m *Measures) {
			for i, topic := range topics {
				m.Add(LogSize, 10, topic, "0")
				m.Add(LogSize, float64(i), topic, "1")
			}
		})
	}
	expect(t, sizes("b", "c"), "odradek_log_size_bytes topic=b 10", "odradek_log_size_bytes topic=c 11")
	expect(t, sizes("a", "b", "c", "d"), "odradek_log_size_bytes topic=(other) 23", "odradek_log_size_bytes topic=b 11", "odradek_log_size_bytes topic=c 12")
	sizes("a", "c")
	expect(t, sizes("a", "b", "c"), "odradek_log_size_bytes topic=a 10", "odradek_log_size_bytes topic=(other) 11", "odradek_log_size_bytes topic=c 12")
}

// Per-partition series count toward the same limit. Names that are too long or not UTF-8 are
// handled.
func TestPartitionSeriesShareTheLimit(t *testing.T) {
	c := NewCollector(3, true)
	long := strings.Repeat("x", labelBytesMax)
	expect(t, c.Collect(func(m *Measures) {
		m.Add(LogSize, 1, "a", "0")
		m.Add(LogSize, 2, "a", "1")
		m.Add(LogSize, 4, "a\xff", "0")
		m.Add(LogSize, 8, "b", "0")
		m.Add(LogSize, 16, long, "0")
	}), "odradek_log_size_bytes topic=a partition=0 1", "odradek_log_size_bytes topic=a partition=1 2",
		`odradek_log_size_bytes topic="a\xff" partition=0 4`, "odradek_log_size_bytes topic=(other) partition=(other) 24")
}

func TestRequestsAreCountedByKey(t *testing.T) {
	var r Requests
	r.Answered(0, 2*time.Millisecond)
	r.Answered(0, time.Minute)
	r.Failed(0, 6)
	r.Failed(0, 0)
	r.Failed(0, -1)
	r.Failed(0, codesMax-2)
	r.Throttled(FollowerFetch, 3*time.Second)
	for _, key := range []int16{-1, keysMax} { // out-of-range keys are ignored
		r.Answered(key, 0)
		r.Throttled(key, 0)
		r.Failed(key, 1)
	}
	r.Failed(0, codesMax)
	series := NewCollector(1, false).Collect(r.Measure)
	series = slices.DeleteFunc(series, func(s Series) bool { return s.Metric == RequestPhase })
	expect(t, series,
		"odradek_request_duration_seconds api=Produce count=2 sum=60.002",
		"odradek_requests_throttled_total api=Produce 0", "odradek_request_throttle_seconds_total api=Produce 0",
		"odradek_request_errors_total api=Produce error=UNKNOWN_SERVER_ERROR 1",
		"odradek_request_errors_total api=Produce error=NOT_LEADER_FOR_PARTITION 1",
		"odradek_request_errors_total api=Produce error=190 1",
		"odradek_request_duration_seconds api=FetchFollower count=0 sum=0",
		"odradek_requests_throttled_total api=FetchFollower 1", "odradek_request_throttle_seconds_total api=FetchFollower 3")
	if upTo := series[0].Durations.UpTo; upTo[0.001] != 0 || upTo[0.0025] != 1 || upTo[10] != 1 {
		t.Errorf("buckets = %v, want one request in the 2.5 ms bucket and no other up to 10 s", upTo)
	}
	if allocated := testing.AllocsPerRun(100, func() { r.Answered(0, time.Millisecond) }); allocated > 0 {
		t.Errorf("%v allocations per request, want 0", allocated)
	}
	(*Requests)(nil).Answered(0, 0)
}

// A topic keeps its counters, a topic in the shared counter stays there, and the node's totals
// include deleted topics.
func TestTrafficCountersNeverDecrease(t *testing.T) {
	traffic := NewTraffic(1)
	a, b := traffic.Of("a"), traffic.Of("b")
	a.Received(100, 3)
	b.Received(10, 1)
	b.Sent(7, false)
	b.Sent(5, true)
	a.Copied(9)
	traffic.Forget("a")
	traffic.Of("c").Sent(1, false)
	b.Received(10, 1)
	b.CountAppend(false)
	b.CountAppend(true)
	traffic.Of("c").CountRead(true)
	expect(t, NewCollector(1, false).Collect(traffic.Measure),
		"odradek_topic_received_bytes_total topic=c 0", "odradek_topic_received_records_total topic=c 0", "odradek_topic_sent_bytes_total topic=c 1",
		"odradek_topic_appends_total topic=c 0", "odradek_topic_failed_appends_total topic=c 0",
		"odradek_topic_reads_total topic=c 1", "odradek_topic_failed_reads_total topic=c 1",
		"odradek_topic_received_bytes_total topic=(other) 20", "odradek_topic_received_records_total topic=(other) 2", "odradek_topic_sent_bytes_total topic=(other) 7",
		"odradek_topic_appends_total topic=(other) 2", "odradek_topic_failed_appends_total topic=(other) 1",
		"odradek_topic_reads_total topic=(other) 0", "odradek_topic_failed_reads_total topic=(other) 0",
		"odradek_received_bytes_total 120", "odradek_received_records_total 5", "odradek_sent_bytes_total 8",
		"odradek_replication_received_bytes_total 9", "odradek_replication_sent_bytes_total 5")
	var none *Traffic
	none.Of("a").Received(1, 1)
	none.Of("a").Sent(1, true)
	none.Of("a").Copied(1)
	none.Of("a").CountAppend(true)
	none.Of("a").CountRead(true)
}
