package tiering

import (
	"strings"
	"testing"
)

// difference replaces part of a line of Kafka's transcript with odradek's result.
type difference struct {
	situation      string
	line           int
	kafka, odradek string
}

// differences are deliberate. docs/compatibility.md describes them for users.
var differences = []difference{
	// Compacted topics can be tiered.
	{"create-settings", 3, "INVALID_CONFIG", "ok"},
	{"create-settings", 4, "INVALID_CONFIG", "ok"},
	{"alter-settings", 12, "INVALID_CONFIG", "ok"},

	// Kafka searches only local segments for the largest timestamp.
	{"unordered-timestamps", 7, "offset 4, epoch 0, timestamp 40", "offset 3, epoch 0, timestamp 90"},
	{"active-segment", 10, "offset -1, epoch -1, timestamp -1", "offset 2, epoch 0, timestamp 20"},
	{"move-replica", 21, "offset -1, epoch -1, timestamp -1", "offset 6, epoch 1, timestamp 60"},

	// Kafka's new replica appends a duplicate of a tiered batch again.
	{"add-replica", 19, "offset 7", "offset 0"},
}

// applyDifferences turns Kafka's transcript of a situation into the one expected from odradek.
func applyDifferences(t *testing.T, situation string, lines []string) {
	for _, d := range differences {
		if d.situation != situation {
			continue
		}
		if d.line > len(lines) || !strings.Contains(lines[d.line-1], d.kafka) {
			t.Fatalf("line %d of Kafka's transcript does not contain %q: update the list of differences", d.line, d.kafka)
		}
		lines[d.line-1] = strings.Replace(lines[d.line-1], d.kafka, d.odradek, 1)
	}
}
