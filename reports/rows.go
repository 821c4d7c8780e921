package reports

import (
	"encoding/json"
	"fmt"
)

// The outcomes of operations.
const (
	OutcomeOK      = "ok"
	OutcomeFail    = "fail"    // it never took effect
	OutcomeUnknown = "unknown" // the outcome is indeterminate, or the operation never completed
	OutcomeLost    = "lost"    // it was acknowledged, and its record is part of a Loss
)

// An Operation is a client operation. A run has thousands, so its JSON is a compact array of the
// fields in declaration order.
type Operation struct {
	Process string
	ID      int64  // increases within the process
	Kind    string // send, poll, assign, offsets
	Outcome string
	From    Time
	To      Time   // Never if it did not complete
	Where   string // partitions, or empty
	Offset  int64  // -1 for none
	What    string // the value that was sent, the records that were read
	Detail  string // the request's options, or the error
}

func (o *Operation) fields() []any {
	return []any{&o.Process, &o.ID, &o.Kind, &o.Outcome, &o.From, &o.To, &o.Where, &o.Offset, &o.What, &o.Detail}
}

// MarshalJSON encodes the operation as an array.
func (o Operation) MarshalJSON() ([]byte, error) { return json.Marshal(o.fields()) }

// UnmarshalJSON decodes the operation from an array.
func (o *Operation) UnmarshalJSON(text []byte) error {
	return unmarshalRow("operation", text, o.fields())
}

// A Line is a log line. Its JSON is an array of the fields in declaration order.
type Line struct {
	At   Time
	Who  string // a node or client name, or "fault" or "exit" for the harness's own lines
	Text string
}

func (l *Line) fields() []any { return []any{&l.At, &l.Who, &l.Text} }

// MarshalJSON encodes the line as an array.
func (l Line) MarshalJSON() ([]byte, error) { return json.Marshal(l.fields()) }

// UnmarshalJSON decodes the line from an array.
func (l *Line) UnmarshalJSON(text []byte) error { return unmarshalRow("line", text, l.fields()) }

func unmarshalRow(name string, text []byte, fields []any) error {
	var raw []json.RawMessage
	if err := json.Unmarshal(text, &raw); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(raw) != len(fields) {
		return fmt.Errorf("%s: got %d fields, want %d", name, len(raw), len(fields))
	}
	for i, field := range fields {
		if err := json.Unmarshal(raw[i], field); err != nil {
			return fmt.Errorf("%s, field %d: %w", name, i, err)
		}
	}
	return nil
}
