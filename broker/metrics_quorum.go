package broker

import (
	"slices"
	"strconv"
	"time"

	"odradek/broker/controller"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
)

// quorumStateTimeout limits how long collecting metrics waits for the quorum's state. The active
// controller can't report that state while it is committing a metadata change.
const quorumStateTimeout = time.Second

func (b *Broker) measureQuorum(m *metrics.Measures) {
	image := b.controller.Image()
	_, active := b.controller.Reign()
	m.Add(metrics.ControllerActive, boolValue(active))
	m.Add(metrics.UncleanElections, float64(b.controller.UncleanElections()))
	m.AddDurations(metrics.QuorumCommitDuration, b.controller.CommitDurations())
	measureCluster(m, image, active)
	quorum, ok := b.metrics.quorum.get(quorumStateTimeout, b.controller.Quorum)
	if !ok {
		return
	}
	m.Add(metrics.QuorumLeader, float64(quorum.LeaderID))
	m.Add(metrics.QuorumTerm, float64(quorum.Term))
	m.Add(metrics.QuorumRole, 1, quorumRole(quorum, b.node.ID))
	m.Add(metrics.QuorumLast, float64(quorum.LastIndex))
	m.Add(metrics.QuorumCommitted, float64(quorum.CommitIndex))
	m.Add(metrics.QuorumApplied, float64(quorum.AppliedIndex))
	now := time.Now()
	for _, member := range quorum.Members {
		if node := strconv.Itoa(int(member.NodeID)); active && member.NodeID >= 0 && !member.CaughtUpAt.IsZero() {
			m.Add(metrics.QuorumBehind, max(float64(quorum.MetadataVersion-member.MetadataVersion), 0), node)
			m.Add(metrics.QuorumLag, max(now.Sub(member.CaughtUpAt).Seconds(), 0), node)
		}
	}
}

// measureCluster adds the metrics of the whole cluster. Only the active controller counts, so that
// their sum over all nodes is correct.
func measureCluster(m *metrics.Measures, image *metadata.Image, active bool) {
	var partitions, leaderless, notPreferred, alive, fenced float64
	if active {
		for topic := range image.AllTopics() {
			for _, partition := range topic.Partitions {
				partitions++
				leaderless += boolValue(partition.Leader == metadata.NoLeader)
				notPreferred += boolValue(slices.Index(partition.Replicas, partition.Leader) != 0)
			}
		}
		for _, node := range image.Brokers {
			fenced += boolValue(node.Serves() && node.Fenced)
			alive += boolValue(node.Serves() && !node.Fenced)
		}
		m.Add(metrics.Nodes, alive, "alive")
		m.Add(metrics.Nodes, fenced, "fenced")
		m.Add(metrics.ClusterTopics, float64(image.TopicCount()))
		m.Add(metrics.ClusterPartitions, partitions)
	}
	m.Add(metrics.PartitionsOffline, leaderless)
	m.Add(metrics.PartitionsNotPreferred, notPreferred)
}

// quorumRole returns a node's role in the quorum, by Kafka's name.
func quorumRole(quorum controller.Quorum, node int32) string {
	isVoter := slices.ContainsFunc(quorum.Members, func(m controller.QuorumMember) bool { return m.NodeID == node && m.Voter })
	switch {
	case quorum.LeaderID == node:
		return "leader"
	case !isVoter:
		return "observer"
	case quorum.LeaderID >= 0:
		return "follower"
	}
	return "unattached"
}
