// Package simstate describes a simulation at one moment, for `odradek sim --at`.
// Values that are unknown are nil.
package simstate

import (
	"fmt"

	"odradek/chaos"
	"odradek/sim/goroutines"
)

// State is the state of a simulation.
type State struct {
	Seed         uint64         `json:"seed"`
	At           chaos.Duration `json:"at"`
	Hash         string         `json:"hash"`       // of the trace so far
	Controller   *Controller    `json:"controller"` // nil before the first election
	Faults       []Fault        `json:"faults"`
	Machines     []Machine      `json:"machines"`
	Partitions   []Partition    `json:"partitions"`
	Groups       []Group        `json:"groups"`
	Transactions []Transaction  `json:"transactions"` // only the open ones
	// Unknown explains which groups and transactions may be missing or outdated.
	Unknown []string `json:"unknown"`
	// Violations lists the violations found so far. Most checks run only at the end.
	Violations []string `json:"violations"`
}

// Controller is the most recently elected leader of the metadata quorum. It may have failed since.
type Controller struct {
	Machine string `json:"machine"`
	Term    int32  `json:"term"`
}

// Fault is an active fault.
type Fault struct {
	Kind        string         `json:"kind"`
	Since       chaos.Duration `json:"since"`
	Description string         `json:"description"`
	Machines    []string       `json:"machines"`
}

// Machine is a broker, a client or an instance of an app.
type Machine struct {
	Name          string         `json:"name"`
	Address       string         `json:"address"`
	Process       string         `json:"process"` // running, paused, stopped, not started or power off
	Starts        int            `json:"starts"`
	UnsyncedBytes int64          `json:"unsynced_bytes"`
	UnsyncedFiles []UnsyncedFile `json:"unsynced_files"`
	// Goroutines is nil if the machine has no process, if its stacks were not requested, or if they
	// could not be read. In the last case, StacksUnavailable holds the error.
	Goroutines        []goroutines.Stack `json:"goroutines,omitempty"`
	StacksUnavailable string             `json:"stacks_unavailable,omitempty"`
}

// UnsyncedFile is a file with content that a power loss may destroy.
type UnsyncedFile struct {
	Path       string `json:"path"`
	Bytes      int64  `json:"bytes"`
	NameSynced bool   `json:"name_synced"` // if false, the whole file may be lost
}

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic string `json:"topic"`
	Index int32  `json:"partition"`
}

// Name returns the partition's name, which is also that of its directory.
func (p TopicPartition) Name() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Partition is a partition according to the latest metadata that any broker has applied.
type Partition struct {
	TopicPartition
	Leader         int32     `json:"leader"` // -1 for none
	LeaderEpoch    int32     `json:"leader_epoch"`
	PartitionEpoch int32     `json:"partition_epoch"`
	ISR            []int32   `json:"isr"`
	Replicas       []Replica `json:"replicas"`
}

// Replica is a partition's log on one node.
type Replica struct {
	Node     int32  `json:"node"`
	LogStart *int64 `json:"log_start"`
	LogEnd   *int64 `json:"log_end"`
	// HighWatermark is the latest value that was visible outside the broker's process. The value in
	// its memory may be higher.
	HighWatermark       *int64 `json:"high_watermark"`
	HighWatermarkSource string `json:"high_watermark_source,omitempty"`
	Note                string `json:"note,omitempty"`
}

// The sources of a high watermark.
const (
	FromResponse   = "response"
	FromCheckpoint = "checkpoint"
)

// Group is a group as its coordinator has stored it. A classic group is stored when a rebalance
// completes, so it shows the previous generation until then.
type Group struct {
	ID      string   `json:"id"`
	Type    string   `json:"type"`  // classic, consumer, share or streams
	Epoch   int32    `json:"epoch"` // the generation of a classic group
	Members []Member `json:"members"`
	Offsets []Offset `json:"offsets"`
}

// Member is a member of a group.
type Member struct {
	ID       string `json:"id"`
	ClientID string `json:"client_id"`
	Host     string `json:"host"`
	// Assignment names the member's partitions or, in a streams group, its active tasks. Revoking
	// names those that are pending revocation.
	Assignment []string `json:"assignment"`
	Revoking   []string `json:"revoking,omitempty"`
}

// Offset is a committed offset.
type Offset struct {
	TopicPartition
	Offset int64 `json:"offset"`
	// PendingProducer is the producer ID of the open transaction that contains this offset, or nil if
	// the offset is already committed.
	PendingProducer *int64 `json:"pending_producer,omitempty"`
}

// Transaction is a transaction that is open at its coordinator, or in a partition's log.
type Transaction struct {
	ID            *string `json:"transactional_id"`
	ProducerID    int64   `json:"producer_id"`
	ProducerEpoch int16   `json:"producer_epoch"`
	State         string  `json:"state"` // at the coordinator, or "unknown"
	// Age is the time since the transaction started, by the coordinator's clock.
	Age        *chaos.Duration        `json:"age"`
	Partitions []TransactionPartition `json:"partitions"`
}

// TransactionPartition is a partition of a transaction.
type TransactionPartition struct {
	TopicPartition
	// FirstOffset is where the transaction starts in the log. It is nil if the log has none of its
	// records yet, or already has its marker.
	FirstOffset *int64 `json:"first_offset"`
}
