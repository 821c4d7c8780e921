package records

import (
	"fmt"
	"io"
	"os"
	"time"

	"odradek/cmd/internal/cli/cmdutil"
)

// progressInterval is the time before the progress line first appears, and between its updates.
const progressInterval = 500 * time.Millisecond

// status writes to standard error: messages and, on a terminal, a line with the progress.
type status struct {
	out         io.Writer
	terminal    bool
	read, total int64 // offsets; the total is 0 if the read has no end
	visible     bool
	lastUpdate  time.Time
	warned      map[string]bool
}

func newStatus(out io.Writer) *status {
	file, ok := out.(*os.File)
	return &status{out: out, terminal: ok && cmdutil.IsTerminal(file), lastUpdate: time.Now(), warned: map[string]bool{}}
}

func (s *status) advance(offsets int64) {
	if s.read += offsets; s.terminal && s.total > 0 && time.Since(s.lastUpdate) >= progressInterval {
		s.visible, s.lastUpdate = true, time.Now()
		fmt.Fprintf(s.out, "\r\033[K%d of %d offsets read (%d%%)", s.read, s.total, 100*s.read/s.total)
	}
}

// clear removes the progress line, so that other output can take its place.
func (s *status) clear() {
	if s.visible {
		s.visible = false
		fmt.Fprint(s.out, "\r\033[K")
	}
}

// Write writes a message in place of the progress line.
func (s *status) Write(message []byte) (int, error) {
	s.clear()
	return cmdutil.Escaped(s.out).Write(message)
}

func (s *status) warnOnce(message string) {
	if !s.warned[message] {
		s.warned[message] = true
		fmt.Fprintln(s, "odradek: "+message)
	}
}
