package external

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"
	"unicode"

	"odradek/broker/base/textfile"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// Limits of one run of a sink's command.
const (
	SinkReadMax  = 30 * time.Second
	SinkBytesMax = 64 << 20
)

// SinkPoll is the pause between two reads of a sink while the program recovers.
const SinkPoll = 2 * time.Second

// Entry returns the sink's entry for a log, before its first read or call.
func (s Sink) Entry() traffic.Sink {
	if s.Endpoint != nil {
		return traffic.Sink{Name: s.Name, Endpoint: true, IdempotencyKey: foldHeader(s.Endpoint.IdempotencyKey)}
	}
	return traffic.Sink{Name: s.Name, Failure: "the run ended before it was read"}
}

// A SinkAccess reaches the contents of one sink. Its callback follows the rules of Machine.
type SinkAccess interface {
	// ReadFile returns the content of the sink's file on an instance.
	ReadFile(instance string) ([]byte, error)
	// RunCommand runs the sink's command, like Machine.Run.
	RunCommand(stdout io.Writer, done func(error))
}

// Read passes the IDs in a sink's files, or those that its command prints, to done. It does nothing for
// an endpoint, whose calls are recorded as they arrive.
func (s Sink) Read(app *chaos.App, access SinkAccess, done func(rows []string, err error)) {
	switch {
	case s.File != "":
		done(s.fileRows(app, access.ReadFile))
	case len(s.Command) > 0:
		var output sinkOutput
		access.RunCommand(&output, func(err error) { done(output.rows(err)) })
	}
}

// A sinkOutput collects the standard output of a sink's command, up to SinkBytesMax.
type sinkOutput struct {
	data      []byte
	truncated bool
}

func (o *sinkOutput) Write(p []byte) (int, error) {
	if o.truncated = o.truncated || len(o.data)+len(p) > SinkBytesMax; !o.truncated {
		o.data = append(o.data, p...)
	}
	return len(p), nil
}

// rows returns the IDs that the command has printed. failure, if not nil, is why it did not succeed,
// as a predicate such as "exited with code 1".
func (o *sinkOutput) rows(failure error) ([]string, error) {
	if failure != nil {
		return nil, fmt.Errorf("its command %w", failure)
	}
	if o.truncated {
		return nil, fmt.Errorf("its command printed more than %d bytes", SinkBytesMax)
	}
	rows, err := ParseRows(o.data)
	if err != nil {
		return nil, fmt.Errorf("its command printed no valid text: %w", err)
	}
	return rows, nil
}

// fileRows returns the IDs in the sink's file on all instances that have it. read returns its content
// on one instance.
func (s Sink) fileRows(app *chaos.App, read func(instance string) ([]byte, error)) (all []string, _ error) {
	found := false
	for _, in := range app.AllInstances() {
		content, err := read(in.Name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var rows []string
		if err == nil {
			rows, err = ParseRows(content)
		}
		if err != nil {
			return nil, fmt.Errorf("the file %s of %s: %w", s.File, in.Name, err)
		}
		found, all = true, append(all, rows...)
	}
	if !found {
		return nil, fmt.Errorf("no instance has the file {dir}/%s", s.File)
	}
	return all, nil
}

// ParseRows returns the IDs in the output of a sink's command, which has one per line. Line endings,
// byte order marks, blank lines and the space around an ID do not count.
func ParseRows(output []byte) (rows []string, err error) {
	text, err := io.ReadAll(textfile.NewDataReader(bytes.NewReader(output)))
	if err != nil {
		return nil, err
	}
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		// A command that concatenates files may print a mark for each.
		if row := strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }); row != "" {
			rows = append(rows, row)
		}
	}
	return rows, nil
}
