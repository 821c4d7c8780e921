// Package lifecycle is the state machine that decides whether a replica's log may be used. It does
// no I/O, holds no lock and reads no clock.
//
// Damaged ranges and moves between directories are not states: the replica stays Online and serves
// requests during both, and they can coincide.
package lifecycle

// State is a stage in the life of a replica. The zero value is Opening.
type State int8

// The states. In those from Lost to ReplaceFailed, the replica may lack acknowledged records.
const (
	Opening        State = iota // the log is being opened as it is
	OpenFailed                  // that failed, and will be retried
	Online                      // the log is open and replicated
	Lost                        // the loss is not reported yet, or the data directory has failed
	Recovering                  // the controller knows of the loss, and the log is being reopened
	RecoveryFailed              // that failed, and will be retried
	Rejected                    // like Lost, but the whole log must be fetched again
	Replacing                   // the controller knows of the loss, and the log is being set aside
	ReplaceFailed               // that failed, and will be retried
	Closed                      // the node is stopping, and keeps the log
	Deleted                     // the replica was removed from this node
)

// Event is something that happens to a replica.
type Event int8

// The events.
const (
	Opened   Event = iota // the log was opened
	Failed                // an attempt failed, without evidence that records are lost
	Retry                 // the next attempt is due
	Lose                  // records may be lost: a disk error, missing files, or a failed assertion
	Reject                // the log can't be used or repaired, and the leader has a better one
	Reported              // the controller has confirmed the loss
	SetAside              // the rejected log was renamed
	Close                 // the node is stopping
	Delete                // the metadata no longer assigns the replica to this node
)

// table lists every transition. A state ignores all other events, because timers and background
// jobs may deliver them late.
//
// Only Recovering and Replacing may discard records, and every path to them includes Reported.
// Otherwise a replica could be elected as in sync without its acknowledged records.
var table = [...]struct {
	name string
	next on
}{
	Opening:        {"opening", on{Opened: Online, Failed: OpenFailed, Lose: Lost, Close: Closed, Delete: Deleted}},
	OpenFailed:     {"open failed", on{Retry: Opening, Close: Closed, Delete: Deleted}},
	Online:         {"online", on{Lose: Lost, Reject: Rejected, Close: Closed, Delete: Deleted}},
	Lost:           {"lost", on{Reported: Recovering, Close: Closed, Delete: Deleted}},
	Recovering:     {"recovering", on{Opened: Online, Failed: RecoveryFailed, Lose: Lost, Reject: Rejected, Close: Closed, Delete: Deleted}},
	RecoveryFailed: {"recovery failed", on{Retry: Recovering, Close: Closed, Delete: Deleted}},
	Rejected:       {"rejected", on{Reported: Replacing, Close: Closed, Delete: Deleted}},
	Replacing:      {"replacing", on{SetAside: Recovering, Failed: ReplaceFailed, Lose: Rejected, Close: Closed, Delete: Deleted}},
	ReplaceFailed:  {"replace failed", on{Retry: Replacing, Close: Closed, Delete: Deleted}},
	Closed:         {"closed", nil},
	Deleted:        {"deleted", nil},
}

type on map[Event]State

func (s State) String() string { return table[s].name }

// Machine is the life cycle of one replica.
type Machine struct {
	state State
	cause error
}

// Handle applies an event, which cause may explain, and reports whether the state has changed.
func (m *Machine) Handle(event Event, cause error) bool {
	next, ok := table[m.state].next[event]
	if ok {
		m.state, m.cause = next, cause
	}
	return ok
}

// State returns the current state.
func (m Machine) State() State { return m.state }

// Cause returns the error that led to the current state, or nil.
func (m Machine) Cause() error { return m.cause }

// Online reports whether the log may be used.
func (m Machine) Online() bool { return m.state == Online }

// Busy reports whether an attempt to open the log is queued or in progress.
func (m Machine) Busy() bool { return m.state == Opening || m.MayDiscard() }

// MayDiscard reports whether the attempt in progress may discard records.
func (m Machine) MayDiscard() bool { return m.state == Recovering || m.state == Replacing }

// AwaitsRetry reports whether the last attempt has failed.
func (m Machine) AwaitsRetry() bool {
	return m.state == OpenFailed || m.state == RecoveryFailed || m.state == ReplaceFailed
}

// Offline reports whether a storage error keeps the log from being used.
func (m Machine) Offline() bool { return m.state == Lost || m.state == Rejected || m.AwaitsRetry() }

// Retired reports whether the state is final.
func (m Machine) Retired() bool { return m.state == Closed || m.state == Deleted }
