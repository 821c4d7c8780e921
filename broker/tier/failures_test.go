package tier

import (
	"errors"
	"testing"
	"time"
)

func TestLastingReadFailuresAreReportedUntilTheyEnd(t *testing.T) {
	for _, consumerStays := range []bool{true, false} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(30)
			f.flush()
			f.evict()
			f.inject(faults{get: true})
			for elapsed := time.Duration(0); elapsed <= failingTimeMin; elapsed += taskInterval {
				if _, err := f.read(ReadRequest{End: 30, MaxBytes: 1000}); err == nil {
					t.Fatal("the read succeeded, want the injected failure")
				}
				found := f.node.FailingRequests()
				if want := elapsed == failingTimeMin; errors.Is(errors.Join(found...), errInjected) != want {
					t.Fatalf("after %v, the failing requests are %v, want the injected failure: %t", elapsed, found, want)
				}
				pass(1)
			}
			if f.inject(faults{}); consumerStays {
				f.readAll()
			} else {
				time.Sleep(f.node.counters.failures.memory)
			}
			if found := f.node.FailingRequests(); len(found) > 0 {
				t.Errorf("the failing requests are %v, want none", found)
			}
		})
	}
}
