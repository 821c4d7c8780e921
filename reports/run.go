package reports

import "encoding/json"

// Time is virtual time since the start of a run, in microseconds.
type Time int64

// Never is the end time of something that did not end.
const Never Time = -1

// The verdicts, for each of which the page has a style.
const (
	Pass    = "pass"
	Fail    = "fail"
	Unknown = "unknown"
)

// A Run is the data of a simulation's page. The page embeds it as JSON, which decodes to the same
// Run.
type Run struct {
	Title       string      `json:"title"`   // such as "Seed 7"
	Verdict     string      `json:"verdict"` // Pass, Fail or Unknown
	Hash        string      `json:"hash,omitempty"`
	Command     string      `json:"command,omitempty"` // replays the run
	Replay      *Replay     `json:"replay,omitempty"`
	Length      Time        `json:"length"`
	Figures     []Figure    `json:"figures,omitempty"` // the headline numbers
	App         *App        `json:"app,omitempty"`     // nil unless a user's program ran
	Story       *Story      `json:"story,omitempty"`
	Plan        []Fact      `json:"plan,omitempty"` // a description of the plan
	Phases      []Span      `json:"phases,omitempty"`
	Nodes       []Node      `json:"nodes,omitempty"` // numbered from 1 in this order
	Controllers []Reign     `json:"controllers,omitempty"`
	Partitions  []Partition `json:"partitions,omitempty"`
	Faults      []Fault     `json:"faults,omitempty"`
	Violations  []Violation `json:"violations,omitempty"`
	Losses      []Loss      `json:"losses,omitempty"`
	Smallest    *Smallest   `json:"smallest,omitempty"`
	Why         *Why        `json:"why,omitempty"`
	Open        []string    `json:"open,omitempty"`  // checks that were inconclusive, and why
	Notes       []string    `json:"notes,omitempty"` // additional remarks
	Checks      []Check     `json:"checks,omitempty"`
	Latencies   []Latency   `json:"latencies,omitempty"`
	Seconds     []Second    `json:"seconds,omitempty"` // one per second since the start of the run
	Operations  []Operation `json:"operations,omitempty"`
	Lines       []Line      `json:"lines,omitempty"`
	LeftOut     []string    `json:"leftOut,omitempty"` // describes the data omitted from the page
}

// A Replay lets a reader who has only the page repeat the run.
type Replay struct {
	PlanFile json.RawMessage `json:"planFile"` // see [PlanFile]
	Command  string          `json:"command"`  // reads the plan from the page
}

// A Check is a guarantee and its outcome in a run.
type Check struct {
	Name    string `json:"name"`
	Outcome string `json:"outcome"`
	Failure string `json:"failure"` // describes a violation
}

// A Figure is a named number.
type Figure struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// A Fact is a labelled entry in a description, such as the description of a simulation's plan.
type Fact struct {
	Name  string   `json:"name"`
	Words []string `json:"words"`
}

// A Span is a named time interval.
type Span struct {
	Name string `json:"name"`
	From Time   `json:"from"`
	To   Time   `json:"to"`
}

// A Node is a broker's machine.
type Node struct {
	Name string `json:"name"`
	// Lives has one span for each time the node's process ran. A span's Name describes how the
	// process exited. Its To is Never if the process did not exit.
	Lives  []Span `json:"lives,omitempty"`
	Paused []Span `json:"paused,omitempty"` // intervals during which the process was paused
}

// A Reign records that a node became the active controller. It lasts until the next Reign.
type Reign struct {
	At   Time `json:"at"`
	Node int  `json:"node"`
	// By names the first process that reported the event.
	By string `json:"by"`
}

// A Partition is the history of a partition's leaders and ISRs.
type Partition struct {
	Name      string   `json:"name"`
	MinInsync int      `json:"minInsync,omitempty"`
	Replicas  []int    `json:"replicas,omitempty"`
	Changes   []Change `json:"changes,omitempty"` // ordered by time
}

// A Change is a partition's state from At until the next Change.
type Change struct {
	At             Time  `json:"at"`
	Leader         int   `json:"leader"` // 0 if there is no leader
	LeaderEpoch    int   `json:"leaderEpoch"`
	PartitionEpoch int   `json:"partitionEpoch"`
	ISR            []int `json:"isr,omitempty"`
	// By names the first process that reported the change.
	By string `json:"by"`
}

// Fault classes, by the resource that the fault affects.
const (
	OnLinks   = "links"
	OnProcess = "process"
	OnDisk    = "disk"
	OnClock   = "clock"
)

// A Fault is a fault that was injected into the cluster.
type Fault struct {
	Kind  string `json:"kind"`
	Class string `json:"class"` // OnLinks, OnProcess, OnDisk or OnClock
	Words string `json:"words"`
	From  Time   `json:"from"`
	To    Time   `json:"to"` // equals From for an instantaneous fault
	Nodes []int  `json:"nodes,omitempty"`
	Links string `json:"links,omitempty"` // describes the affected links
	Note  string `json:"note,omitempty"`  // why the fault had no effect, if so
}

// A Violation is a failed check.
type Violation struct {
	Kind     string     `json:"kind"`
	At       Time       `json:"at"`    // when it was observed, or Never if it has no specific time
	Where    string     `json:"where"` // a partition, an instance, or empty
	Words    string     `json:"words"`
	Evidence []Evidence `json:"evidence,omitempty"` // ordered by time
	// Advice and Records are set for a finding about a user's program: the change that prevents it,
	// and the number of affected records.
	Advice  string `json:"advice,omitempty"`
	Records int    `json:"records,omitempty"`
	// Affected names each of those records or, for a kind of which the page shows only some
	// violations, describes all of them.
	Affected []string `json:"affected,omitempty"`
}

// A Loss is a series of acknowledged records that a partition has lost without a violation.
type Loss struct {
	Where   string   `json:"where"` // the partition
	From    Time     `json:"from"`  // the first acknowledgement
	To      Time     `json:"to"`    // the last one
	Records int      `json:"records"`
	Words   string   `json:"words"`
	Cause   string   `json:"cause"`
	Values  []string `json:"values,omitempty"` // describes the records
}

// Smallest is the result of shrinking a simulation, which removes parts of its plan for as long as it
// still fails, or loses records.
type Smallest struct {
	Words []string `json:"words"` // which fault made the failure inevitable, and what the failure requires
	// Sealed is the interval of the fault that made the failure inevitable, or empty if there is
	// none.
	Sealed  Span   `json:"sealed"`
	Command string `json:"command"` // runs the minimal plan
}

// Evidence is an event that shows a violation.
type Evidence struct {
	At        Time   `json:"at"`
	Who       string `json:"who"`
	Words     string `json:"words"`
	Operation int    `json:"operation"`       // index in Run.Operations, -1 for none
	Fault     bool   `json:"fault,omitempty"` // a fault between the events of a record
}

// A Latency summarizes the operations of one kind that completed in one phase.
type Latency struct {
	Phase string `json:"phase"`
	Kind  string `json:"kind"`
	Done  int    `json:"done"`
	Bad   int    `json:"bad,omitempty"` // failed or indeterminate
	P50   Time   `json:"p50,omitempty"` // of the successful operations
	P99   Time   `json:"p99,omitempty"`
	Max   Time   `json:"max,omitempty"`
}

// A Second summarizes the sends that completed in one second of virtual time.
type Second struct {
	Acked int  `json:"acked"`         // acknowledged sends
	Bad   int  `json:"bad,omitempty"` // sends that failed or were indeterminate
	P50   Time `json:"p50,omitempty"` // latency of the acknowledged sends
	P99   Time `json:"p99,omitempty"`
}
