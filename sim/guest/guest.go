// Package guest is the interface between a simulation and its guests. A guest is a WebAssembly
// process that runs a broker or a client on a simulated machine. The package defines the task with
// which a guest is started, and the lines that it writes to its standard output.
package guest

import (
	"bytes"
	"encoding/json"
	"fmt"

	"odradek/chaos/clients"
)

// The roles that only a guest can have.
const (
	RoleBroker   = "broker"
	RoleRecover  = "recover"  // recovers the metadata quorum on a stopped broker's disk, and exits
	RoleGuard    = "guard"    // changes ACLs and tests what they allow
	RoleTenant   = "tenant"   // sends extreme requests as another user
	RoleMigrator = "migrator" // mirrors and switches topics between two clusters, and exits
	RoleStore    = "store"    // the object store; reads its faults from stdin, and writes its journal
	RoleBackup   = "backup"   // requests a backup, writes its []Coverage as JSON, and exits
	RoleRestore  = "restore"  // restores a new cluster, uses and reads it, and exits
	RoleEnvTest  = "envtest"  // runs the suite of broker/env/envtest
	RoleInput    = "input"    // produces the input records of an app, and exits
	RoleApp      = "app"      // an instance of a user's program (package sim/app)
)

// The roles of the clients that real processes have too.
const (
	RoleSetup      = clients.RoleSetup
	RoleProducer   = clients.RoleProducer
	RoleConsumer   = clients.RoleConsumer
	RoleDeleter    = clients.RoleDeleter
	RoleCopier     = clients.RoleCopier
	RoleMember     = clients.RoleMember
	RoleSuccession = clients.RoleSuccession
	RoleFinalRead  = clients.RoleFinalRead
	RoleObserver   = clients.RoleObserver
	RoleElect      = clients.RoleElect
	RoleCore       = clients.RoleCore
	RoleSharer     = clients.RoleSharer
	RoleOperator   = clients.RoleOperator
	RoleNodes      = clients.RoleNodes
	RoleMirror     = clients.RoleMirror
	RoleElector    = clients.RoleElector
	RoleHandOver   = clients.RoleHandOver
	RoleSide       = clients.RoleSide
)

// The roles for scripted requests (chaos.Plan.Conformance). Task.Number selects the part to run.
const (
	// RoleScripts sends the requests, and exits with an error at the first wrong response. It writes
	// a line to have its broker restarted, and reads a line once the broker is ready again.
	RoleScripts = "scripts"
	// RoleScriptsBroker is a broker with the additional settings that the selected part needs.
	RoleScriptsBroker = "scripts-broker"
)

// ExitNoProgress is the exit code of a client that missed its deadline because the cluster has not
// recovered. A non-zero code without a constant is a failure of the harness.
const ExitNoProgress = 4

// ExitOverBudget is the exit code of a tenant whose leak a broker has not stopped.
const ExitOverBudget = 20

// The exit codes of a broker that stops deliberately.
const (
	// ExitSuperseded means that the broker has applied metadata which the quorum no longer has.
	ExitSuperseded = 5
	// ExitReplaced means that another process has the broker's node ID.
	ExitReplaced = 6
)

// DataDir is a broker's data directory on its simulated disk, or the first one if it has several.
const DataDir = "/data"

// Task tells a guest what to run. It is passed as the only argument, encoded as JSON.
type Task = clients.Task

// FaultsOver is written to a broker's standard input when the fault phase ends. The broker then
// stops injecting rare behaviour at its buggify points (see chaos.Buggify).
const FaultsOver = "calm"

// AskCoverage, as the only argument, makes a guest describe its coverage counters instead of
// running a task. A guest with counters writes their address and size in bytes, and then the
// metadata of package runtime/coverage in base64, CoverageLine bytes per line.
const (
	AskCoverage  = "coverage"
	CoverageLine = 48 << 10
)

// ParseArgs parses a command line that Args returned.
func ParseArgs(args []string) (Task, error) {
	var t Task
	if len(args) != 2 {
		return t, fmt.Errorf("guest: expected one argument, the task as JSON, got %d", len(args)-1)
	}
	if err := json.Unmarshal([]byte(args[1]), &t); err != nil {
		return t, fmt.Errorf("guest: task: %w", err)
	}
	return t, nil
}

// The events that a broker reports.
const (
	// EventPartition is a partition's state in the broker's metadata, reported at each change.
	EventPartition = "partition"
	// EventController is the active controller as the broker knows it, reported at each change.
	EventController = "controller"
	// EventReign means that the broker leads the metadata quorum in the term LeaderEpoch. A process
	// reports each term once.
	EventReign = "reign"
	// EventDecision means that the broker leads the quorum in the term LeaderEpoch, and has applied
	// its log up to Entry.
	EventDecision = "decision"
	// EventBuggify means that a point of package buggify, named in Point, fired for the first time
	// in the process.
	EventBuggify = "buggify"
	// EventProbe means that the process reached a probe of package sometimes, named in Point, for
	// the first time.
	EventProbe = "probe"
	// EventProbeAgain means that the process reached a probe that it had reported before. It is
	// reported only for the probes in Task.Probes, and at most a few times a second.
	EventProbeAgain = "probe-again"
	// EventChanged means that the process has, for the first time, run a function that contains a
	// deliberately injected bug (package mutants). Point is the name of that mutant.
	EventChanged = "changed"
	// EventOrphan means that a node, named in Leader, was unregistered while it had a replica of
	// the partition.
	EventOrphan = "orphan"
	// EventDeleted means that the topic with the given TopicID was deleted, in the metadata with the version Entry.
	EventDeleted = "deleted"
	// EventSettings is a topic's Settings in the metadata with the version Entry, reported at each change.
	EventSettings = "settings"
	// EventMaintenance lists the nodes in maintenance in Replicas, as of the metadata with the version
	// Entry. It is reported at each change of the settings for all brokers.
	EventMaintenance = "maintenance"
	// EventMetadata is a digest of all metadata, in Point, at the version in Entry.
	EventMetadata = "metadata"
	// EventDamage is a problem, described in Point, in the data directories of a broker that has
	// stopped.
	EventDamage = "damage"
	// EventAssertion is a violation of one of the broker's own invariants, described in Point.
	EventAssertion = "assertion"
	// EventRegistration is the registration of the node in Leader, with its host in Point and its
	// broker epoch in Entry. It is reported at each change.
	EventRegistration = "registration"
	// EventTier is a partition's Tier in the metadata with the version Entry, and the cluster's ID
	// in Point. It is reported at each change, at the latest before the broker deletes an object.
	EventTier = "tier"
	// EventServing means that the broker's process has started and accepts connections.
	EventServing = "serving"
	// EventReady means that the broker is registered, has caught up with the metadata, and serves
	// clients.
	EventReady = "ready"
	// EventStopped means that a broker that was ready has shut down cleanly. Its process still verifies
	// the files.
	EventStopped = "stopped"
)

// Line is what a broker reports, one JSON object per line. Clients write events of a history
// instead.
type Line struct {
	Event          string  `json:"event"`
	Point          string  `json:"point,omitempty"`
	Topic          string  `json:"topic,omitempty"`
	TopicID        string  `json:"topic_id,omitempty"`
	Partition      int32   `json:"partition"`
	Leader         int32   `json:"leader"` // the partition's leader, or the controller; -1 for none
	LeaderEpoch    int32   `json:"leader_epoch"`
	PartitionEpoch int32   `json:"partition_epoch"`
	Replicas       []int32 `json:"replicas,omitempty"`
	ISR            []int32 `json:"isr,omitempty"`
	ELR            []int32 `json:"elr,omitempty"`
	// Adding and Removing are the replicas that a reassignment adds and removes.
	Adding   []int32           `json:"adding,omitempty"`
	Removing []int32           `json:"removing,omitempty"`
	Entry    uint64            `json:"entry,omitempty"`
	Tier     *Tier             `json:"tier,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
}

// Tier is the committed state of a partition's records in the object store (metadata.Tier).
type Tier struct {
	Active    bool   `json:"active,omitempty"`
	Deleted   bool   `json:"deleted,omitempty"` // the topic no longer exists
	Version   int64  `json:"version"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	LastEpoch int32  `json:"last_epoch"`
	Bytes     int64  `json:"bytes"`
	Manifest  string `json:"manifest,omitempty"`
}

// Coverage is what a backup reports about a partition. The store has the offsets in [Start, End).
// Unstable is the number of offsets after End that were not uploaded because of an open
// transaction.
type Coverage struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	Unstable  int64  `json:"unstable"`
}

// IsChange reports whether a broker's line is an EventChanged, which is not part of the broker's
// behavior.
func IsChange(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"event":"`+EventChanged+`"`)) }

// IsServing reports whether a broker's line is an EventServing.
func IsServing(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"event":"`+EventServing+`"`)) }
