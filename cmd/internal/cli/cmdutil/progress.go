package cmdutil

import (
	"fmt"
	"io"
	"os"
	"time"
)

// Progress shows the count, rate and remaining time of long work. It prints nothing unless the
// output is a terminal.
type Progress struct {
	out               io.Writer
	total, done       int
	start, lastUpdate time.Time
}

// progressInterval is how often the line is redrawn.
const progressInterval = 500 * time.Millisecond

// NewProgress returns the progress of work that has total steps.
func NewProgress(out io.Writer, total int) *Progress {
	if file, ok := out.(*os.File); !ok || !IsTerminal(file) {
		out = nil
	}
	return &Progress{out: out, total: total, start: time.Now()}
}

// Visible reports whether the progress is printed.
func (p *Progress) Visible() bool { return p.out != nil }

// Step counts a finished step.
func (p *Progress) Step() {
	p.done++
	if p.out == nil || time.Since(p.lastUpdate) < progressInterval {
		return
	}
	p.lastUpdate = time.Now()
	elapsed := time.Since(p.start)
	left := time.Duration(float64(elapsed) / float64(p.done) * float64(p.total-p.done))
	fmt.Fprintf(p.out, "\r%d of %d, %.0f per hour, %v left   ", p.done, p.total, float64(p.done)/elapsed.Hours(), left.Round(time.Second))
}

// Clear erases the line, so that other output can follow.
func (p *Progress) Clear() {
	if p.out != nil {
		fmt.Fprint(p.out, "\r\033[K")
	}
}
