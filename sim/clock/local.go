package clock

import "time"

// Epoch is every node's wall-clock time at the start of a simulation, in nanoseconds since 1970. It
// is 2026-01-01 UTC.
const Epoch = 1_767_225_600 * int64(time.Second)

// uptime is the initial value of a monotonic clock. The Go runtime rejects a monotonic clock that
// reads zero.
const uptime = int64(time.Second)

// million is the denominator of a drift, which is in parts per million.
const million = 1_000_000

// Local is one node's clock. Its monotonic time may drift from simulated time, and its wall-clock
// time may also jump. The zero value is a perfect clock.
type Local struct {
	driftPPM int64
	since    Time  // when the current drift started
	gained   int64 // nanoseconds gained before that
	offset   int64 // nanoseconds by which the wall clock is ahead
}

// Mono returns the monotonic time, in nanoseconds.
func (l *Local) Mono(now Time) int64 {
	m := uptime + int64(now) + l.gained
	if l.driftPPM != 0 {
		d := int64(now - l.since)
		m += d/million*l.driftPPM + d%million*l.driftPPM/million
	}
	return m
}

// Wall returns the wall-clock time, in nanoseconds since 1970.
func (l *Local) Wall(now Time) int64 { return Epoch - uptime + l.Mono(now) + l.offset }

// SetDrift makes the clock run fast by driftPPM parts per million from now on, or slow if it is
// negative. The drift is limited to 50%, which exceeds that of any real oscillator.
func (l *Local) SetDrift(now Time, driftPPM int64) {
	l.gained = l.Mono(now) - uptime - int64(now)
	l.since = now
	l.driftPPM = min(max(driftPPM, -million/2), million/2)
}

// Step moves the wall clock by d, like a manual or NTP correction. The monotonic time is
// unaffected.
func (l *Local) Step(d time.Duration) { l.offset += int64(d) }

// Span converts a duration on this node's clock, local nanoseconds, to simulated time. It rounds
// up, so that the monotonic clock advances by at least local.
func (l *Local) Span(local uint64) time.Duration {
	const longest = uint64(1) << 60 // 36 years, longer than any run
	d := int64(min(local, longest))
	if l.driftPPM == 0 {
		return time.Duration(d)
	}
	rate := million + l.driftPPM
	whole, rest := d/rate, d%rate
	return time.Duration(whole*million + (rest*million+rate-1)/rate + 1) // +1 because Mono rounds down
}
