package api

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

func TestNewLogStartOffsetEndsOnlyOneWaitOfAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		h.a[0].fetchResult = read(0)
		req := fetchOf(2, "a", 0)
		req.SessionEpoch, req.Topics[0].Partitions[0].LogStartOffset = 0, 3
		req.SessionID, req.Topics = do[*kmsg.FetchResponse](h, 17, req).SessionID, nil
		moved := read(0)
		moved.LogStartOffset = 5
		diverged := moved
		diverged.DivergingEpoch = &wire.EpochEndOffset{Epoch: 1, EndOffset: 8}
		for _, step := range []struct {
			name     string
			diverges bool
			want     time.Duration
		}{
			{"new offset", false, 0},
			{"while the follower stores it", false, time.Second},
			{"divergence", true, 0},
			{"after the truncation", false, 0},
		} {
			h.a[0].fetchResult = moved
			if step.diverges {
				h.a[0].fetchResult = diverged
			}
			req.SessionEpoch++
			start := time.Now()
			resp := do[*kmsg.FetchResponse](h, 17, req)
			if took := time.Since(start); took != step.want || len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].LogStartOffset != 5 {
				t.Errorf("%s: got %+v after %v, want log start offset 5 after %v", step.name, resp.Topics, took, step.want)
			}
		}
	})
}
