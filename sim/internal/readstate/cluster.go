// Package readstate reads the state of a simulation, as package simstate describes it.
//
// It sends no requests, so it also works for brokers that are stopped, stuck or cut off. Leaders
// and ISRs come from what the brokers have reported, and offsets, groups and transactions from the
// logs on their disks, including unsynced data. Like the rest of the harness, the package shares no
// code with the broker.
package readstate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"uuid"

	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/simstate"
)

// Cluster holds the sources of a cluster's state.
type Cluster struct {
	Now     clock.Time
	Brokers []*host.Node // Brokers[i] is node i+1
	LogDirs []string
	Reports []guest.Line // the latest report of each partition
	// HighWatermark returns the high watermark that a node's latest process has sent in its responses
	// during a leader epoch. known is false if it has sent none.
	HighWatermark func(node string, topicID [16]byte, index, epoch int32) (offset int64, known bool)
}

const (
	groupsTopic       = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

// Read returns a state with the cluster's partitions, groups and transactions.
func Read(c Cluster) *simstate.State {
	s := &simstate.State{Partitions: []simstate.Partition{}, Groups: []simstate.Group{}, Unknown: []string{}, Violations: []string{}}
	disks := make([]disk, len(c.Brokers))
	for i, n := range c.Brokers {
		disks[i] = indexDisk(n.Disk())
	}
	topics := map[uuid.UUID]string{}
	for _, report := range c.Reports {
		topics[topicID(report)] = report.Topic
	}
	var open transactions
	for _, report := range c.Reports {
		partition, log, node := c.readPartition(report, disks)
		s.Partitions = append(s.Partitions, partition)
		var err error
		if log != nil {
			open.addLog(partition.TopicPartition, log)
			switch report.Topic {
			case groupsTopic:
				var groups []simstate.Group
				groups, err = readGroups(log, topics)
				s.Groups = append(s.Groups, groups...)
			case transactionsTopic:
				err = open.addCoordinator(log, time.Unix(0, c.Brokers[node-1].Clock().Wall(c.Now)))
			}
		}
		subject, internal := map[string]string{groupsTopic: "groups", transactionsTopic: "transactions"}[report.Topic]
		switch prefix := fmt.Sprintf("the %s in %s", subject, partition.Name()); {
		case !internal:
		case log == nil:
			s.Unknown = append(s.Unknown, prefix+" are missing: no replica has a log")
		case err != nil || log.damage != "":
			s.Unknown = append(s.Unknown, fmt.Sprintf("%s may be incomplete: node %d: %v", prefix, node, cmp.Or[any](err, log.damage)))
		case node != report.Leader:
			s.Unknown = append(s.Unknown, fmt.Sprintf("%s may be outdated: they are from node %d, which is not the leader", prefix, node))
		}
	}
	slices.SortFunc(s.Groups, func(a, b simstate.Group) int { return strings.Compare(a.ID, b.ID) })
	s.Transactions = open.list()
	return s
}

// topicID returns the topic ID in a report, or uuid.Nil if the broker's build does not report IDs.
func topicID(report guest.Line) uuid.UUID {
	id, _ := uuid.Parse(report.TopicID)
	return id
}

// readPartition reads a partition's replicas. best is the leader's log or, if the leader has none,
// the log with the highest end offset. It is on node bestNode, and is nil if no replica has a log.
func (c Cluster) readPartition(report guest.Line, disks []disk) (p simstate.Partition, best *partitionLog, bestNode int32) {
	p = simstate.Partition{
		TopicPartition: simstate.TopicPartition{Topic: report.Topic, Index: report.Partition}, Leader: report.Leader,
		LeaderEpoch: report.LeaderEpoch, PartitionEpoch: report.PartitionEpoch, ISR: append([]int32{}, report.ISR...),
	}
	for _, node := range report.Replicas {
		log := disks[node-1].readLog(c.LogDirs, p.TopicPartition, topicID(report))
		if log == nil {
			p.Replicas = append(p.Replicas, simstate.Replica{Node: node, Note: "no log on disk"})
			continue
		}
		r := simstate.Replica{Node: node, LogStart: &log.start, LogEnd: &log.end, Note: log.damage}
		broker := c.Brokers[node-1]
		offset, known := c.HighWatermark(broker.Name(), topicID(report), p.Index, p.LeaderEpoch)
		if known && broker.Running() && (log.checkpoint == nil || offset >= *log.checkpoint) {
			r.HighWatermark, r.HighWatermarkSource = &offset, simstate.FromResponse
		} else if log.checkpoint != nil {
			r.HighWatermark, r.HighWatermarkSource = log.checkpoint, simstate.FromCheckpoint
		}
		p.Replicas = append(p.Replicas, r)
		if best == nil || node == p.Leader || bestNode != p.Leader && log.end > best.end {
			best, bestNode = log, node
		}
	}
	return p, best, bestNode
}
