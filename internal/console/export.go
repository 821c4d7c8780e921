package console

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"odradek/internal/admin/serde"
)

// exportsMax is how many exports the process serves at a time.
const exportsMax = 2

var exports = newSlots(exportsMax)

// exportRecords sends all records that a search finds, as JSON Lines. The search is passed as JSON
// in the query parameter "search", not in a POST body, so that the export can be a link. Browsers
// save the response to a link without holding it in memory.
func exportRecords(c *call) (any, error) {
	var params search
	if err := json.Unmarshal([]byte(c.text("search")), &params); err != nil {
		return nil, httpError(http.StatusBadRequest, "The parameter search is not valid JSON: "+err.Error())
	}
	if err := checkNames(reflect.ValueOf(params)); err != nil {
		return nil, err
	}
	if params.From == "live" {
		return nil, httpError(http.StatusBadRequest, "A live search has no end, and can't be exported.")
	}
	view := c.view(lineMax, false, serde.Readable)
	matches, err := params.filter().Matcher(view)
	if err != nil {
		return nil, fieldError("find", "The search is not valid: %s.", err)
	}
	if params.Filter.All() {
		matches = nil
	}
	release, ok := exports.TryAcquire(c.slotUser(), 1)
	if !ok {
		return nil, errBusy
	}
	defer release()
	topic, err := params.open(c)
	if err != nil {
		return nil, err
	}
	from, err := params.start(c, topic)
	if err != nil {
		return nil, err
	}
	file := &download{out: c.out, contentType: "application/x-ndjson", name: params.Topic + ".jsonl"}
	buffered := bufio.NewWriterSize(file, 64<<10)
	if err = topic.Export(c.Context(), from, view, matches, buffered); err == nil {
		file.writeHeader()
		err = buffered.Flush()
	}
	if err != nil && file.started {
		// Abort the connection, so that the browser does not mistake a partial file for a complete
		// one.
		c.console.Logger.Info("console: export failed", "user", c.User, "topic", params.Topic, "error", err)
		panic(http.ErrAbortHandler)
	}
	return nil, err
}

// download is an io.Writer for a response that the browser saves as a file. The headers are sent
// with the first write, so until then the handler can still return an error response.
type download struct {
	out               http.ResponseWriter
	contentType, name string
	started           bool
}

// downloadChunk is the number of bytes that a browser must accept within writeMax.
const downloadChunk = 1 << 20

func (d *download) writeHeader() {
	if !d.started {
		d.started = true
		h := d.out.Header()
		h.Set("Content-Type", d.contentType)
		h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s"`, d.name))
		h.Set("Cache-Control", "no-store")
	}
}

// Write implements io.Writer.
func (d *download) Write(data []byte) (written int, err error) {
	for d.writeHeader(); written < len(data) && err == nil; {
		_ = http.NewResponseController(d.out).SetWriteDeadline(time.Now().Add(writeMax))
		var n int
		n, err = d.out.Write(data[written:min(written+downloadChunk, len(data))])
		written += n
	}
	return written, err
}
