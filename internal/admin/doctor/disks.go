package doctor

import (
	"cmp"
	"fmt"
	"slices"
)

// TopicSize is the size of a topic's replicas in one directory.
type TopicSize struct {
	Name   string
	Bytes  int64
	Growth int64 // bytes in about a second
}

// IsNearlyFull reports whether the directory's disk usage is a finding.
func (d Dir) IsNearlyFull() bool {
	_, found := diskUsageFinding(&d)
	return found
}

// topTopics returns a clause that lists the three topics with the most bytes, or "" if none has any.
func topTopics(topics []TopicSize, title, unit string, bytes func(TopicSize) int64) string {
	var names []string
	for _, t := range slices.SortedStableFunc(slices.Values(topics), func(a, b TopicSize) int { return cmp.Compare(bytes(b), bytes(a)) }) {
		if bytes(t) > 0 && len(names) < 3 {
			names = append(names, fmt.Sprintf("%s (%s%s)", t.Name, formatBytes(bytes(t)), unit))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("; %s: %s", title, list(names))
}

// formatBytes formats a size, rounded up to a unit in which it has at most four digits.
func formatBytes(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB"}
	for ; n >= 10_000 && len(units) > 1; units = units[1:] {
		n = (n + 1023) / 1024
	}
	return fmt.Sprintf("%d %s", n, units[0])
}
