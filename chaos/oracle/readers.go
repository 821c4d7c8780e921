package oracle

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// Reading is the observed state of a plan's consumers and groups.
type Reading struct {
	Plan    *chaos.Plan
	History *history.Table
	// Offsets has the latest lookups of committed offsets and log start offsets. It may be History.
	Offsets *history.Table
	// Before limits the work to the records that were acknowledged before this time.
	Before time.Duration
	// TransactionMax is how long an open transaction may block a read_committed consumer.
	TransactionMax time.Duration
	// Outages lists the partitions that needed an unclean election.
	Outages []history.Partition
	Ledger  *Ledger // may be nil
}

// readLag exempts the records that were acknowledged shortly before the producers stopped.
const readLag = 2 * time.Second

// FinalReading returns the Reading of a complete history whose clients stopped at the planned times.
func FinalReading(plan *chaos.Plan, table *history.Table) Reading {
	return Reading{Plan: plan, History: table, Offsets: table, Before: plan.Phases.HealEnd().D() - readLag}
}

const offsetsTopic = "__consumer_offsets"

// waiterPrefix starts the name of every process of a [chaos.Waiter].
const waiterPrefix = "waiter-"

// PendingConsumers lists each partition that a consumer has not read to its last record.
func (r Reading) PendingConsumers() (items []Item) {
	type reader struct {
		process   string
		partition history.Partition
	}
	reached, position := map[reader]int64{}, map[reader]int64{} // they differ after a rewind
	for i := range r.History.Reads {
		if step := &r.History.Reads[i]; !step.Assign && step.After > step.Offset {
			key := reader{step.Process, step.Partition}
			reached[key], position[key] = max(reached[key], step.After), step.After
		}
	}
	last := r.lastRecords()
	for _, p := range sortedPartitions(last) {
		require := func(process string, wait time.Duration) {
			r.Ledger.Examined("reader-stuck")
			if key := (reader{process, p}); reached[key] <= last[p] {
				items = append(items, Item{
					Check: "reader-stuck", Partition: p, Subject: process, Progress: position[key], Wait: wait, Backlog: true,
					Detail: fmt.Sprintf("%s read %s up to offset %d; offset %d was acknowledged", process, p, reached[key], last[p]),
				})
			}
		}
		if r.Plan.Added(p) {
			continue // A consumer is assigned the initial partitions.
		}
		for i, c := range r.Plan.Consumers {
			if slices.Contains(c.Topics, p.Topic) {
				require(fmt.Sprintf("consumer-%d", i+1), c.Pause.D()+r.transactionWait(c.Committed))
			}
		}
		for i, w := range r.Plan.Side.Waiters {
			if w.Topic == p.Topic {
				require(fmt.Sprintf("%s%d.%d", waiterPrefix, i+1, p.Index+1), 0)
			}
		}
	}
	return items
}

// PendingGroups lists each partition that a group has not processed to its last record. A consumer
// group's position is its committed offset, and a share group's its start offset.
func (r Reading) PendingGroups() (items []Item) {
	last := r.lastRecords()
	// The heal phase did not cover the sessions of a coordinator that returned only after an unclean election.
	reloaded := slices.ContainsFunc(r.Outages, func(p history.Partition) bool { return p.Topic == offsetsTopic })
	require := func(g chaos.Group, wait time.Duration) {
		group := g.Name
		if reloaded {
			wait += g.Session.D()
		}
		var latest history.CommitOp
		for _, lookup := range r.Offsets.Committed {
			if lookup.Group == group {
				latest = lookup
			}
		}
		for _, p := range sortedPartitions(last) {
			if !slices.Contains(g.Topics, p.Topic) {
				continue
			}
			r.Ledger.Examined("group-stuck")
			switch done := latest.Offset(p); {
			case done < 0 && g.Static && g.Stay > 0 && g.Protocol == "" && r.Plan.Added(p):
				r.Ledger.Excuse("group-stuck", StaticRejoin, group)
			case done <= last[p]:
				items = append(items, Item{
					Check: "group-stuck", Partition: p, Subject: group, Progress: done, Wait: wait,
					Detail: fmt.Sprintf("group %s has processed up to offset %d of %s; offset %d was acknowledged", group, done, p, last[p]),
				})
			}
		}
	}
	for _, g := range r.Plan.Groups {
		require(g, 0)
	}
	for _, g := range r.Plan.Shares {
		require(chaos.Group{Name: g.Name, Topics: g.Topics, Session: r.shareSession()}, r.transactionWait(g.Committed))
	}
	return items
}

// UnfinishedGroups is like PendingGroups, but omits the groups whose offsets were never looked up.
func (r Reading) UnfinishedGroups() []Item {
	return slices.DeleteFunc(r.PendingGroups(), func(item Item) bool {
		return !slices.ContainsFunc(r.Offsets.Committed, func(lookup history.CommitOp) bool { return lookup.Group == item.Subject })
	})
}

func (r Reading) shareSession() chaos.Duration {
	ms, _ := strconv.Atoi(cmp.Or(r.Plan.Cluster.Config["group.share.session.timeout.ms"], "45000")) // the brokers have accepted it
	return chaos.Duration(time.Duration(ms) * time.Millisecond)
}

func (r Reading) transactionWait(readCommitted bool) time.Duration {
	if !readCommitted {
		return 0
	}
	return r.TransactionMax
}

// lastRecords returns, for each partition, the offset of the last record that every reader must be
// able to pass. Such a record is durable and committed, and neither retention nor a tombstone has
// removed it. If compaction has replaced it, its successor lets the reader pass.
func (r Reading) lastRecords() map[history.Partition]int64 {
	type topicKey struct{ topic, key string }
	deletedBefore := map[topicKey]int64{}
	for i := range r.History.Sends {
		if s := &r.History.Sends[i]; s.Tombstone {
			key, end := topicKey{s.Asked.Topic, s.Key}, s.Offset+1
			if !s.Acknowledged() || s.Offset < 0 {
				end = math.MaxInt64
			}
			deletedBefore[key] = max(deletedBefore[key], end)
		}
	}
	promises, starts, last := r.Plan.Promises(), r.Offsets.Starts(), map[history.Partition]int64{}
	for i := range r.History.Sends {
		s := &r.History.Sends[i]
		p, _ := s.Place()
		durable := s.Acknowledged() && !promises.MayLose(p.Topic, s.Acks) && (s.Txn < 0 || r.History.Txns[s.Txn].Committed())
		if durable && s.Done < int64(r.Before) && s.Offset >= max(starts[p], deletedBefore[topicKey{p.Topic, s.Key}]) {
			last[p] = max(last[p], s.Offset)
		}
	}
	return last
}

func sortedPartitions[V any](m map[history.Partition]V) []history.Partition {
	return slices.SortedFunc(maps.Keys(m), func(a, b history.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
}

// Collect parses history lines that have no header.
func Collect(plan *chaos.Plan, lines []byte) (*history.Table, error) {
	header, err := history.AppendHeader(nil, history.Header{Promises: plan.Promises()})
	if err != nil {
		return nil, err
	}
	return history.Collect(io.MultiReader(bytes.NewReader(header), bytes.NewReader(lines)))
}
