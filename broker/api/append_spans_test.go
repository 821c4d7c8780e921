package api

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFollowerWaitsBrieflyForTheRestOfARequest(t *testing.T) {
	for _, test := range []struct {
		partitions    int
		appends, want time.Duration
	}{
		{1, time.Hour, 0},
		{2, appendWaitMax / 4, appendWaitMax / 4},
		{2, time.Hour, appendWaitMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			var spans appendSpans
			go spans.run(test.partitions, func() { time.Sleep(test.appends) })
			synctest.Wait()
			start := time.Now()
			spans.wait()
			spans.wait()
			if got := time.Since(start); got != test.want {
				t.Errorf("%d partitions in %v: two fetches waited for %v, want %v", test.partitions, test.appends, got, test.want)
			}
			time.Sleep(test.appends)
		})
	}
}
