// Package health defines what nodes report about their progress, and what the active controller
// concludes from that. Both travel in a tagged field, which earlier releases ignore: reports in
// BrokerHeartbeat requests, and verdicts in its responses and in the partition of DescribeQuorum.
package health

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Patience returns how long a disk or a peer may go without progress, given
// broker.session.timeout.ms. Shorter pauses are common on healthy machines.
func Patience(session time.Duration) time.Duration { return max(session/2, 3*time.Second) }

// ReviewInterval is the time between two of the controller's reviews while any node reports a problem or
// is demoted.
const ReviewInterval = 500 * time.Millisecond

// Most reports whether a part is more than half of all nodes that count.
func Most(part, all int) bool { return 2*part > all }

// Report is one node's observations. The zero value reports no problem.
type Report struct {
	// StalledDir is a directory whose disk does not respond, if any.
	StalledDir string `json:"stalled_dir,omitempty"`
	// SyncOnly means that this disk still accepts writes, so only the work that needs an fsync is stuck.
	SyncOnly bool `json:"sync_only,omitempty"`
	// SlowSync means that an fsync has recently been slow. That is no reason for a demotion, but the node
	// would be late in following a new leader.
	SlowSync bool `json:"slow_sync,omitempty"`
	// StaleMetadata means that the node has stopped receiving metadata changes.
	StaleMetadata bool `json:"stale_metadata,omitempty"`
	// Unreachable and Slow list other brokers, in ascending order.
	Unreachable []int32 `json:"unreachable,omitempty"`
	Slow        []int32 `json:"slow,omitempty"`
	// Undialable lists the brokers that respond, but not on new connections, and the node itself if its
	// clients can't connect. That is no reason for a demotion, but they would be of no use as new leaders.
	Undialable []int32 `json:"undialable,omitempty"`
	// Handover is set once the node's lease is Ending.
	Handover *Handover `json:"handover,omitempty"`
	// Stopping means that the node hands over because it is about to stop.
	Stopping bool `json:"stopping,omitempty"`
}

// Lease is a broker's right to acknowledge records with acks=1 that no other replica has.
type Lease int32

// The states of a lease.
const (
	NoLease Lease = iota
	Held
	// Ending means that the broker is demoted, or that a planned change of leader waits for it. It uses the
	// lease only in partitions that it can't hand over.
	Ending
)

// Handover lists a broker's tails. Every in-sync replica of its other partitions has all records
// that the broker has acknowledged, or will acknowledge.
type Handover struct {
	Tails []Tail `json:"tails,omitempty"`
}

// Tail describes the records that a leader has acknowledged above the high watermark.
type Tail struct {
	Topic string `json:"topic"`
	Index int32  `json:"index"`
	// CopiedBy lists the followers that have them all.
	CopiedBy []int32 `json:"copied_by,omitempty"`
}

// Equal reports whether two reports are the same.
func (r Report) Equal(o Report) bool {
	return r.Handover == o.Handover && r.Stopping == o.Stopping && r.StalledDir == o.StalledDir && r.SyncOnly == o.SyncOnly && r.SlowSync == o.SlowSync && r.StaleMetadata == o.StaleMetadata &&
		slices.Equal(r.Unreachable, o.Unreachable) && slices.Equal(r.Slow, o.Slow) && slices.Equal(r.Undialable, o.Undialable)
}

// DiskHangs reports whether a disk holds up even the work that needs no fsync.
func (r Report) DiskHangs() bool { return r.StalledDir != "" && !r.SyncOnly }

// Reason is why a node is unhealthy. Its value is a metric label, so it must not change.
type Reason string

// The reasons.
const (
	DiskStalled   Reason = "disk_stalled"
	Unreachable   Reason = "unreachable"
	Slow          Reason = "slow"
	StaleMetadata Reason = "stale_metadata"
)

// Verdict describes a process that is unhealthy, or recently was.
type Verdict struct {
	Node  int32 `json:"node"`
	Epoch int64 `json:"epoch"`
	// Reason is empty if the node is healthy and not demoted. Detail explains it to an operator.
	Reason Reason `json:"reason,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Demoted means that the node leads and is in sync only where a partition needs it. Leads is set
	// if it still leads any.
	Demoted bool `json:"demoted,omitempty"`
	Leads   bool `json:"leads,omitempty"`
	// Uncopied counts the partitions that it leads in which no healthy follower has its Tail.
	Uncopied int `json:"uncopied,omitempty"`
	// Demotions counts its recent demotions.
	Demotions uint8 `json:"demotions,omitempty"`
}

// Verdicts has at most one verdict per node, in ascending order.
type Verdicts []Verdict

// Of returns a node's verdict, or the zero value.
func (all Verdicts) Of(node int32) Verdict {
	if i := slices.IndexFunc(all, func(v Verdict) bool { return v.Node == node }); i >= 0 {
		return all[i]
	}
	return Verdict{}
}

// Demoted returns the demoted nodes.
func (all Verdicts) Demoted() (nodes []int32) {
	for _, v := range all {
		if v.Demoted {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// tag identifies the field, which holds JSON. A healthy cluster does not send it.
const tag = 0x686c74

// Attach adds the report to a message.
func (r Report) Attach(tags *kmsg.Tags) {
	if !r.Equal(Report{}) {
		attach(tags, r)
	}
}

// Attach adds the verdicts to a message.
func (all Verdicts) Attach(tags *kmsg.Tags) {
	if len(all) > 0 {
		attach(tags, all)
	}
}

func attach(tags *kmsg.Tags, value any) {
	content, _ := json.Marshal(value) // strings and numbers cannot fail
	tags.Set(tag, content)
}

// Attached returns what Attach has added, or the zero value if the field is absent or malformed.
func Attached[T Report | Verdicts](tags *kmsg.Tags) (value T) {
	tags.Each(func(key uint32, content []byte) {
		var decoded T
		if key == tag && json.Unmarshal(content, &decoded) == nil {
			value = decoded
		}
	})
	return value
}
