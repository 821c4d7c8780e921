package coverage

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// ErrNone means that a guest has no coverage counters.
var ErrNone = errors.New("the guest has no coverage counters")

// Warning is the prefix of a line that every guest with coverage counters logs at startup, because
// it has no directory for them.
const Warning = "warning: GOCOVERDIR not set"

// Layout describes where a guest's counters are, and what each of them counts.
type Layout struct {
	Functions []Function
	Blocks    int // total over all functions

	address, size int           // location of the counters in memory, in bytes
	place         map[key]int32 // index in Functions
}

// key identifies a function in the counters: its package's number, from 1, and its number in the
// package, from 0.
type key struct{ pkg, function uint32 }

// Function is a function or method with its blocks, by position. Code of function literals belongs
// to the function around them.
type Function struct {
	Package string // import path
	Name    string // with the receiver's type, as in "*Log.Append"
	File    string // import path and file name
	Blocks  []Block

	first int // number of Blocks[0] among the blocks of all functions
}

// Lines returns the first and the last line of the function's code.
func (f *Function) Lines() (first, last int) {
	for i, b := range f.Blocks {
		if i == 0 || b.Line < first {
			first = b.Line
		}
		last = max(last, b.EndLine)
	}
	return first, last
}

// Block is a basic block. Lines and columns count from 1.
type Block struct {
	Line, Column, EndLine, EndColumn int
	Statements                       int
}

// Ask starts the guest program and requests the layout of its coverage counters. It fails with
// ErrNone if the guest was built without coverage.
func Ask(program *host.Program) (*Layout, error) {
	var out bytes.Buffer
	config := host.DefaultConfig(1, program)
	config.OnStdout = func(_ *host.Node, _ clock.Time, line []byte) {
		out.Write(line)
		out.WriteByte('\n')
	}
	var stderr []string
	config.OnExit = func(_ *host.Node, exit host.Exit) { stderr = exit.Stderr }
	s := host.New(config)
	n, err := s.AddNode(host.NodeConfig{Name: "guest", IP: "10.0.0.1", Args: []string{"odradek-guest", guest.AskCoverage}})
	if err == nil {
		err = n.Start()
	}
	if err == nil {
		err = s.Run(clock.Time(time.Minute))
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return nil, fmt.Errorf("ask the guest for its coverage counters: %w", err)
	}
	l, err := parseLayout(out.String())
	if err != nil && len(stderr) > 0 {
		err = fmt.Errorf("%w; its last output: %s", err, stderr[len(stderr)-1])
	}
	return l, err
}

// parseLayout parses a guest's response to guest.AskCoverage.
func parseLayout(text string) (*Layout, error) {
	head, rest, _ := strings.Cut(text, "\n")
	l := &Layout{place: map[key]int32{}}
	if n, _ := fmt.Sscan(head, &l.address, &l.size); n != 2 {
		return nil, ErrNone
	}
	var described []byte
	for line := range strings.Lines(rest) {
		part, err := base64.StdEncoding.DecodeString(strings.TrimSpace(line))
		if err != nil {
			return nil, fmt.Errorf("coverage meta-data: %w", err)
		}
		described = append(described, part...)
	}
	return l, l.describe(described)
}

// add adds a function to the layout, unless it belongs to a command or a test helper package.
func (l *Layout) add(k key, f Function) {
	if strings.HasPrefix(f.Package, "odradek/cmd/") || strings.HasSuffix(f.Package, "test") { // the guest's main package, and broker/env/envtest
		return
	}
	f.first = l.Blocks
	l.Blocks += len(f.Blocks)
	l.place[k] = int32(len(l.Functions))
	l.Functions = append(l.Functions, f)
}
