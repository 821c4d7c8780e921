package brokertest_test

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
)

// lineCounts counts the log lines that contain each key.
type lineCounts map[string]*atomic.Int32

func (c lineCounts) Write(line []byte) (int, error) {
	for text, count := range c {
		count.Add(int32(bytes.Count(line, []byte(text))))
	}
	return len(line), nil
}

func TestSkippedRecordsAreLoggedOnceWithClientAndGroup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		lines := lineCounts{"offset=1 missed=3 principal=": {}, "group=g topic=t partition=0 offset=1 missed=3": {}}
		c := startUndo(t, brokertest.Logger(slog.New(slog.NewTextHandler(lines, nil))))
		produce(t, c.client(), "a", "b", "c", "d", "e")
		c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", 1)))
		c.must(c.admin().DeleteRecords(t.Context(), offsetAt("t", 4)))
		for range 2 {
			consumer := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
			consumer.PollFetches(t.Context())
			consumer.Close()
		}
		time.Sleep(time.Second)
		for text, count := range lines {
			if count.Load() != 1 {
				t.Errorf("%d lines contain %q, want 1", count.Load(), text)
			}
		}
	})
}
