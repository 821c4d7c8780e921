package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/browse"
	"odradek/internal/admin/serde"
)

// lineMax is the number of bytes of a key or value that are shown in the record list. textMax is
// the number shown in the detail view of one record.
const (
	lineMax = 400
	textMax = 256 << 10
)

// positionMax is the maximum number of unread partitions for which a search streams its resume
// position while it runs. With more partitions, the position is sent only at the end.
const positionMax = 1000

// rowsMax is the largest page size that a search accepts.
const rowsMax = 500

// writeMax is how long a browser may take to accept a response, or one line of a streamed response.
const writeMax = 30 * time.Second

// largeRequestsMax limits the concurrent requests, in the whole process, that hold an entire record
// or all versions of a subject in memory. Searches are limited separately, by searchesMax.
const largeRequestsMax = 4

var largeRequests = newSlots(largeRequestsMax)

// limited wraps a handler so that it runs while holding the largeRequests semaphore. The response
// is written before the semaphore is released, so that slow clients can't make responses accumulate
// in memory.
func limited(handle func(*call) (any, error)) func(*call) (any, error) {
	return func(c *call) (any, error) {
		release, ok := largeRequests.Acquire(c.Context(), c.slotUser(), 1)
		if !ok {
			return nil, errBusy
		}
		defer release()
		response, err := handle(c)
		if err == nil && response != nil {
			_ = http.NewResponseController(c.out).SetWriteDeadline(time.Now().Add(writeMax))
			reply(c.out, http.StatusOK, response)
		}
		return nil, err
	}
}

var errBusy = httpError(http.StatusServiceUnavailable, "This node is busy with other large requests. Try again, or use another node.")

// search is a request for records.
type search struct {
	Topic      string        `json:"topic"`
	Partitions input         `json:"partitions"`
	From       string        `json:"from"` // newest, oldest, offset, time, or live for new records
	Offset     input         `json:"offset"`
	Time       input         `json:"time"`
	Filter     browse.Filter `json:"filter" console:"long"`
	Limit      int           `json:"limit"`
	// Next, if set, continues an earlier search from the position at which it stopped. From then
	// only determines the direction.
	Next *browse.Position `json:"next"`
}

// line is one JSON line of a search response. Exactly one of its fields is set.
type line struct {
	Rows     []*browse.Row    `json:"rows,omitempty"`
	Progress *browse.Progress `json:"progress,omitempty"`
	Skipped  int              `json:"skipped,omitempty"` // live rows that arrived too fast to show
	Next     *browse.Position `json:"next,omitempty"`    // where to resume; it has no ranges if everything was read
	Error    string           `json:"error,omitempty"`
}

// view returns a View that decodes records with the schemas that the user may read.
func (c *call) view(length int, long bool, style serde.Style) browse.View {
	v := browse.View{Length: length, Long: long}
	if c.schemas != nil {
		codec := c.schemas.serde().WithStyle(style)
		v.Schemas = func(r *kgo.Record, part serde.Part) (serde.Decoded, error) { return codec.Decode(c.Context(), r, part) }
	}
	return v
}

// searchRecords streams the results of a search as JSON lines. The browser cancels it by closing
// the connection.
func searchRecords(c *call) (any, error) {
	var params search
	if err := c.decode(&params); err != nil {
		return nil, err
	}
	s, err := browse.NewSearch(params.filter(), c.view(lineMax, false, serde.Readable))
	if err != nil {
		return nil, fieldError("find", "The search is not valid: %s.", err)
	}
	release, ok := c.console.searches.TryAcquire(c.slotUser(), 1)
	if !ok {
		return nil, httpError(http.StatusServiceUnavailable,
			fmt.Sprintf("This node is already running %d searches, or %d of yours. Try again later, or use another node.", searchesMax, searchesMax/2))
	}
	defer release()
	topic, err := params.open(c)
	if err != nil {
		return nil, err
	}
	lines := newLines(c.out)
	s.Newest, s.Limit = params.From == "newest", min(max(params.Limit, 1), rowsMax)
	s.Found = func(rows []*browse.Row) error { return lines.write(line{Rows: rows}) }
	s.Progress = func(p browse.Progress) error { return lines.write(line{Progress: &p}) }
	s.Passed = func(next *browse.Position) error {
		if len(next.Left) > positionMax {
			return nil // The position would dominate the response. It is sent at the end.
		}
		return lines.write(line{Next: next})
	}
	if params.From == "live" {
		err = topic.Follow(c.Context(), s, func(n int) error { return lines.write(line{Skipped: n}) })
	} else if from, startErr := params.start(c, topic); startErr != nil {
		err = startErr
	} else if from, err = topic.Run(c.Context(), from, s); err == nil {
		err = lines.write(line{Next: from})
	}
	if err != nil && lines.started {
		_ = lines.write(line{Error: explain(err).Text}) // An error means that the browser has disconnected.
		return nil, nil
	}
	return nil, err
}

func (s *search) open(c *call) (*browse.Topic, error) {
	partitions, err := c.partitionsOf(s.Topic, "partition", s.Partitions)
	if err != nil {
		return nil, err
	}
	return browse.Open(c.Context(), c.client, s.Topic, partitions)
}

// filter returns the search's filter without the space that is often pasted around a text.
func (s *search) filter() browse.Filter {
	f := s.Filter
	f.Text = cmp.Or(strings.TrimSpace(f.Text), f.Text)
	return f
}

// start returns the position at which the search starts.
func (s *search) start(c *call, t *browse.Topic) (*browse.Position, error) {
	if s.Next != nil {
		return t.Resume(s.Next), nil
	}
	switch s.From {
	case "newest":
		return t.Newest(c.Context())
	case "oldest":
		return t.Oldest(c.Context())
	case "offset":
		offset, err := s.Offset.offset("offset")
		if err != nil {
			return nil, err
		}
		return t.AtOffset(c.Context(), offset)
	case "time":
		timeMs, err := s.Time.timeMs("time")
		if err != nil {
			return nil, err
		}
		return t.AtTime(c.Context(), timeMs)
	}
	return nil, httpError(http.StatusBadRequest, "The start must be newest, oldest, offset, time or live.")
}

// lines writes a streamed response of JSON lines.
type lines struct {
	out     http.ResponseWriter
	control *http.ResponseController
	started bool
}

func newLines(out http.ResponseWriter) *lines {
	return &lines{out: out, control: http.NewResponseController(out)}
}

func (l *lines) write(each line) error {
	if !l.started {
		l.started = true
		l.out.Header().Set("Content-Type", "application/x-ndjson")
		l.out.Header().Set("Cache-Control", "no-store")
	}
	if err := l.control.SetWriteDeadline(time.Now().Add(writeMax)); err != nil {
		return err
	}
	if err := json.NewEncoder(l.out).Encode(each); err != nil {
		return err
	}
	return l.control.Flush()
}

// record reads the record that the query parameters identify.
func (c *call) record() (*kgo.Record, error) {
	partition, partitionErr := c.input("partition").id("partition")
	offset, offsetErr := c.input("offset").offset("offset")
	if err := cmp.Or(partitionErr, offsetErr); err != nil {
		return nil, err
	}
	return c.recordAt(c.text("topic"), partition, offset)
}

func (c *call) recordAt(name string, partition int32, offset int64) (*kgo.Record, error) {
	topic, err := browse.Open(c.Context(), c.client, name, []int32{partition})
	if err != nil {
		return nil, err
	}
	r, err := topic.Record(c.Context(), partition, offset)
	if err == nil && r == nil {
		return nil, httpError(http.StatusNotFound, fmt.Sprintf("There is no record at offset %d.", offset))
	}
	return r, err
}

func getRecord(c *call) (any, error) {
	r, err := c.record()
	if err != nil {
		return nil, err
	}
	return c.view(textMax, true, serde.Editable).Row(r), nil
}

// downloadData sends the raw bytes of a record's key or value.
func downloadData(c *call) (any, error) {
	r, err := c.record()
	if err != nil {
		return nil, err
	}
	data, name := r.Value, "value"
	if c.text("part") == "key" {
		data, name = r.Key, "key"
	}
	c.out.Header().Set("Content-Length", strconv.Itoa(len(data)))
	file := download{out: c.out, contentType: "application/octet-stream", name: fmt.Sprintf("%s-%d-%d.%s", r.Topic, r.Partition, r.Offset, name)}
	_, _ = file.Write(data) // An error means that the browser has disconnected.
	return nil, nil
}
