package backlog

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/replica"
	"odradek/broker/wire"
)

func response(end int64, numbers ...int64) *kmsg.ListOffsetsResponseTopicPartition {
	r := kmsg.NewListOffsetsResponseTopicPartition()
	r.Offset = end
	wire.SetNumbers(&r.UnknownTags, numbers)
	return &r
}

func TestParseAcceptsEveryResponseFormat(t *testing.T) {
	const unknown, none = replica.TimeUnknown, replica.NoRecord
	var q Query
	q.Add(NoCommit)
	q.Add(99)
	for name, c := range map[string]struct {
		numbers []int64
		want    map[int64]Unread // by offset; 5 and 50 were not part of the query
	}{
		"current":   {[]int64{7000, none, 30, 0, 40}, map[int64]Unread{NoCommit: {30, 7000}, 99: {0, unknown}, 5: {60, unknown}, 50: {50, unknown}}},
		"no counts": {[]int64{7000, none}, map[int64]Unread{NoCommit: {100, 7000}, 99: {0, unknown}, 50: {50, unknown}}},
		"Kafka":     {nil, map[int64]Unread{NoCommit: {100, unknown}, 99: {1, unknown}, 200: {0, unknown}}},
	} {
		p := q.Parse(response(100, c.numbers...))
		for offset, want := range c.want {
			if got := p.Unread(offset); got != want {
				t.Errorf("%s: at offset %d, got %+v, want %+v", name, offset, got, want)
			}
		}
	}
}

// twoConsumers is a leader with a consumer that is 30 records behind, and one that has read all.
type twoConsumers struct{ Leader }

func (twoConsumers) Unread([]int64, int64) (start int64, counts, times []int64) {
	return 40, []int64{30, 0}, []int64{7000, replica.NoRecord}
}

func TestReportDisclosesTimesOnlyIfAllowed(t *testing.T) {
	for withTimes, first := range map[bool]int64{true: 7000, false: replica.TimeUnknown} {
		// Earlier releases read only the timestamps, so these have to come first.
		want := []int64{first, replica.NoRecord, 30, 0, 40}
		if got := Report(twoConsumers{}, []int64{0, 99}, 100, withTimes); !slices.Equal(got, want) {
			t.Errorf("withTimes=%v: got %v, want %v", withTimes, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(int64(100), int64(3), int64(7000), int64(30), int64(40), uint8(3))
	f.Fuzz(func(t *testing.T, end, offset, ms, count, start int64, length uint8) {
		var q Query
		q.Add(offset)
		numbers := []int64{ms, count, start, 0}[:length%5]
		if got := q.Parse(response(end, numbers...)).Unread(offset); got.Records < 0 || end >= 0 && got.Records > end {
			t.Errorf("the lag is %d, want between 0 and the high watermark %d", got.Records, end)
		}
	})
}
