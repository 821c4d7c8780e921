// Package supervision holds the rules by which the instances of a user's program are restarted,
// stopped or found dead. Simulations and real processes both follow them. It does no I/O.
package supervision

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"odradek/chaos"
)

// The kinds of violation that an instance's process can cause.
const (
	Died      = "app-died"
	StopHangs = "app-stop-hangs"
)

// An Exit describes how a process has ended.
type Exit struct {
	Description string // such as "exited with code 1"
	Code        int
	Crashed     bool // by a trap, or by a signal that reports its own error, such as SIGSEGV
	Signaled    bool // by any other signal
	Requested   bool // a fault or the end of the run has stopped it
	Healed      bool // the heal phase was over
	Provoked    bool // a fault has given the program a reason to give up
}

// An Action is what follows an exit.
type Action int

// The actions.
const (
	None    Action = iota // whatever requested the exit also schedules the restart
	Finish                // the program is done, and is not restarted
	Restart               // after chaos.AppRestartDelay
	Fail                  // a violation of the kind Died; the program is not restarted
)

// panicCode is the exit code of Go's runtime.
const panicCode = 2

// A Supervisor decides about the exits of one instance.
type Supervisor struct {
	Name string
	// Strict makes every exit with an error a violation, as package sim/app promises.
	Strict bool
	// Always also restarts a program that exits with code 0.
	Always     bool
	lateErrors int // exits with an error after the heal phase
	finished   atomic.Bool
}

// Finished reports whether the instance must not be started again, not even after a kill. It may be
// called concurrently with Decide.
func (s *Supervisor) Finished() bool { return s.finished.Load() }

// Decide returns what follows an exit, and a description that quotes the process's output.
//
// Many services exit with an error when the cluster is unavailable, and rely on a supervisor. That is
// a violation only if it continues after the cluster has healed. A crash always is one. So is a panic,
// unless it is the program's way to give up.
func (s *Supervisor) Decide(exit Exit, output Output) (Action, string) {
	action, text := s.classify(exit, output)
	if action == Finish || action == Fail {
		s.finished.Store(true)
	}
	return action, text
}

func (s *Supervisor) classify(exit Exit, output Output) (Action, string) {
	text := s.Name + " " + exit.Description
	switch {
	case exit.Provoked && !exit.Crashed && !exit.Signaled && !exit.Requested && !exit.Healed:
		return Restart, output.Quote(text + ", and is restarted")
	case exit.Crashed || exit.Signaled && !exit.Requested || output.panicked && exit.Code == panicCode:
		return Fail, output.Quote(text)
	case exit.Requested:
		return None, text
	case exit.Code == 0 && s.Always:
		return Restart, output.Quote(text + ", and is restarted")
	case exit.Code == 0:
		return Finish, text + ", and is not restarted"
	case s.Strict:
		return Fail, output.Quote(text)
	}
	if exit.Healed {
		s.lateErrors++
	}
	if s.lateErrors < chaos.AppLateErrorsMax {
		return Restart, output.Quote(text + ", and is restarted")
	}
	return Fail, output.Quote(fmt.Sprintf("%s, %d times after the cluster had healed", text, s.lateErrors))
}

// Stop ends the instances at the end of a run. terminate sends SIGTERM, waits for at most limit, and
// returns the supervisors of those that are still running. The caller kills them afterwards.
func Stop(terminate func(limit time.Duration) []*Supervisor, violate func(kind, text string)) {
	for _, s := range terminate(chaos.AppStopTime) {
		if !s.Strict { // Package sim/app does not require a program to handle signals.
			violate(StopHangs, fmt.Sprintf("%s was still running %v after SIGTERM, although the cluster was healthy", s.Name, chaos.AppStopTime))
		}
	}
}

// Limits of the output that is quoted.
const (
	linesMax     = 10
	lineRunesMax = 300
)

// Output keeps the lines of a process that best explain its exit: the start of a Go panic, or else the
// last lines. Of a Java stack trace, it keeps only the innermost frames.
type Output struct {
	Lines             []string
	panicked, inTrace bool
}

// Add adds the next line, without its line ending.
func (o *Output) Add(line string) {
	isFrame := strings.HasPrefix(line, "\tat ")
	if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
		o.Lines, o.panicked = nil, true
	}
	if line != "" && !(isFrame && o.inTrace) && !(o.panicked && len(o.Lines) == linesMax) {
		o.Lines = append(o.Lines, fmt.Sprintf("%.*s", lineRunesMax, line))
		o.Lines = o.Lines[max(0, len(o.Lines)-linesMax):]
	}
	o.inTrace = isFrame
}

var errorWord = regexp.MustCompile(`(?i)error|exception|fatal|panic|fail`)

// LastError returns the last of the lines that looks like an error message, or "".
func (o Output) LastError() string {
	for _, line := range slices.Backward(o.Lines) {
		if errorWord.MatchString(line) && !strings.HasPrefix(line, "\tat ") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// Quote returns text, followed by the lines, indented.
func (o Output) Quote(text string) string {
	return strings.Join(append([]string{text}, o.Lines...), "\n    ")
}
