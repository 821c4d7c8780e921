// Package aging lists the broker's long timers, size limits and counters: the values that a cluster
// reaches only after it has run for a long time.
//
// A simulation lasts a minute, so it would reach none of them. It can therefore call [Start], which
// replaces each with its aged value. The code that uses them is the same in both cases. Each entry is
// also a probe, and a campaign names those that no simulation has reached.
//
// The list omits the timeouts of single requests, and the timers of code that does not run in
// simulations, such as TLS and the S3 client.
package aging

import (
	"slices"
	"time"
)

// Config describes an aged process.
type Config struct {
	// Headroom is the distance from its boundary at which each Counter starts.
	Headroom int64
	// OffsetsRetention, if positive, replaces offsets.retention.minutes, whose unit is too coarse.
	OffsetsRetention time.Duration
	// Reached is called with the name of an entry that has taken effect.
	Reached func(name string)
}

// current is nil unless the process is aged.
var current *Config

// Start ages the process. It must be called before a broker starts.
func Start(c Config) { current = &c }

// A Probe is the name of an entry.
type Probe string

// Reached records that the entry has taken effect.
func (p Probe) Reached() {
	if current != nil {
		current.Reached(string(p))
	}
}

// ReachedIf calls Reached if a condition holds, and returns the condition.
func (p Probe) ReachedIf(condition bool) bool {
	if condition {
		p.Reached()
	}
	return condition
}

var (
	names    []string
	settings []Setting
)

func newProbe(name string) Probe {
	names = append(names, name)
	return Probe(name)
}

// Names returns the names of all entries.
func Names() []string { return slices.Clone(names) }

// A Limit is a duration or size that can't be configured.
type Limit[T time.Duration | int] struct {
	Probe
	normal, aged T
}

func limit[T time.Duration | int](name string, normal, aged T) Limit[T] {
	return Limit[T]{newProbe(name), normal, aged}
}

// Value returns the limit.
func (l Limit[T]) Value() T {
	if current != nil {
		return l.aged
	}
	return l.normal
}

// ReachedBy reports whether v is at least the limit.
func (l Limit[T]) ReachedBy(v T) bool { return l.ReachedIf(v >= l.Value()) }

// ExceededBy reports whether v is greater than the limit.
func (l Limit[T]) ExceededBy(v T) bool { return l.ReachedIf(v > l.Value()) }

// Cap returns the smaller of v and the limit.
func (l Limit[T]) Cap(v T) T {
	if l.ReachedBy(v) {
		return l.Value()
	}
	return v
}

// A Counter starts at 0, and has a boundary at which it wraps or needs a wider type.
type Counter struct {
	Probe
	Boundary int64
}

func counter(name string, boundary int64) Counter { return Counter{newProbe(name), boundary} }

// First returns the value at which the counter starts.
func (c Counter) First() int64 {
	if current != nil {
		return c.Boundary - current.Headroom
	}
	return 0
}

// Advanced records that the counter has changed from one value to another.
func (c Counter) Advanced(from, to int64) { c.ReachedIf(from < c.Boundary && c.Boundary <= to) }

// A Setting is a broker's configuration key, which is also the name of its probe. A simulation's
// plan sets it to Aged, so that the checks know the value.
type Setting struct {
	Probe
	Aged int
}

func setting(key string, aged int) Setting {
	s := Setting{newProbe(key), aged}
	settings = append(settings, s)
	return s
}

// Settings returns all settings.
func Settings() []Setting { return slices.Clone(settings) }

// OffsetsRetention returns the retention of committed offsets, given the configured one.
func OffsetsRetention(configured time.Duration) time.Duration {
	if current != nil && current.OffsetsRetention > 0 {
		return current.OffsetsRetention
	}
	return configured
}
