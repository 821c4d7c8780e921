package faults

import (
	"slices"

	"odradek/chaos"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Config describes the cluster that faults are injected into.
type Config struct {
	Simulation *host.Simulation
	View       *check.View // the source of leaders and of the controller
	Dirs       []string    // log directories of a broker
	// Newer is the build that the brokers run. Older is the one that an old-version fault starts,
	// or nil.
	Newer, Older *host.Program
	// Fail stops the run with a harness error.
	Fail func(error)
	// Task returns a broker's task for a start at the current time, and Env is its environment.
	Task func(number int, layout Layout) guest.Task
	Env  []string
	// Duplicates is notified of clones and of replaced processes.
	Duplicates *check.Duplicates
	// Copies is notified of the machines that run a copy of the cluster.
	Copies *check.Copies
}

// Target injects a schedule's faults into a simulated cluster. It is the run's [chaos.Target].
// Whenever a fault starts or ends, the state of links, disks and clocks is recomputed from all
// active faults.
type Target struct {
	Brokers []*host.Node   // Brokers[i] is node i+1; set it before the first fault
	Checks  *check.Cluster // set it before the first fault
	// Instances are the machines of the plan's app.
	Instances []*host.Node
	// Store is the machine of the object store, or nil.
	Store *host.Node

	Config
	active chaos.InForce
	traps  map[trapKey]*host.Trap
	// stopping marks the nodes that were asked to stop. Those also in restart are started again
	// once they have stopped.
	stopping map[*host.Node]bool
	restart  map[*host.Node]bool
	disks    disks
	lost     map[int][]func() // by fault: functions that restore its lost connections
	// disturbed is when a fault other than a full disk last started or ended.
	disturbed clock.Time
	memory    map[*host.Node]uint64 // for nodes with a memory limit: their size when it was set
	layout    Layout
	addresses int                  // how many new addresses were assigned
	clones    map[int]*host.Node   // by the index of their fault
	appFaults []chaos.NetworkFault // the active faults of the app's network
	copies    []*nodeCopy
}

// Target supports every kind of fault.
var _ interface {
	chaos.Target
	chaos.Processes
	chaos.Pauses
	chaos.Network
	chaos.Connections
	chaos.DiskSpeed
	chaos.Sockets
	chaos.Firewalls
	chaos.Rejections
	chaos.SyncDelays
	chaos.TopicDelays
	chaos.NameServers
	chaos.Machines
	chaos.Disks
	chaos.Media
	chaos.StoppedNodes
	chaos.Leaderships
	chaos.Operators
	chaos.Copies
	chaos.Configurations
	chaos.ObjectStores
	chaos.ProbeReporter
	check.Faults
} = (*Target)(nil)

// New returns a target without active faults.
func New(c Config) *Target {
	return &Target{
		Config: c, traps: map[trapKey]*host.Trap{}, stopping: map[*host.Node]bool{}, restart: map[*host.Node]bool{},
		disks: newDisks(), memory: map[*host.Node]uint64{}, lost: map[int][]func(){},
		layout: newLayout(), clones: map[int]*host.Node{},
	}
}

// Supports reports true for every kind, except for old-version if there is no older build.
func (t *Target) Supports(kind chaos.Kind) bool {
	return chaos.Supports(t, kind) && (kind != chaos.OldVersion || t.Older != nil)
}

// Leader returns a partition's leader, according to the brokers' reports.
func (t *Target) Leader(topic string, index int) (int, bool) { return t.View.Leader(topic, index) }

// Controller returns the active controller, according to the brokers' reports.
func (t *Target) Controller() (int, bool) { return t.View.Controller() }

// Apply starts a fault.
func (t *Target) Apply(act chaos.Act) error {
	if act.Fault.Kind != chaos.FullDisk {
		t.disturbed = t.Simulation.Now()
	}
	t.active.Begin(act)
	if act.Fault.Kind.TakesProcess() {
		// Cancel any restart that is pending from an earlier stop. The node must stay down until
		// this fault ends.
		t.each(act, func(n *host.Node) { delete(t.restart, n) })
	}
	return chaos.Apply(t, act)
}

// Undo ends a fault. Nodes that it took down start again, unless another fault holds them down.
func (t *Target) Undo(act chaos.Act) error {
	t.disturbed = t.Simulation.Now()
	t.active.End(act.Index)
	return chaos.Undo(t, act)
}

func (t *Target) node(number int) *host.Node { return t.Brokers[number-1] }

// number returns a node's number in the plan, or chaos.Clients for a client.
func (t *Target) number(n *host.Node) int { return slices.Index(t.Brokers, n) + 1 }

// IsBroker reports whether a node is one of the brokers.
func (t *Target) IsBroker(n *host.Node) bool { return slices.Contains(t.Brokers, n) }

// each calls do for each node that a fault affects.
func (t *Target) each(act chaos.Act, do func(*host.Node)) error {
	for _, number := range act.Nodes {
		do(t.node(number))
	}
	return nil
}
