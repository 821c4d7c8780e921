// Package clients lists the clients of a plan as tasks, and runs a task. A simulation runs each task
// in a guest of its own, and a run on real processes in a goroutine.
package clients

import (
	"encoding/json"
	"log/slog"
	"slices"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
)

// The roles of clients. Package sim/guest has those that exist only in simulations.
const (
	RoleSetup      = "setup"      // creates the topics and exits
	RoleProducer   = "producer"   // produces until its deadline
	RoleConsumer   = "consumer"   // consumes until its deadline
	RoleDeleter    = "deleter"    // deletes records until its deadline
	RoleCopier     = "copier"     // copies records in transactions until its deadline
	RoleMember     = "member"     // joins and leaves a group until its deadline
	RoleSuccession = "succession" // makes each replica lead in turn, and exits
	RoleFinalRead  = "final-read" // reads everything once and exits
	RoleObserver   = "observer"   // looks up the offsets of groups and partitions until its deadline
	RoleElect      = "elect"      // requests unclean elections and exits
	RoleCore       = "core"       // tests that the healed nodes serve, and exits
	RoleSharer     = "sharer"     // a member of a share group
	RoleOperator   = "operator"   // reassigns partitions and exits
	RoleNodes      = "nodes"      // drains, replaces and removes nodes, and exits
	RoleMirror     = "mirror"     // copies a topic to a mirror until its deadline
	RoleElector    = "elector"    // adds and removes voters of the metadata quorum, and exits
	RoleHandOver   = "hand-over"  // moves leaderships away from each node named on its stdin
	RoleActivity   = "activity"   // performs the steps of an activity, and exits
	RoleSide       = "side"       // one of the plan's side clients
)

// A Task describes a client or, in a simulation, any other guest.
type Task struct {
	Role string `json:"role"`
	Name string `json:"name"` // the machine's name
	// Settings are a broker's properties, under Kafka's names.
	Settings map[string]string `json:"settings,omitempty"`
	// Store is the address of the object store (package sim/simstore), or empty.
	Store string `json:"store,omitempty"`
	// Decisions makes a broker report EventDecision.
	Decisions bool `json:"decisions,omitempty"`
	// CheapAssertions turns off a broker's expensive assertions.
	CheapAssertions bool `json:"cheap_assertions,omitempty"`
	// Probes lists the probes for which a broker reports EventProbeAgain.
	Probes []string `json:"probes,omitempty"`
	// LogLevel is the lowest level that a broker logs.
	LogLevel slog.Level `json:"log_level,omitempty"`
	// The following fields are for clients. StartNs is the wall-clock time at the start of the
	// simulation, in nanoseconds since 1970. UntilNs is the client's deadline, relative to it.
	Seeds    []string        `json:"seeds,omitempty"`
	StartNs  int64           `json:"start_ns,omitempty"`
	UntilNs  int64           `json:"until_ns,omitempty"`
	Seed     uint64          `json:"seed,omitempty"`
	Number   int             `json:"number,omitempty"` // number of a group member
	Cluster  chaos.Cluster   `json:"cluster,omitzero"`
	Producer *chaos.Producer `json:"producer,omitempty"`
	Consumer *chaos.Consumer `json:"consumer,omitempty"`
	// GraceNs is how long a client may continue after its deadline to finish its work. Closing its
	// standard input ends that period.
	GraceNs    int64               `json:"grace_ns,omitempty"`
	Leaderless []history.Partition `json:"leaderless,omitempty"` // for RoleElect
	Duties     workload.Duties     `json:"duties,omitzero"`      // for RoleCore
	// Moves and ReplicaMoves are for RoleOperator.
	Moves        []chaos.Reassignment  `json:"moves,omitempty"`
	ReplicaMoves []chaos.ReplicaMove   `json:"replica_moves,omitempty"`
	Operations   []chaos.NodeOperation `json:"operations,omitempty"` // for RoleNodes
	Rights       []chaos.RightsChange  `json:"rights,omitempty"`     // for RoleGuard
	Tenant       *chaos.Tenant         `json:"tenant,omitempty"`     // for RoleTenant
	Voters       []chaos.VoterChange   `json:"voters,omitempty"`     // for RoleElector
	Activity     *chaos.Activity       `json:"activity,omitempty"`
	Mirror       *chaos.Mirror         `json:"mirror,omitempty"`
	Deleter      *chaos.Deleter        `json:"deleter,omitempty"`
	Copier       *chaos.Copier         `json:"copier,omitempty"`
	Side         chaos.SideClients     `json:"side,omitzero"` // contains exactly one client
	// Committed makes the final reader also read with read_committed isolation.
	Committed bool              `json:"committed,omitempty"`
	Group     *chaos.Group      `json:"group,omitempty"`    // for RoleMember
	Groups    []string          `json:"groups,omitempty"`   // groups whose offsets the final reader fetches
	Share     *chaos.ShareGroup `json:"share,omitempty"`    // for RoleSharer
	Shares    []string          `json:"shares,omitempty"`   // share groups whose start offsets it fetches
	Timeless  []string          `json:"timeless,omitempty"` // topics that may have records without a timestamp
	// DeadLetters lists the share groups with a dead-letter topic, for RoleFinalRead and RoleGuard.
	DeadLetters []chaos.ShareGroup `json:"dead_letters,omitempty"`
	// BackupNs is when RoleBackup acts, relative to the start of the simulation.
	BackupNs int64 `json:"backup_ns,omitempty"`
	// RoleRestore first deletes the LostObjects from the store, and then interrupts its restore
	// Interruptions times.
	LostObjects   []string `json:"lost_objects,omitempty"`
	Interruptions int      `json:"interruptions,omitempty"`
	// KeepOffsets makes RoleRestore use the newest group offsets, like `odradek restore --keep-offsets`.
	KeepOffsets bool `json:"keep_offsets,omitempty"`
	// Migration is for RoleMigrator, and PeerSeeds are the brokers of the second cluster.
	Migration *chaos.Migration `json:"migration,omitempty"`
	PeerSeeds []string         `json:"peer_seeds,omitempty"`
	// HealedNs is when the last fault ends, relative to the start of the simulation, for RoleMigrator.
	HealedNs int64 `json:"healed_ns,omitempty"`
	// Inputs and InputTopics are for RoleInput, which reads from its standard input what share of
	// the records it may send.
	Inputs      []chaos.Input    `json:"inputs,omitempty"`
	InputTopics []chaos.AppTopic `json:"input_topics,omitempty"`
}

// Args returns the command line that starts a guest with the task.
func (t Task) Args() []string {
	text, err := json.Marshal(t)
	if err != nil {
		panic("guest: cannot encode a task as JSON: " + err.Error()) // it consists only of strings and numbers
	}
	return []string{"odradek-guest", string(text)}
}

// Reads reports whether a client continues after the heal phase until it has caught up.
func Reads(task Task) bool {
	return len(task.Side.Waiters) > 0 || slices.Contains([]string{RoleConsumer, RoleMember, RoleSharer, RoleMirror}, task.Role)
}

// FinishesWork reports whether a client exits only when the cluster has accepted its requests.
func FinishesWork(task Task) bool {
	return len(task.Side.Renewers) > 0 || slices.Contains([]string{RoleProducer, RoleOperator, RoleNodes, RoleElector, RoleActivity}, task.Role)
}
