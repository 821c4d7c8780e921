package lag

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/replica"
)

// testPartition has a fixed end offset, and one record per minute.
type testPartition struct{ end int64 }

func (p testPartition) ListOffset(int32, replica.Isolation, int64) (replica.OffsetAtTime, error) {
	return replica.OffsetAtTime{Offset: p.end}, nil
}

func (p testPartition) NextTimes(offsets []int64) (times []int64) {
	for _, offset := range offsets {
		ms := time.UnixMilli(0).Add(time.Duration(offset) * time.Minute).UnixMilli()
		if offset >= p.end {
			ms = replica.NoRecord
		}
		times = append(times, ms)
	}
	return times
}

// The test measures a partition while its leader responds, while it does not, and for a record
// without a timestamp. An immediate second call returns the cached result.
func TestLagsAreCachedAndSurviveLeaderFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{Leader: 1}, {Leader: metadata.NoLeader}}}
		image := metadatatest.WithTopics(topic)
		end, committed, down := int64(7), int64(4), false
		m := New(Config{
			NodeID: 1, Net: memenv.NewNet(), Image: func() *metadata.Image { return image },
			Committed: func(visit func(Committed) bool) {
				for _, c := range []Committed{
					{Group: "g", Topic: "t", Offset: committed}, {Group: "h", Topic: "t", Offset: 7},
					{Group: "g", Topic: "t", Partition: 1, Offset: 3}, {Group: "g", Topic: "gone", Offset: 1},
				} {
					if !visit(c) {
						return
					}
				}
			},
			Local: func(metadata.UUID, int32) (Partition, error) {
				if down {
					return nil, errors.New("down")
				}
				return testPartition{end}, nil
			},
		})
		defer m.Close()
		expect := func(want string) {
			t.Helper()
			got := ""
			for _, l := range m.Lags() {
				got += fmt.Sprintf("%s/%s-%d %d %v; ", l.Group, l.Topic, l.Partition, l.Records, l.Behind)
			}
			if got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		now := time.Since(time.UnixMilli(0))
		expect(fmt.Sprintf("g/t-0 3 %v; h/t-0 0 0s; ", now-4*time.Minute))
		end, committed = 9, 5
		expect(fmt.Sprintf("g/t-0 3 %v; h/t-0 0 0s; ", now-4*time.Minute))
		time.Sleep(Interval)
		expect(fmt.Sprintf("g/t-0 4 %v; h/t-0 2 %v; ", now+Interval-5*time.Minute, now+Interval-7*time.Minute))
		time.Sleep(Interval)
		down, committed = true, 6
		expect(fmt.Sprintf("g/t-0 3 -1ns; h/t-0 2 %v; ", now+2*Interval-7*time.Minute))
		time.Sleep(Interval)
		topic.ID = metadata.UUID{2}
		image = metadatatest.WithTopics(topic) // a new topic has no previous result
		expect("")
	})
}
