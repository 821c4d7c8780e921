// Package deadletter writes the dead letters of share groups (KIP-1191). Package share decides which
// records need one, and retries. Only offsets wait in memory: each attempt reads the records from
// the log again, and produces them to the leader of the dead-letter topic like any client.
package deadletter

import (
	"fmt"
	"slices"
)

// Range is the records from First to Last, inclusive, which need dead letters for the same cause.
type Range struct {
	First, Last int64
	Deliveries  int16
	Rejected    bool // by a member; otherwise they have reached the delivery limit
}

// String formats the offsets.
func (r Range) String() string { return fmt.Sprintf("%d-%d", r.First, r.Last) }

// Cut splits ascending ranges into the offsets before end, and the others.
func Cut(ranges []Range, end int64) (before, after []Range) {
	at := slices.IndexFunc(ranges, func(r Range) bool { return r.Last >= end })
	switch {
	case at < 0:
		return ranges, nil
	case ranges[at].First >= end:
		return ranges[:at], ranges[at:]
	}
	before, after = slices.Clone(ranges[:at+1]), slices.Clone(ranges[at:])
	before[at].Last, after[0].First = end-1, end
	return before, after
}

// Failure explains why dead letters were not written, or may not have been.
type Failure struct {
	Reason string // a metric label
	Detail string // for the operator
}

// The reasons of failures.
const (
	missing       = "missing"
	misconfigured = "misconfigured"
	denied        = "denied"
	unavailable   = "unavailable"
	rejected      = "rejected"
	unreadable    = "unreadable"
)

func failf(reason, format string, args ...any) *Failure {
	return &Failure{reason, fmt.Sprintf(format, args...)}
}

// OfRecord reports whether the topic has rejected particular records, and may accept others.
func (f *Failure) OfRecord() bool { return f.Reason == rejected }

// Blocked describes a share-partition whose dead letters can't be written.
type Blocked struct {
	Group, Topic string
	Partition    int32
	Pending      []Range // not empty
	Failure
}
