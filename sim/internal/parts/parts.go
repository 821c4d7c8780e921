// Package parts holds the parts of a plan that need machines or checks of their own in a simulation.
// Each has a function that returns its [Part], and the list of these functions is in sim/run.go.
package parts

import (
	"time"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/check/answers"
	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/netsim"
	"odradek/sim/simstate"
)

// The brokers' ports. If clients have their own listener, it is on BrokerPort, and the inter-broker
// listener is on InternalPort.
const (
	BrokerPort   = 9092
	InternalPort = 9094
)

// FinalMargin is how long before the end of the run the final reader gives up, so that it can still
// report why.
const FinalMargin = chaos.Duration(500e6)

// A Part takes part in a simulation. Every field is optional, and a part that the plan lacks is zero.
type Part struct {
	// Configure adds to the task of a broker, whenever that is about to start.
	Configure func(task *guest.Task, number int, layout faults.Layout)
	// Clients start with the plan's other clients, once the topics exist.
	Clients []Client

	// The following are called in this order. An error is one of the harness.
	Build         func() error // after the machines of the brokers and clients were added
	Prepare       func() error // before the brokers start
	Start         func() error // after the brokers have started
	TopicsCreated func()
	Finish        func() error // at the planned end; it may continue the simulation
	// Stopped is called with the error that has ended the simulation, or nil, and may add to it.
	Stopped func(error) error
	// Check reports violations. It is not called if the simulation has ended early.
	Check func(*history.Table) error

	// The following observe the whole simulation.
	Sent     func(at clock.Time, from, to netsim.End, data []byte)
	Reported func(broker *host.Node, at clock.Time, line guest.Line)
	Stepped  func(chaos.Outcome) // a fault of the cluster has started or ended
	Exited   func(*host.Node, host.Exit)
	// ActiveFaults returns the part's own faults that have started and not yet ended.
	ActiveFaults func(now chaos.Duration) []simstate.Fault
}

// A Client is a task with the handlers of its machine.
type Client struct {
	Task guest.Task
	Handlers
}

// Handlers receive what the processes of one machine do. The zero value is that of an ordinary client.
type Handlers struct {
	Started func()
	// Stdout, if nil, adds each line to the history, and Stderr, if nil, adds it to the log.
	Stdout, Stderr func(at clock.Time, line []byte)
	// Exited, if nil, reports a missed deadline as a violation, and any other failure as an error of the
	// harness. It otherwise calls Succeeded. If that is set, a missed deadline is only stored in
	// Progress.Late, and the part must report it.
	Exited    func(host.Exit)
	Succeeded func()
	// Verbose limits what is quoted of a failed client's log to its last lines.
	Verbose bool
	// Covered adds the machine's processes to the brokers' code coverage.
	Covered bool
}

// Context is what a part knows of its simulation.
type Context struct {
	Run
	Plan       *chaos.Plan
	Tasks      clients.List
	Simulation *host.Simulation
	Faults     *faults.Target
	View       *check.View
	Checks     *check.Cluster // nil until Build
	Calm       *check.Calm
	Answers    *answers.Answers
	Progress   *Progress
	Result     *result.Result
}

// Run is what a part can do to its simulation.
type Run interface {
	check.Reporter
	// Add adds a machine for a guest, without starting it.
	Add(ip string, task guest.Task, handlers Handlers) (*host.Node, error)
	// Handle sets the handlers of a machine that the part has added to the simulation itself.
	Handle(*host.Node, Handlers)
	// StartWithBrokers starts a machine directly after the brokers. It is for use in Build.
	StartWithBrokers(*host.Node)
	// CrashClients kills the clients that started once the topics existed.
	CrashClients()
	// Fail stops the run with a harness error, and Failure returns the first such error.
	Fail(error)
	Failure() error
	// Log writes a line of the run's log.
	Log(who string, at clock.Time, text string)
}

// Progress tracks which stage the clients have reached.
type Progress struct {
	TopicsCreated bool
	Late          string // the last output of the latest client that missed its deadline
	// Outages lists the partitions that needed an unclean election.
	Outages []history.Partition
}

// Report reports a violation at the current time.
func (c *Context) Report(kind, words string) {
	c.Violate(result.Violation{Kind: kind, At: time.Duration(c.Simulation.Now()), Words: words})
}

// Start starts a machine, unless adding it has returned an error. Either failure stops the run.
func (c *Context) Start(n *host.Node, err error) {
	if err == nil {
		err = n.Start()
	}
	if err != nil {
		c.Fail(err)
	}
}

// FailOn stops the run if err is not nil.
func (c *Context) FailOn(err error) {
	if err != nil {
		c.Fail(err)
	}
}
