package faults

import (
	"slices"

	"odradek/chaos"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Config says on what faults act.
type Config struct {
	Simulation *host.Simulation
	View       *check.View // says which node has a role
	Dirs       []string    // log directories of a broker
	// Newer is the build that the brokers run, and Older the one that an old-version fault starts; nil when there is none.
	Newer, Older *host.Program
	// Fail ends the run with an error of the harness.
	Fail func(error)
	// Task returns a broker's task for a start at the current time, and Env is its environment.
	Task func(number int, layout Layout) guest.Task
	Env  []string
	// Duplicates is notified of clones and of replaced processes.
	Duplicates *check.Duplicates
}

// Target acts out a schedule's faults on a simulated cluster: it is the run's [chaos.Target]. What a link, a disk or a clock suffers is computed anew
// from all faults in force whenever one begins or ends.
type Target struct {
	Brokers []*host.Node   // number i+1; set it before the first fault
	Checks  *check.Cluster // likewise

	Config
	inForce chaos.InForce
	traps   map[trapKey]*host.Trap
	// stopping nodes were asked to stop; those also in restart are started once they have.
	stopping map[*host.Node]bool
	restart  map[*host.Node]bool
	disks    disks
	lost     map[int][]func() // by fault: what brings back the connections that it loses
	// disturbed is when another fault than a full disk began or ended last.
	disturbed clock.Time
	memory    map[*host.Node]uint64 // of nodes whose memory is bounded: what they had when that began
	layout    Layout
	addresses int                // how many new addresses were assigned
	clones    map[int]*host.Node // by the index of their fault
}

// It does whatever a fault can ask for.
var _ interface {
	chaos.Target
	chaos.Processes
	chaos.Pauses
	chaos.Network
	chaos.Connections
	chaos.DiskSpeed
	chaos.Sockets
	chaos.Machines
	chaos.Disks
	chaos.Media
	chaos.Leaderships
	chaos.Operators
	chaos.ProbeReporter
	check.Faults
} = (*Target)(nil)

// New makes a target on which no fault acts yet.
func New(c Config) *Target {
	return &Target{
		Config: c, traps: map[trapKey]*host.Trap{}, stopping: map[*host.Node]bool{}, restart: map[*host.Node]bool{},
		disks: newDisks(), memory: map[*host.Node]uint64{}, lost: map[int][]func(){},
		layout: newLayout(), clones: map[int]*host.Node{},
	}
}

// Supports is true of every kind, but of old-version only when there is an older build.
func (t *Target) Supports(kind chaos.Kind) bool {
	return chaos.Supports(t, kind) && (kind != chaos.OldVersion || t.Older != nil)
}

// Leader is the node that leads a partition, as far as the brokers have told.
func (t *Target) Leader(topic string, index int) (int, bool) { return t.View.Leader(topic, index) }

// Controller is the active controller, as far as the brokers have told.
func (t *Target) Controller() (int, bool) { return t.View.Controller() }

// Apply begins a fault.
func (t *Target) Apply(act chaos.Act) error {
	if act.Fault.Kind != chaos.FullDisk {
		t.disturbed = t.Simulation.Now()
	}
	t.inForce.Begin(act)
	if act.Fault.Kind.TakesProcess() {
		// A node that this fault takes down is started by its end, even if an earlier stop is still under way.
		t.each(act, func(n *host.Node) { delete(t.restart, n) })
	}
	return chaos.Apply(t, act)
}

// Undo ends a fault. Nodes that it took down start again, unless another fault holds them down.
func (t *Target) Undo(act chaos.Act) error {
	t.disturbed = t.Simulation.Now()
	t.inForce.End(act.Index)
	return chaos.Undo(t, act)
}

func (t *Target) node(number int) *host.Node { return t.Brokers[number-1] }

// number is a node's number in the plan, chaos.Clients for a client.
func (t *Target) number(n *host.Node) int { return slices.Index(t.Brokers, n) + 1 }

// IsBroker says whether a node is one of the brokers, and not a client.
func (t *Target) IsBroker(n *host.Node) bool { return slices.Contains(t.Brokers, n) }

// each does something to each node that a fault hits.
func (t *Target) each(act chaos.Act, do func(*host.Node)) error {
	for _, number := range act.Nodes {
		do(t.node(number))
	}
	return nil
}
