package config

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// Scrub configures how a node looks for damaged segments and repairs them.
type Scrub struct {
	Enabled           bool
	BytesPerSecondMax int64
	Interval          time.Duration
	// Discard is the value of log.repair.discard: see MayDiscard.
	Discard []string
}

var scrubKeys = table(func(s *Scrub) []Key {
	return []Key{
		{Name: "log.scrub.enable", Field: &s.Enabled, Type: Boolean, Default: "true", Importance: Medium, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Enables the background verification of segments. Damage that a fetch or the cleaner finds is repaired in either case."},
		{Name: "log.scrub.io.max.bytes.per.second", Field: &s.BytesPerSecondMax, Type: Long, Default: "8388608", Rule: atLeast(1), Importance: Medium, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Highest average rate at which the scrub reads, in all data directories together."},
		{Name: "log.scrub.interval.ms", Field: &s.Interval, Type: Long, Default: "86400000", Rule: atLeast(1), Importance: Low, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Shortest time between the starts of two scrub passes over a data directory. A node also starts or resumes a pass when it starts."},
		{Name: "log.repair.discard", Field: &s.Discard, Type: List, Default: "", Rule: offsetRanges, Importance: Low, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Offset ranges whose records are permanently dropped if they are damaged and neither a replica nor the object store has an intact copy, such as orders-0:1200-1299. Both offsets are inclusive."},
	}
})

// Scrub returns the node's current scrub configuration.
func (l Layers) Scrub() (s Scrub) {
	fill(&s, scrubKeys, l.brokerValue)
	return s
}

// MayDiscard reports whether one range of log.repair.discard covers the offsets from first to last
// of a partition, which is named as topic-index.
func (s Scrub) MayDiscard(partition string, first, last int64) bool {
	for _, item := range s.Discard {
		if name, from, to, ok := parseOffsetRange(item); ok && name == partition && from <= first && last <= to {
			return true
		}
	}
	return false
}

var offsetRanges = Rule{"TOPIC-PARTITION:FIRST-LAST, ...", func(value any) string {
	for _, item := range value.([]string) {
		if _, _, _, ok := parseOffsetRange(item); !ok {
			return fmt.Sprintf("%q must be TOPIC-PARTITION:FIRST-LAST with FIRST <= LAST, such as orders-0:1200-1299", item)
		}
	}
	return ""
}}

var offsetRangePattern = regexp.MustCompile(`^([\w.-]+-\d+):(\d+)-(\d+)$`)

func parseOffsetRange(text string) (partition string, first, last int64, ok bool) {
	parts := offsetRangePattern.FindStringSubmatch(text)
	if parts == nil {
		return "", 0, 0, false
	}
	first, firstErr := strconv.ParseInt(parts[2], 10, 64)
	last, lastErr := strconv.ParseInt(parts[3], 10, 64)
	return parts[1], first, last, firstErr == nil && lastErr == nil && first <= last
}
