package history

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"sync"
)

// AppendHeader appends a header's line, with its newline.
func AppendHeader(b []byte, h Header) ([]byte, error) {
	h.Version = Version
	text, err := json.Marshal(h)
	if err != nil {
		return b, fmt.Errorf("history: header: %w", err)
	}
	return append(append(b, text...), '\n'), nil
}

// AppendEvent appends an event's line, with its newline. It does not use encoding/json, because
// clients run inside simulations, where their computing time is a large part of the cost. It fails
// if the decoder would reject the event's values.
func AppendEvent(b []byte, e *Event) ([]byte, error) {
	sh, err := shapeOf(e.Op, e.Type)
	if err == nil {
		err = e.check()
	}
	if err != nil {
		return b, fmt.Errorf("history: %w", err)
	}
	b = append(b, `{"t":`...)
	b = strconv.AppendInt(b, e.Time, 10)
	b = appendText(b, "process", e.Process)
	b = appendText(b, "type", string(e.Type))
	b = appendText(b, "op", string(e.Op))
	b = appendNumber(b, "id", e.ID)
	has := sh.required
	if e.Key != "" {
		has |= sh.optional & fKey
	}
	if e.Tombstone {
		has |= sh.optional & fTombstone
	}
	if e.Final {
		has |= sh.optional & fFinal
	}
	if e.Txn != "" {
		has |= sh.optional & fTxn
	}
	if e.Copies != "" {
		has |= sh.optional & fCopies
	}
	b = appendFields(b, e, has)
	return append(b, '}', '\n'), nil
}

func appendFields(b []byte, e *Event, has field) []byte {
	if has&fGroup != 0 {
		b = appendText(b, "group", e.Group)
	}
	if has&fGeneration != 0 {
		b = appendNumber(b, "generation", int64(e.Generation))
	}
	if has&fTopic != 0 {
		b = appendText(b, "topic", e.Topic)
	}
	if has&fPartition != 0 {
		b = appendNumber(b, "partition", int64(e.Partition))
	}
	if has&fKey != 0 {
		b = appendText(b, "key", e.Key)
	}
	if has&fValue != 0 {
		b = appendText(b, "value", e.Value)
	}
	if has&fAcks != 0 {
		b = appendNumber(b, "acks", int64(e.Acks))
	}
	if has&fIdempotent != 0 {
		b = strconv.AppendBool(append(b, `,"idempotent":`...), e.Idempotent)
	}
	if has&fTombstone != 0 {
		b = append(b, `,"tombstone":true`...)
	}
	if has&fOffset != 0 {
		b = appendNumber(b, "offset", e.Offset)
	}
	if has&fPositions != 0 {
		b = appendPositions(b, e.Positions)
	}
	if has&fFinal != 0 {
		b = append(b, `,"final":true`...)
	}
	if has&fRecords != 0 {
		b = appendRuns(b, e.Runs)
	}
	if has&fStart != 0 {
		b = appendNumber(b, "start", e.Start)
	}
	if has&fEnd != 0 {
		b = appendNumber(b, "end", e.End)
	}
	if has&fTxn != 0 {
		b = appendText(b, "txn", e.Txn)
	}
	if has&fCopies != 0 {
		b = appendText(b, "copies", e.Copies)
	}
	if has&fCommit != 0 {
		b = strconv.AppendBool(append(b, `,"commit":`...), e.Commit)
	}
	if has&fError != 0 {
		b = appendText(b, "error", e.Error)
	}
	return b
}

func appendPositions(b []byte, positions []Position) []byte {
	b = append(b, `,"positions":[`...)
	for i, p := range positions {
		b = appendPartition(b, i, p.Topic, p.Partition, p.Offset)
		b = appendLeaderEpoch(b, p.LeaderEpoch)
		if p.Since != 0 {
			b = appendNumber(b, "since", p.Since)
		}
		if p.Rejected {
			b = append(b, `,"rejected":true`...)
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

func appendRuns(b []byte, runs []Run) []byte {
	b = append(b, `,"records":[`...)
	for i, r := range runs {
		b = appendPartition(b, i, r.Topic, r.Partition, r.Offset)
		if r.Next != 0 {
			b = appendNumber(b, "next", r.Next)
		}
		b = appendLeaderEpoch(b, r.LeaderEpoch)
		if r.HighWatermark != 0 {
			b = appendNumber(b, "high_watermark", r.HighWatermark)
		}
		if r.LogStart != 0 {
			b = appendNumber(b, "log_start", r.LogStart)
		}
		b = append(b, `,"values":[`...)
		for j, v := range r.Values {
			if j > 0 {
				b = append(b, ',')
			}
			b = appendString(b, v)
		}
		b = append(b, ']', '}')
	}
	return append(b, ']')
}

// appendPartition opens the i-th object of a list, and writes the fields that positions and runs
// share.
func appendPartition(b []byte, i int, topic string, partition int32, offset int64) []byte {
	if i > 0 {
		b = append(b, ',')
	}
	b = appendString(append(b, `{"topic":`...), topic)
	b = appendNumber(b, "partition", int64(partition))
	return appendNumber(b, "offset", offset)
}

func appendLeaderEpoch(b []byte, epoch int32) []byte {
	if epoch == 0 {
		return b
	}
	return appendNumber(b, "leader_epoch", int64(epoch))
}

func appendNumber(b []byte, name string, v int64) []byte {
	b = append(append(append(b, ',', '"'), name...), '"', ':')
	return strconv.AppendInt(b, v, 10)
}

func appendText(b []byte, name, v string) []byte {
	b = append(append(append(b, ',', '"'), name...), '"', ':')
	return appendString(b, v)
}

// appendString encodes strings that need no escapes itself, and uses encoding/json for the rest.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c >= 0x7f || c == '"' || c == '\\' {
			text, err := json.Marshal(s)
			if err != nil {
				// unreachable: encoding/json replaces invalid UTF-8
				panic("history: cannot encode a string: " + err.Error())
			}
			return append(b, text...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

// A Writer writes each event with a single Write call, and buffers at most one line. It is safe for
// concurrent use. Its first write error is sticky.
type Writer struct {
	mu   sync.Mutex
	w    io.Writer
	line []byte
	err  error
}

// NewWriter writes the header, and returns a writer for the events.
func NewWriter(w io.Writer, h Header) (*Writer, error) {
	line, err := AppendHeader(nil, h)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(line); err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	return &Writer{w: w}, nil
}

// NewLineWriter returns a writer that omits the header. It suits a client whose events are merged
// into a history elsewhere.
func NewLineWriter(w io.Writer) *Writer { return &Writer{w: w} }

// Write writes one event.
func (w *Writer) Write(e *Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.write(e)
}

func (w *Writer) write(e *Event) error {
	if w.err != nil {
		return w.err
	}
	line, err := AppendEvent(w.line[:0], e)
	if err != nil {
		return err // not sticky, because nothing was written
	}
	w.line = line
	if _, err := w.w.Write(line); err != nil {
		w.err = fmt.Errorf("history: %w", err)
	}
	return w.err
}
