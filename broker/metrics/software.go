package metrics

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// softwareSeriesMax limits the label sets of ClientSoftware that have their own series.
	softwareSeriesMax = 100
	// softwareRetention is how long a label set keeps its slot after its last connection. Without it,
	// a client that reports a new name on every connection would create new series at every scrape.
	softwareRetention = time.Hour
	// softwareBytesMax limits the length of a name or version that has its own series.
	softwareBytesMax = 64
	// unknownSoftware is Kafka's name and version of a client that reports none.
	unknownSoftware = "unknown"
)

// Software is the client library of a connection, as the client reports it (KIP-511), together with
// the connection's listener. Name and Version are empty if the client reported none.
type Software struct{ Listener, Name, Version string }

// SoftwareSlots limits the series of ClientSoftware, whose labels any client can choose. The zero
// value is ready for use. It is not safe for concurrent use.
type SoftwareSlots struct {
	lastSeen map[Software]time.Time
}

// Measure adds the number of connections of each software. Free slots go to the software with the
// most connections, and the rest is aggregated under Other for each listener.
func (s *SoftwareSlots) Measure(to *Measures, connections map[Software]int, now time.Time) {
	if s.lastSeen == nil {
		s.lastSeen = map[Software]time.Time{}
	}
	maps.DeleteFunc(s.lastSeen, func(software Software, seen time.Time) bool {
		return connections[software] == 0 && now.Sub(seen) >= softwareRetention
	})
	counts := map[Software]int{}
	for _, software := range mostConnectedFirst(connections) {
		labels := Software{software.Listener, cmp.Or(software.Name, unknownSoftware), cmp.Or(software.Version, unknownSoftware)}
		if !s.claim(software, now) {
			labels.Name, labels.Version = Other, Other
		}
		counts[labels] += connections[software]
	}
	for _, labels := range mostConnectedFirst(counts) {
		to.Add(ClientSoftware, float64(counts[labels]), labels.Listener, labels.Name, labels.Version)
	}
}

// claim reports whether software has its own series, and assigns one if the limits allow.
func (s *SoftwareSlots) claim(software Software, now time.Time) bool {
	_, has := s.lastSeen[software]
	if !has && (len(s.lastSeen) >= softwareSeriesMax || max(len(software.Name), len(software.Version)) > softwareBytesMax) {
		return false
	}
	s.lastSeen[software] = now
	return true
}

func mostConnectedFirst(connections map[Software]int) []Software {
	return slices.SortedFunc(maps.Keys(connections), func(a, b Software) int {
		return cmp.Or(cmp.Compare(connections[b], connections[a]),
			cmp.Compare(a.Listener, b.Listener), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
}
