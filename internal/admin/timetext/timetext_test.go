package timetext

import (
	"testing"
	"time"
)

func TestParseTimeAndDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"PT1H30M": 90 * time.Minute, "P1DT2S": 24*time.Hour + 2*time.Second, "pt0.5s": 0, "90m": 90 * time.Minute, "P": -1, "PT": -1, "-1h": -1, "soon": -1} {
		got, err := ParseDuration(text)
		if err != nil {
			got = -1
		}
		if got != want {
			t.Errorf("%s is %v, want %v", text, got, want)
		}
	}
	for text, want := range map[string]int64{"1767312000000": 1767312000000, "2026-01-02": 1767312000000, "2026-01-02T00:00:00.5": 1767312000500, "2026-01-02T01:00:00+0100": 1767312000000, "2026-01-02T01:00:00.000+01:00": 1767312000000, "2026-01-02T00:00:00Z": 1767312000000, "2026": -1} {
		timestamp, err := Parse(text)
		if err != nil {
			timestamp = time.UnixMilli(-1)
		}
		if timestamp.UnixMilli() != want {
			t.Errorf("%s is %v, want %d", text, timestamp, want)
		}
	}
}

func TestAllFormsOfATimeAgree(t *testing.T) {
	want := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	now := want.Add(48 * time.Hour)
	for _, text := range []string{
		"1767312000", "1767312000000", "1767312000000000", "1767312000000000000", "20260102", "20260102T000000Z", "2026-01-02T00:00", "2026-01-02t00:00z",
		"2026-01-02 00:00:00,000", "2026-01-02 01:00:00 +0100", "2026-01-01T19:00-05", "2026-01-02 00:00:00 UTC", "-2d", "-1d24h", "-48h", "-P2D",
	} {
		if got, ok := parseTime(text, now); !ok || !got.Equal(want) {
			t.Errorf("%s is %v (valid: %t), want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "-", "-5", "1d", "-1d-1h", "20260102150405", "02/01/2026", "2026-02-30", "2026-01-02 00:00 CET"} {
		if got, ok := parseTime(text, now); ok {
			t.Errorf("%q is %v, want it rejected", text, got)
		}
	}
}
