package metrics

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPhasesAreCountedInTheirBuckets(t *testing.T) {
	var r Requests
	r.Sent(kmsg.Produce.Int16(), &Phases{Local: time.Millisecond, Throttle: time.Minute})
	r.Sent(kmsg.Produce.Int16(), &Phases{Queue: time.Second, Local: time.Second, Remote: 2 * time.Second, ResponseQueue: 3 * time.Second, ResponseSend: 4 * time.Second})
	r.Sent(kmsg.Heartbeat.Int16(), &Phases{Local: time.Second})
	series := slices.DeleteFunc(NewCollector(1, false).Collect(r.Measure), func(s Series) bool { return s.Metric != RequestPhase })
	const name = "odradek_request_phase_seconds api=Produce phase="
	expect(t, series, name+"queue count=2 sum=1", name+"local count=2 sum=1.001", name+"remote count=2 sum=2", name+"response_queue count=2 sum=3",
		name+"response_send count=2 sum=4", name+"throttle count=2 sum=60", name+"total count=2 sum=11.001")
	for phase, want := range map[int]map[float64]uint64{
		0: {0: 1, 0.5: 1, 1: 2},
		1: {0: 0, 0.0005: 0, 0.001: 1, 1: 2},
		5: {0: 1, 30: 1},
	} {
		for bound, count := range want {
			if got := series[phase].Durations.UpTo[bound]; got != count {
				t.Errorf("%s: %d requests took up to %v s, want %d", phaseNames[phase], got, bound, count)
			}
		}
	}
	if allocated := testing.AllocsPerRun(100, func() { r.Sent(kmsg.Produce.Int16(), &Phases{Local: 1}) }); allocated > 0 {
		t.Errorf("%v allocations per request, want 0", allocated)
	}
}

func TestPhaseBoundsAreInclusive(t *testing.T) {
	for i, bound := range phaseBounds {
		var h phaseHistograms
		h.add(0, bound+1)
		h.add(1, bound)
		if h.buckets[0][i].Load() != 1 || i > 0 && h.buckets[1][i-1].Load() != 1 {
			t.Errorf("%v and the next longer duration are not on either side of their bound", bound)
		}
	}
}
