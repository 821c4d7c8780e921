// Package verdict defines the result types that all checkers share: violations with their events,
// and the verdict of a run.
package verdict

import (
	"fmt"
	"slices"
	"strings"

	"odradek/linearizability/history"
)

// A Verdict is the outcome of a check. Unknown means that the check gave up, and never counts as a
// pass.
type Verdict string

// The verdicts.
const (
	Pass    Verdict = "pass"
	Fail    Verdict = "fail"
	Unknown Verdict = "unknown"
)

// A Kind identifies the guarantee that a violation breaks.
type Kind string

// The kinds of violation. Packages validate and model define each one and its exceptions.
const (
	LostWrite           Kind = "lost-write"
	Unseen              Kind = "unseen"
	Duplicate           Kind = "duplicate"
	InconsistentOffsets Kind = "inconsistent-offsets"
	WrongAck            Kind = "wrong-ack"
	Reordered           Kind = "reordered"
	NonMonotonicPoll    Kind = "non-monotonic-poll"
	PollSkip            Kind = "poll-skip"
	MissedTruncation    Kind = "missed-truncation"
	UncommittedRead     Kind = "uncommitted-read"
	WrongTime           Kind = "wrong-time"
	Phantom             Kind = "phantom"
	AbortedRead         Kind = "aborted-read"
	Undeleted           Kind = "undeleted"
	Resurrected         Kind = "resurrected"
	TornTransaction     Kind = "torn-transaction"
	CopiedTwice         Kind = "copied-twice"
	CopySkipped         Kind = "copy-skipped"
	TwoOwners           Kind = "two-owners"
	StaleCommit         Kind = "stale-commit"
	CommitWentBack      Kind = "commit-went-back"
	LostCommit          Kind = "lost-commit"
	Undelivered         Kind = "undelivered"
	TakenAgain          Kind = "taken-again"
	SettledUnheld       Kind = "settled-unheld"
	PassedOver          Kind = "passed-over"
	LostDeadLetter      Kind = "lost-dead-letter"
	NotLinearizable     Kind = "not-linearizable"
)

// A Violation is one observed breach of a guarantee.
type Violation struct {
	Kind      Kind              `json:"kind"`
	Partition history.Partition `json:"partition"`
	Words     string            `json:"words"`
	Events    []history.Event   `json:"-"` // the events that demonstrate it, in time order
}

// String returns a one-sentence description, followed by one line per event.
func (v Violation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s: %s", v.Kind, v.Partition, v.Words)
	for i := range v.Events {
		line, err := history.AppendEvent(nil, &v.Events[i])
		if err != nil {
			continue // only hand-written events in tests can be invalid
		}
		fmt.Fprintf(&b, "\n    %s", strings.TrimSuffix(string(line), "\n"))
	}
	return b.String()
}

// A LostRecord is an acknowledged record that the log no longer has, although no cleanup removed it.
// Its times are those of the history.
type LostRecord struct {
	Process     string
	ID          int64 // of its send; 0 if the send is not in a history
	Partition   history.Partition
	Offset      int64 // -1 if the acknowledgement had none
	Value       string
	Acks        history.Acks
	Sent, Acked int64
	// Resumed is when the partition next acknowledged a record that it has kept, or math.MaxInt64.
	Resumed int64
}

// A Report holds a checker's findings.
type Report struct {
	Violations []Violation    // at most PerKindMax per kind, in the order found
	Others     []Violation    // those beyond that limit, without their events
	Counts     map[Kind]int   // counts all violations
	Allowed    map[string]int // how often each exception was applied, by name
	Unknown    []string       // checks that gave up, with the reason
	Notes      []string       // other information for the reader
	// Exceptions divides Allowed by the kind of violation that was excused.
	Exceptions map[Kind]map[string]int
	// Lost holds each record whose loss the promises permit, once. Other losses are violations.
	Lost []LostRecord
}

// PerKindMax is the number of violations of each kind that a report keeps with their events. The
// limit is needed because one broker bug can break the same guarantee for every record of a run.
const PerKindMax = 10

// Add adds a violation. It drops the events if the kind has reached PerKindMax.
func (r *Report) Add(v Violation) {
	if r.Counts == nil {
		r.Counts = map[Kind]int{}
	}
	r.Counts[v.Kind]++
	if r.Counts[v.Kind] <= PerKindMax {
		r.Violations = append(r.Violations, v)
	} else {
		v.Events = nil
		r.Others = append(r.Others, v)
	}
}

// Allow counts an apparent violation that the named exception excuses.
func (r *Report) Allow(name string) {
	if r.Allowed == nil {
		r.Allowed = map[string]int{}
	}
	r.Allowed[name]++
}

// Except is like Allow, but also records the kind of violation that the exception excuses.
func (r *Report) Except(kind Kind, name string) {
	r.Allow(name)
	r.addExceptions(kind, name, 1)
}

func (r *Report) addExceptions(kind Kind, name string, count int) {
	if r.Exceptions == nil {
		r.Exceptions = map[Kind]map[string]int{}
	}
	if r.Exceptions[kind] == nil {
		r.Exceptions[kind] = map[string]int{}
	}
	r.Exceptions[kind][name] += count
}

// Total returns the number of violations.
func (r Report) Total() int {
	n := 0
	for _, c := range r.Counts {
		n += c
	}
	return n
}

// Verdict returns Fail if there is a violation, otherwise Unknown if a check gave up, and otherwise
// Pass.
func (r Report) Verdict() Verdict {
	switch {
	case len(r.Violations) > 0:
		return Fail
	case len(r.Unknown) > 0:
		return Unknown
	}
	return Pass
}

// Merge adds another checker's findings.
func (r *Report) Merge(other Report) {
	for _, v := range slices.Concat(other.Violations, other.Others) {
		r.Add(v)
	}
	for name, n := range other.Allowed {
		for range n {
			r.Allow(name)
		}
	}
	for kind, counts := range other.Exceptions {
		for name, n := range counts {
			r.addExceptions(kind, name, n)
		}
	}
	r.Lost = append(r.Lost, other.Lost...)
	r.Unknown = append(r.Unknown, other.Unknown...)
	r.Notes = append(r.Notes, other.Notes...)
}

// LostField returns the field of a last line that counts permitted losses, with a leading space, or ""
// if there are none.
func LostField(records int) string {
	if records == 0 {
		return ""
	}
	return fmt.Sprintf(" lost=%d", records)
}
