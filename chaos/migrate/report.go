// Package migrate plays the human operator in a simulated migration (chaos.Migration). It runs the
// code of `odradek mirror` between two clusters. Meanwhile it writes to the source, changes the
// source's topics, kills the commands, and reacts to their errors as a user would.
//
// It checks nothing itself. After each switch it reads both clusters with an ordinary client and
// writes a [Report]. Package sim/check compares these reports with the guarantees of the switch.
package migrate

import (
	"odradek/broker/protocol/finished"
)

// Outcome is the result of a command.
type Outcome string

// The outcomes that are reported.
const (
	// Switched means that the switch succeeded.
	Switched Outcome = "switched"
	// Reverted means that the switch failed before its commit, or was undone.
	Reverted Outcome = "reverted"
	// Finished is the last report: the operator has completed every move that it started.
	Finished Outcome = "finished"
)

// Report describes both clusters after a command.
type Report struct {
	Move    int     `json:"move"` // counted from 1
	Outcome Outcome `json:"outcome"`
	Error   string  `json:"error,omitempty"`
	// Different is set if the command claimed that the records of the two clusters differ. That is
	// always a bug, because nothing in a run makes them differ.
	Different bool `json:"different,omitempty"`
	// SameOffsets is set if the target keeps the source's offsets.
	SameOffsets bool `json:"same_offsets,omitempty"`
	// Lost lists the partitions in which the source deleted records that were certainly not copied.
	// It is empty if the operator accepted gaps.
	Lost []string `json:"lost,omitempty"`
	// GroupSettings are those of the share group at the target, after a successful switch.
	GroupSettings map[string]string `json:"group_settings,omitempty"`
	// Source and Target hold the topics by name. They have records only after a successful switch.
	Source map[string]*Topic `json:"source,omitempty"`
	Target map[string]*Topic `json:"target,omitempty"`
}

// Topic is a topic as a client sees it.
type Topic struct {
	Settings   map[string]string `json:"settings"`
	Partitions []Partition       `json:"partitions"`
}

// Partition is a partition as a client sees it.
type Partition struct {
	Records []Record `json:"records,omitempty"` // committed records only
	// Positions are the committed offsets by group.
	Positions map[string]int64 `json:"positions,omitempty"`
	// Earlier holds the lowest offset that a group had since the move's first switch, for the groups
	// whose position was changed in that time. A switch does not copy commits that follow its fence.
	Earlier map[string]int64 `json:"earlier,omitempty"`
	// Finished are the records after the share group's position that it has finished.
	Finished finished.Ranges `json:"finished,omitempty"`
	// ReadError and WriteError are set if the client was rejected.
	ReadError  string `json:"read_error,omitempty"`
	WriteError string `json:"write_error,omitempty"`
}

// Record is a record. Its ID is unique in the run, and is sent as a header so that tombstones have
// one.
type Record struct {
	Offset int64  `json:"o"`
	Key    string `json:"k"`
	ID     string `json:"id"`
}
