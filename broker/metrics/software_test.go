package metrics

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func measureSoftware(slots *SoftwareSlots, connections map[Software]int, now time.Time) []Series {
	return NewCollector(1, false).Collect(func(m *Measures) { slots.Measure(m, connections, now) })
}

func TestSoftwareLabelsAreNeverEmptyOrLong(t *testing.T) {
	long := strings.Repeat("x", softwareBytesMax+1)
	const name = "odradek_client_software_connections listener=A software_name="
	expect(t, measureSoftware(new(SoftwareSlots), map[Software]int{{"A", "java", "4.0"}: 9, {"A", "", ""}: 5, {"A", long, "1"}: 1, {"A", "c", long}: 2}, time.Time{}),
		name+"java software_version=4.0 9", name+"unknown software_version=unknown 5", name+"(other) software_version=(other) 3")
}

// A client that invents names must neither create new series at every scrape nor displace others.
func TestEndlessSoftwareNamesCreateBoundedSeries(t *testing.T) {
	var slots SoftwareSlots
	start, java, names := time.Unix(0, 0), Software{"A", "java", "4.0"}, map[string]bool{}
	for minute := range 60 {
		connections := map[Software]int{java: 2}
		for i := range 500 {
			connections[Software{"A", fmt.Sprint("fake-", minute, "-", i), "1"}] = 1
		}
		counts, total := map[string]float64{}, 0.0
		for _, s := range measureSoftware(&slots, connections, start.Add(time.Duration(minute)*time.Minute)) {
			names[s.Values[1]], counts[s.Values[1]] = true, s.Value
			total += s.Value
		}
		if counts["java"] != 2 || total != 502 {
			t.Fatalf("minute %d: %v connections of java and %v in all, want 2 and 502", minute, counts["java"], total)
		}
	}
	if len(names) != softwareSeriesMax+1 {
		t.Errorf("%d names had a series, want %d and %s", len(names), softwareSeriesMax, Other)
	}
	expect(t, measureSoftware(&slots, map[Software]int{{"A", "new", "1"}: 1}, start.Add(softwareRetention)),
		"odradek_client_software_connections listener=A software_name=new software_version=1 1")
}
