package sim

import (
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Limits on the size of a Recording. A recording is meant for a report that a person reads, so
// entries beyond these limits are counted but not stored.
const (
	recordedLinesMax    = 50_000
	recordedLineBytes   = 4096
	recordedAccountsMax = 50_000
	recordedLivesMax    = 20_000
	recordedProbesMax   = 20_000
)

// A Recording is the timeline of a run, for reports and summaries. Set an empty one in Options, and
// Run fills it.
type Recording struct {
	Lines    []LogLine       // guest logs, faults and exits, in time order
	Lives    []Life          // all processes, in start order
	Steps    []chaos.Outcome // starts and ends of faults, in time order
	Accounts []Account       // the first report of each partition epoch, and controller changes
	Probes   []Account       // the first time that each process reached each probe
	History  []byte          // the clients' history, in the format of package history
	Table    *history.Table  // the parsed history; nil if the simulation ended early
	LeftOut  int             // entries dropped because of the limits
	// Detected holds, by kind, when the simulation's own checks first reported a violation. That can
	// be later than the violation's At.
	Detected     map[string]time.Duration
	epochs       highestEpochs
	controllerID int32
}

// A LogLine is a line of the run's log.
type LogLine struct {
	At   time.Duration
	Who  string // a node's name, or "fault" or "exit" for the simulator's own lines
	Text string
}

// A Life is the lifetime of one process.
type Life struct {
	Node  string
	From  time.Duration
	To    time.Duration // valid if Ended is set
	Ended bool
	End   string // a description of the exit
}

// An Account is a broker's report about the cluster.
type Account struct {
	At   time.Duration
	Node string
	Line guest.Line
}

// log records a line of the run's log. Like the other methods, it does nothing on a nil Recording.
func (r *Recording) log(who string, at clock.Time, text string) {
	if r == nil || r.full(len(r.Lines), recordedLinesMax) {
		return
	}
	if len(text) > recordedLineBytes {
		text = text[:recordedLineBytes] + " …"
	}
	r.Lines = append(r.Lines, LogLine{At: at.Sub(0), Who: who, Text: text})
}

func (r *Recording) full(have, most int) bool {
	if have < most {
		return false
	}
	r.LeftOut++
	return true
}

func (r *Recording) started(n *host.Node, at clock.Time) {
	if r == nil || r.full(len(r.Lives), recordedLivesMax) {
		return
	}
	r.Lives = append(r.Lives, Life{Node: n.Name(), From: at.Sub(0)})
}

func (r *Recording) ended(n *host.Node, at clock.Time, exit host.Exit) {
	if r == nil {
		return
	}
	for i := len(r.Lives) - 1; i >= 0; i-- {
		if life := &r.Lives[i]; life.Node == n.Name() {
			life.To, life.Ended, life.End = at.Sub(0), true, exit.String()
			return
		}
	}
}

func (r *Recording) recordStep(o chaos.Outcome) {
	if r != nil {
		r.Steps = append(r.Steps, o) // bounded by the plan
	}
}

func (r *Recording) recordDetection(kind string, at clock.Time) {
	if r == nil {
		return
	}
	if r.Detected == nil {
		r.Detected = map[string]time.Duration{}
	}
	if _, known := r.Detected[kind]; !known {
		r.Detected[kind] = at.Sub(0)
	}
}

// recordReport records a metadata change or probe that a broker has reported. Every broker reports
// every metadata change, so only the first report of each is kept.
func (r *Recording) recordReport(n *host.Node, at clock.Time, line guest.Line) {
	if r == nil {
		return
	}
	account := Account{At: at.Sub(0), Node: n.Name(), Line: line}
	switch line.Event {
	case guest.EventProbe:
		if !r.full(len(r.Probes), recordedProbesMax) {
			r.Probes = append(r.Probes, account)
		}
		return
	case guest.EventController:
		if line.Leader < 0 || line.Leader == r.controllerID {
			return
		}
		r.controllerID = line.Leader
	case guest.EventPartition:
		if !r.epochs.advance(line, line.PartitionEpoch) {
			return
		}
	default:
		return
	}
	if !r.full(len(r.Accounts), recordedAccountsMax) {
		r.Accounts = append(r.Accounts, account)
	}
}
