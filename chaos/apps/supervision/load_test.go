package supervision

import (
	"testing"
	"time"
)

func TestOnlyALastingShortageIsAnOverload(t *testing.T) {
	for sample, want := range map[Sample]bool{
		{Length: 20 * time.Second, Starved: true}:                 false,
		{Length: 20 * time.Second, Starved: true, Stopping: true}: true,
		{Length: 2 * time.Minute, Starved: true}:                  true,
		{Stall: time.Second}:                                      false,
		{Stall: 10 * time.Second}:                                 true,
	} {
		var l Load
		l.Add(sample)
		l.Add(Sample{Length: 2 * time.Minute})
		if got := l.Overload(); (got != "") != want {
			t.Errorf("%+v: got the overload %q, want one: %t", sample, got, want)
		}
	}
}
