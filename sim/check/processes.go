package check

import (
	"bytes"
	"slices"
	"strings"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// Processes checks how the brokers' processes exit, and how much they log.
type Processes struct {
	report Reporter
	flood  flood
	panics map[*host.Node][]string // the panic message of each broker's current process
}

// NewProcesses returns the check.
func NewProcesses(report Reporter) *Processes {
	return &Processes{report: report, flood: newFlood(), panics: map[*host.Node][]string{}}
}

// panicLinesMax limits how many lines of a panic message a violation quotes.
const panicLinesMax = 4

// Logged checks a line of a broker's standard error.
func (p *Processes) Logged(n *host.Node, at clock.Time, line []byte) {
	if detail, tooMuch := p.flood.countLine(n, at, line); tooMuch {
		p.report.Violate(result.Violation{Kind: "log-flood", At: at.Sub(0), Words: detail})
	}
	// A Go program's panic message starts with one of these prefixes, and ends with the empty line
	// before the stack traces.
	message := p.panics[n]
	begins := bytes.HasPrefix(line, []byte("panic: ")) || bytes.HasPrefix(line, []byte("fatal error: "))
	if begins && message == nil || len(message) > 0 && len(message) < panicLinesMax && message[len(message)-1] != "" {
		p.panics[n] = append(message, string(line))
	}
}

// NamesDamagedFile reports whether the message with which a process exits names a file that a
// misdirected write has damaged. It must be called before Ended.
func (p *Processes) NamesDamagedFile(n *host.Node, exit host.Exit) bool {
	message := strings.Join(p.exitMessage(n, exit), "\n")
	return exit.Own() && slices.ContainsFunc(n.Disk().Files(), func(f disksim.FileState) bool {
		return f.Damaged() && strings.Contains(message, f.Path)
	})
}

// exitMessage returns a process's panic message, or else the last line of its standard error.
func (p *Processes) exitMessage(n *host.Node, exit host.Exit) []string {
	if message := p.panics[n]; message != nil {
		return message
	}
	return exit.Stderr[max(len(exit.Stderr)-1, 0):]
}

// Ended reports a process that exited without a cause. byItself means that it was neither killed
// nor asked to stop. excused means that its disk or memory failed, which justifies a deliberate
// exit, but not a bug such as an index out of range.
func (p *Processes) Ended(n *host.Node, at clock.Time, exit host.Exit, byItself, excused bool) {
	detail, bug := p.exitMessage(n, exit), exitedByBug(exit, p.panics[n])
	delete(p.panics, n)
	if !byItself || excused && !bug {
		return
	}
	text := n.Name() + " " + exit.String()
	if len(detail) > 0 {
		text += "\n    " + strings.TrimSpace(strings.Join(detail, "\n    "))
	}
	p.report.Violate(result.Violation{Kind: "broker-died", At: at.Sub(0), Words: text})
}
