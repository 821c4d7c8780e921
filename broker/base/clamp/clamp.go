// Package clamp converts configuration values to durations without overflow. Kafka's keys accept
// any number of milliseconds, but a time.Duration is limited to 292 years.
package clamp

import "time"

// Forever is the longest duration that this package returns. Forever+Forever does not overflow.
const Forever = 100 * 365 * 24 * time.Hour

// Duration returns n units, clamped to the range from 0 to Forever.
func Duration(n int64, unit time.Duration) time.Duration {
	if n >= int64(Forever/unit) {
		return Forever
	}
	return time.Duration(max(n, 0)) * unit
}

// DurationOrNever is like Duration, but returns Forever for a negative n, which means "never" in
// some keys.
func DurationOrNever(n int64, unit time.Duration) time.Duration {
	if n < 0 {
		return Forever
	}
	return Duration(n, unit)
}
