// Package timetext parses the times and durations that users type, in flags and in the console. Its
// errors start with "must be", so that the caller can put the name of the flag or field first.
package timetext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"odradek/broker/base/clamp"
)

// Forms describes the input of [Parse], for help texts and errors.
const Forms = "a time such as 2026-01-02T15:04:05Z, 2026-01-02 (UTC), -1d or now, or a Unix time in seconds or milliseconds"

// Parse parses an ISO 8601 time, a Unix time, "now", or a negative duration, which is relative
// to now. A time without a zone is in UTC, as in Kafka's tools.
func Parse(text string) (time.Time, error) {
	if t, ok := parseTime(strings.TrimSpace(text), time.Now()); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("must be %s, got %q", Forms, text)
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	if strings.EqualFold(text, "now") {
		return now, true
	}
	if span, relative := strings.CutPrefix(text, "-"); relative {
		ago, err := ParseDuration(strings.ToLower(span))
		// Negative timestamps have special meanings in ListOffsets.
		return time.UnixMilli(max(now.Add(-ago).UnixMilli(), 0)), err == nil
	}
	// The number of digits determines the unit. Other numbers may be dates, such as 20260102.
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		switch len(text) {
		case 9, 10:
			return time.Unix(n, 0), true
		case 11, 12, 13:
			return time.UnixMilli(n), true
		case 16:
			return time.UnixMicro(n), true
		case 19:
			return time.Unix(0, n), true
		}
	}
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly, "20060102T150405", "20060102T1504", "20060102"} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " UTC"} {
			if t, err := time.Parse(layout+zone, text); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

var leadingDays = regexp.MustCompile(`^(\d+)d(\d.*)?$`)

var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.\d+)?S)?)?$`)

// ParseDuration parses a duration in ISO 8601 syntax (PT1H30M) or in Go's, with days (1d12h).
func ParseDuration(text string) (time.Duration, error) {
	if parts := isoDuration.FindStringSubmatch(strings.ToUpper(text)); parts != nil && len(text) > 2 {
		var total time.Duration
		for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
			n, _ := strconv.ParseInt("0"+parts[i+1], 10, 64) // ParseInt saturates on overflow.
			total = min(total+clamp.Duration(n, unit), clamp.Forever)
		}
		return total, nil
	}
	days, rest := int64(0), text
	if parts := leadingDays.FindStringSubmatch(text); parts != nil {
		days, _ = strconv.ParseInt(parts[1], 10, 64)
		rest = "0" + parts[2]
	}
	if duration, err := time.ParseDuration(rest); err == nil && duration >= 0 {
		return min(clamp.Duration(days, 24*time.Hour)+min(duration, clamp.Forever), clamp.Forever), nil
	}
	return 0, fmt.Errorf("must be a duration such as PT1H30M, P7D or 90m, got %q", text)
}
