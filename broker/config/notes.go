package config

import (
	"slices"
	"strconv"
)

// Notes are internal keys in which the controller and odradek's commands keep state about a topic
// or about nodes. They are stored as configuration because every release replicates keys that it
// does not know. DescribeConfigs returns a note only if the request names it, so tools that copy
// or reconcile configurations never see one.
const (
	// PinnedTopic is true for a topic whose replicas the balancer must not move.
	PinnedTopic = "internal.placement.pinned"
	// LoweredMinISR is true for a topic whose min.insync.replicas the controller has set, because the topic
	// has two replicas.
	LoweredMinISR = "internal.min.insync.lowered"
	// PinnedNodes, set for all brokers, lists the nodes that the balancer must leave as they are.
	PinnedNodes = "internal.placement.pinned.nodes"
	// MaintenanceNodes, set for all brokers, lists the nodes that lead only if no other node can.
	MaintenanceNodes = "internal.maintenance.nodes"
	// ThrottleUndo records the throttles that a command has set, and the values that they replaced.
	ThrottleUndo = "internal.throttle.undo"
	// BackupSeries, set for all brokers, distinguishes this cluster's backups from those of other
	// clusters with the same ID. Brokers append a random ID if it is empty, and use the first one.
	BackupSeries = "internal.backup.series"
	// RestoreSource, set for all brokers, names the cluster from which a restore is incomplete.
	RestoreSource = "internal.restore.source"
	// RestoreRunning, set for all brokers, is true until that restore has created its topics.
	RestoreRunning = "internal.restore.running"
)

const throttleUndoDoc = "Replication throttles that a command has set here, and the values to restore when its reassignments are complete."

var topicNoteKeys = []Key{
	{Name: PinnedTopic, Type: Boolean, Default: "false", Importance: Low, Dynamic: true, Internal: true,
		Doc: "Keeps the balancer from moving the topic's replicas. A manual assignment or reassignment sets it."},
	{Name: LoweredMinISR, Type: Boolean, Default: "false", Importance: Low, Dynamic: true, Internal: true,
		Doc: "Marks a min.insync.replicas of 1 that the controller has set for a topic of two replicas, and removes if it gets more."},
	{Name: ThrottleUndo, Type: String, Null: true, Importance: Low, Dynamic: true, Internal: true, Doc: throttleUndoDoc},
}

var brokerNoteKeys = []Key{
	{Name: PinnedNodes, Type: List, Importance: Low, Agreement: OfLeader, Dynamic: true, Internal: true,
		Doc: "Nodes to and from which the balancer moves no replicas. A manual reassignment that empties a node adds it."},
	{Name: MaintenanceNodes, Type: List, Importance: Low, Agreement: OfLeader, Dynamic: true, Internal: true,
		Doc: "Nodes that lead a partition only if no other replica can. odradek cluster maintenance sets it."},
	{Name: ThrottleUndo, Type: String, Null: true, Importance: Low, Agreement: Own, Dynamic: true, Internal: true, Doc: throttleUndoDoc},
	{Name: BackupSeries, Type: List, Importance: Low, Agreement: OfLeader, Dynamic: true, Internal: true,
		Doc: "Random ID under which the cluster stores its backups. The first backup sets it."},
	{Name: RestoreSource, Type: String, Null: true, Importance: Low, Agreement: OfLeader, Dynamic: true, Internal: true,
		Doc: "Cluster from which a restore has started and has not completed."},
	{Name: RestoreRunning, Type: Boolean, Default: "false", Importance: Low, Agreement: OfLeader, Dynamic: true, Internal: true,
		Doc: "Keeps clients from creating topics automatically. A restore sets it until it has created its topics."},
}

// Notes lists the names of all notes.
var Notes = []string{PinnedTopic, LoweredMinISR, PinnedNodes, MaintenanceNodes, ThrottleUndo, BackupSeries, RestoreSource, RestoreRunning}

// DescribeNotes describes the notes that are requested in names. set holds the resource's settings.
// A note that is not set is described with a null value, so that the client can tell that this node
// supports it. The owner of a dead-letter queue is described in the same way.
func DescribeNotes(scope Scope, source Source, set map[string]string, names []string) (entries []Entry) {
	for _, name := range append(slices.Clip(Notes), DeadLetterOwner) {
		key := Lookup(scope, name)
		if key == nil || !slices.Contains(names, name) {
			continue
		}
		entry := Entry{Key: key, Null: true, Source: SourceDefault}
		if value, isSet := set[name]; isSet {
			entry.Value, entry.Null, entry.Source = value, false, source
		}
		entries = append(entries, entry)
	}
	return entries
}

// ParseNodes returns the node IDs in a value of PinnedNodes or MaintenanceNodes. It ignores other items.
func ParseNodes(value string) (ids []int32) {
	parsed, _ := parseAs(List, value)
	items, _ := parsed.([]string)
	for _, item := range items {
		if id, err := strconv.ParseInt(item, 10, 32); err == nil {
			ids = append(ids, int32(id))
		}
	}
	return ids
}
