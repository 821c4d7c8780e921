package traffic

import (
	"time"

	"odradek/chaos"
)

// A Sink is a target of pipelines outside Kafka. It has either Calls or Rows.
type Sink struct {
	Name string
	// Endpoint is set for a built-in HTTP endpoint, which discards the calls that repeat the field
	// IdempotencyKey, if that is set.
	Endpoint       bool
	IdempotencyKey chaos.Field
	Calls          []Call
	// Lookups counts the GET, HEAD and OPTIONS requests by their status. They are not among the Calls.
	Lookups map[int]int
	// Rows are the lines that the sink's command printed when it last succeeded, which was at ReadAt.
	Rows   []Row
	ReadAt time.Duration
	// Failure is the reason why the sink's present contents are unknown, or "".
	Failure string
}

// CountLookup counts a request that only reads. status is 0 if its response was lost.
func (s *Sink) CountLookup(status int) {
	if s.Lookups == nil {
		s.Lookups = map[int]int{}
	}
	s.Lookups[status]++
}

// A Row is an ID in a sink that a command reads. It was stored between the reads at After and By. By
// is 0 if it was there before the program started.
type Row struct {
	Text      string
	After, By time.Duration
}

// Record returns the row as a record, whose key and value are both its text.
func (r Row) Record() Record { return Record{Key: []byte(r.Text), Value: []byte(r.Text)} }

// SetRows records a successful read. at is 0 for one before the program starts. Rows that an earlier
// read has shown keep their times.
func (s *Sink) SetRows(at time.Duration, texts []string) {
	earlier := map[string][]Row{}
	for _, row := range s.Rows {
		earlier[row.Text] = append(earlier[row.Text], row)
	}
	s.Rows = make([]Row, len(texts))
	for i, text := range texts {
		if rows := earlier[text]; len(rows) > 0 {
			s.Rows[i], earlier[text] = rows[0], rows[1:]
		} else {
			s.Rows[i] = Row{Text: text, After: s.ReadAt, By: at}
		}
	}
	s.ReadAt, s.Failure = at, ""
}

// ReadSink records the outcome of a read of one of the log's sinks.
func (o *Observer) ReadSink(at time.Duration, sink int, texts []string, err error) {
	switch s := &o.log.Sinks[sink]; {
	case err != nil:
		s.Failure = err.Error()
	case len(o.log.Processes) == 0:
		s.SetRows(0, texts)
	default:
		s.SetRows(at, texts)
	}
}

// A Source is a series of HTTP requests that the built-in client has sent to a service.
type Source struct {
	Name  string
	Calls []Call
}

// A Call is an HTTP request: of an instance to a Sink, or of a Source to an instance.
type Call struct {
	Instance       string
	Sent, Answered time.Duration // Answered is when the response or the error occurred
	Method, Path   string
	// Record has the last segment of the path as its key, the body as its value, and the headers with
	// their names in lower case.
	Record Record
	Status int    // of the response; 0 if none arrived
	Error  string // why the request of a Source has no response
	// Effective reports whether a sink has executed the call, or a service has accepted it.
	Effective bool
}

// AddCall appends a call to a list of the log, unless the log has reached its size limit.
func (o *Observer) AddCall(calls *[]Call, c Call) {
	if o.reserve(c.Answered, eventBytes+len(c.Path)+len(c.Record.URL)+len(c.Record.Value)+len(c.Record.Headers)) {
		*calls = append(*calls, c)
	}
}
