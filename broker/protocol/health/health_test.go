package health

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzAttached(f *testing.F) {
	f.Add([]byte(`{"stalled_dir":"/data","unreachable":[1,2],"of_a_later_release":1}`))
	f.Add([]byte(`[{"node":2,"epoch":7,"reason":"slow","demoted":true,"demotions":3}]`))
	f.Fuzz(func(t *testing.T, content []byte) {
		var received, request, response kmsg.Tags
		received.Set(tag, content)
		report, verdicts := Attached[Report](&received), Attached[Verdicts](&received)
		report.Attach(&request)
		verdicts.Attach(&response)
		if got := Attached[Report](&request); !got.Equal(report) {
			t.Errorf("got %+v after a round trip, want %+v", got, report)
		}
		if got := Attached[Verdicts](&response); !slices.Equal(got, verdicts) {
			t.Errorf("got %+v after a round trip, want %+v", got, verdicts)
		}
	})
}
