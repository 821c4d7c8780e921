package changes

import (
	"encoding/json"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
)

// The calls to a broker travel like those of backups, with JSON bodies. Each needs permissions on
// the resources concerned, and none on the cluster.
const (
	OpHistory backuprpc.Operation = 16 // Query returns History
	OpKept    backuprpc.Operation = 17 // KeptQuery returns []KeptTopic
	OpRestore backuprpc.Operation = 18 // Target
	OpErase   backuprpc.Operation = 19 // Target
	// OpReplace is like OpRestore under the topic's own name, and displaces a topic that has it.
	OpReplace backuprpc.Operation = 20
	// OpPastOffsets goes to a group's coordinator. A Query with Name and UntilMs returns PastOffsets.
	OpPastOffsets backuprpc.Operation = 21
	// OpAppended records that the records of a displaced topic, the Target, have been appended.
	OpAppended backuprpc.Operation = 22
	// OpDenied takes a list of permission.Need, and returns the indexes of those that are denied.
	OpDenied backuprpc.Operation = 23
	// OpClaim stores Target.Claim for a displaced topic. It fails with PRODUCER_FENCED if that append must stop.
	OpClaim backuprpc.Operation = 24
	// OpHold applies Target.Hold to the producers of Target.Name, and returns this broker's as []Producer.
	// It fails with PRODUCER_FENCED if there is no hold to renew, or no undo to start one for.
	OpHold backuprpc.Operation = 25
	// OpDestination describes the Target, which has the name or would get it back, and returns Destination.
	OpDestination backuprpc.Operation = 26
)

// Query selects changes. A zero field matches all.
type Query struct {
	ID    int64
	Kinds []Kind
	Name  string
	// Principal may lack the prefix "User:".
	Principal        string
	SinceMs, UntilMs int64
	// Limit is the number of changes to return. The latest ones are chosen.
	Limit int
}

// Matches reports whether the query selects a change.
func (q Query) Matches(c Change) bool {
	return (q.ID == 0 || c.ID == q.ID) && (len(q.Kinds) == 0 || slices.Contains(q.Kinds, c.Kind)) && (q.Name == "" || c.Name == q.Name) &&
		(q.Principal == "" || c.Principal == q.Principal || c.Principal == "User:"+q.Principal) &&
		c.TimeMs >= q.SinceMs && (q.UntilMs == 0 || c.TimeMs <= q.UntilMs)
}

// History is the result of a Query.
type History struct {
	Changes []Change `json:"changes"` // a broker returns the latest first
	// More is set if earlier changes match too.
	More bool `json:"more"`
	// DroppedMs is the time of the latest change that was removed to make space.
	DroppedMs int64 `json:"droppedMs,omitempty"`
}

// PastOffsets holds a group's committed offsets at an earlier time, in Item.Old.
type PastOffsets struct {
	Items []Item
	// Omitted counts the offsets that the client may not see.
	Omitted int
	// Compacted is set if an offset may be missing because a later commit has replaced it.
	Compacted bool
}

// KeptQuery extends the list of the deleted topics.
type KeptQuery struct {
	// Live adds the topics that were restored under another name, or were displaced.
	Live bool
	// Sizes sets KeptTopic.Bytes, for which the broker reads directories.
	Sizes bool
}

// KeptTopic is a deleted topic that can be restored.
type KeptTopic struct {
	ID         string          `json:"topicId"`
	Name       string          `json:"name"`
	DeletedMs  int64           `json:"deletedMs"`
	ExpiresMs  int64           `json:"expiresMs"`
	Tiered     bool            `json:"tiered"`
	Mirror     bool            `json:"mirror"`
	Partitions []KeptPartition `json:"partitions"`
	// Bytes is the size of the logs on the responding node.
	Bytes int64 `json:"bytes,omitempty"`
	// LiveAs is the current name of a topic that exists. Partitions is then empty.
	LiveAs string `json:"liveAs,omitempty"`
	// DisplacedFrom is the name that the topic has ceded to a restored one.
	DisplacedFrom string `json:"displacedFrom,omitempty"`
	// DisplacedBase starts the name that a topic with the name Name would get if it were displaced now.
	DisplacedBase string `json:"displacedBase,omitempty"`
	// DisplacedMs is the time at which it ceded DisplacedFrom.
	DisplacedMs int64 `json:"displacedMs,omitempty"`
	// DisplacedBy is the ID of the topic that got that name. Release 0.7.0 did not record it.
	DisplacedBy string `json:"displacedBy,omitempty"`
	// Claim is that of the last append, if one has started.
	Claim *Claim `json:"claim,omitempty"`
	// Appended is set once its records have been appended to that topic.
	Appended bool `json:"appended,omitempty"`
	// HolderDeletedMs is set if a restored topic has taken the name since. It is the time of that topic's
	// deletion or last rename.
	HolderDeletedMs int64 `json:"holderDeletedMs,omitempty"`
}

// AwaitsAppend reports whether the topic is displaced, and may have the only copy of an application's
// records. It may have been deleted since.
func (t KeptTopic) AwaitsAppend() bool {
	internal := metadata.HoldsGroupState(t.DisplacedFrom) || t.DisplacedFrom == metadata.SchemasTopic
	return t.DisplacedFrom != "" && !internal && !t.Mirror && !t.Appended
}

// AwaitsReplace reports whether the topic has recently been restored under another name. One that has
// long been in use under that name is no longer part of an undo.
func (t KeptTopic) AwaitsReplace(now time.Time) bool {
	return t.LiveAs != "" && t.DisplacedFrom == "" && now.UnixMilli() <= t.ExpiresMs
}

// KeptPartition is a partition of a KeptTopic.
type KeptPartition struct {
	// Candidates are the nodes of which one must still have its log, or no leader is elected.
	Candidates []int32 `json:"candidates"`
	// Local is set if the responding node has a log.
	Local bool `json:"local,omitempty"`
}

// Target identifies the deleted topic to restore or erase.
type Target struct {
	TopicID string
	// Name is the name under which the topic is restored.
	Name         string
	ValidateOnly bool
	Claim        *Claim `json:",omitempty"`
	Hold         Hold   `json:",omitempty"`
}

// Hold is a change of the hold on a topic's producers; see package kept.
type Hold string

// The changes of a hold. Only a renewal shows that it has not been interrupted.
const (
	HoldStart   Hold = "start"
	HoldRenew   Hold = "renew"
	HoldRelease Hold = "release"
)

// HoldDuration is how long a hold lasts after its last renewal, unless the topics have been exchanged.
const HoldDuration = 5 * time.Minute

// HoldDelayMax is for how long after its start a hold makes requests wait. Later ones are rejected.
const HoldDelayMax = 20 * time.Second

// Producer is a connection that has written to a topic whose name awaits an undo.
type Producer struct {
	ClientID, Host string
	// Software is the name that the client has reported (KIP-511), or empty.
	Software string
	// Unacknowledged is set if it has used acks=0.
	Unacknowledged bool
}

// AppendClientID is the client ID whose records a held topic accepts. A hold protects only the order
// of records, so this is no permission.
const AppendClientID = "odradek-undo-append"

// Destination is what an append must know of the topic that it writes to. It has only those settings
// that a producer could also infer from errors.
type Destination struct {
	Partitions int
	// LastEpochs holds each partition's leader epoch at the topic's last deletion or rename. Records
	// with a higher one were written after the restore.
	LastEpochs []int32
	// LastLeaders holds each partition's leader at that time, or -1.
	LastLeaders []int32 `json:",omitempty"`
	// FailedWrites holds those that the responding node has stored.
	FailedWrites []FailedWrite `json:",omitempty"`

	Compacted, Mirror, LogAppendTime bool
	// Compresses is set if the leader compresses each batch, which may enlarge it.
	Compresses                 bool
	MessageBytes, SegmentBytes int64
	// BeforeMs and AfterMs limit how far a timestamp may be from the leader's clock.
	BeforeMs, AfterMs int64
	InSyncMin         int
	// Validations lists the settings for schema validation that are on.
	Validations []string
}

// FailedWrite is a producer's write that a leader had appended, and then failed because the topic was
// deleted. The restored topic may have it, although it was never acknowledged.
type FailedWrite struct {
	Partition, LeaderEpoch  int32
	FirstOffset, LastOffset int64
}

// ClaimDuration is how long a claim excludes other appends after its last renewal.
const ClaimDuration = 90 * time.Second

// Claim is the exclusive right of one command to append a displaced topic, and its progress.
type Claim struct {
	Owner    string `json:"owner"`
	TargetID string `json:"targetId"`
	// Offsets holds, for each partition of the source, the offset before which the target has its records.
	Offsets []int64 `json:"offsets,omitempty"`
	// Ends holds the end offsets of the target at that progress. Release 0.8.0 does not record them.
	Ends []int64 `json:"ends,omitempty"`
	// Released is set if the owner has stopped.
	Released bool `json:"released,omitempty"`
	// RenewedMs is set by the controller.
	RenewedMs int64 `json:"renewedMs,omitempty"`
}

// Offset returns the progress in a partition of the source.
func (c *Claim) Offset(partition int) int64 {
	if partition >= len(c.Offsets) {
		return 0
	}
	return c.Offsets[partition]
}

// IsReadOnly reports whether a call is one of this package's and changes nothing.
func IsReadOnly(op backuprpc.Operation, body []byte) bool {
	var target Target
	return op == OpHistory || op == OpKept || op == OpPastOffsets || op == OpDenied || op == OpDestination ||
		(op == OpRestore || op == OpErase || op == OpReplace || op == OpClaim || op == OpHold) && json.Unmarshal(body, &target) == nil && target.ValidateOnly
}
