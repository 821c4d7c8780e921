package config

import "time"

// This file keeps source compatibility with two releases. Release 0.1.0 declared the fields of
// Node, ShareGroup and StreamsGroup directly. Release 0.2.0 moved 33 of them into embedded
// structs. A composite literal cannot name a promoted field, so these fields exist in both places,
// and literals written against either release compile.
//
// In every struct that this package returns, both copies of a field have the same value. A program
// could make them differ, but the only such struct that it can pass to the module is StreamsGroup
// (as group.StreamsTimes). The coordinator calls Reconciled on it. New fields belong in the
// embedded structs only.

func (n *Node) copyEmbedded() {
	n.SessionTimeout = n.Control.SessionTimeout
	n.HeartbeatInterval = n.Control.HeartbeatInterval
	n.QuorumFetchTimeout = n.Control.QuorumFetchTimeout
	n.QuorumElectionTimeout = n.Control.QuorumElectionTimeout
	n.LeaderRebalance = n.Control.LeaderRebalance
	n.LeaderImbalanceCheck = n.Control.LeaderImbalanceCheck
	n.MetadataSnapshotEntries = n.Control.MetadataSnapshotEntries
	n.NumPartitions = n.Control.NumPartitions
	n.ReplicationFactor = n.Control.ReplicationFactor

	n.ReplicaLagTimeMax = n.Replicas.ReplicaLagTimeMax
	n.ReplicaFetchBytesMax = n.Replicas.ReplicaFetchBytesMax
	n.ReplicaFetchResponseMax = n.Replicas.ReplicaFetchResponseMax
	n.ReplicaFetchBytesMin = n.Replicas.ReplicaFetchBytesMin
	n.ReplicaFetchWaitMax = n.Replicas.ReplicaFetchWaitMax
	n.ReplicaFetchBackoff = n.Replicas.ReplicaFetchBackoff
	n.ReplicationQuota = n.Replicas.ReplicationQuota
	n.MovesQuota = n.Replicas.MovesQuota
	n.RackAwareReads = n.Replicas.RackAwareReads
	n.HighWatermarkCheckpoint = n.Replicas.HighWatermarkCheckpoint
	n.RetentionCheck = n.Replicas.RetentionCheck
	n.InitialTaskDelay = n.Replicas.InitialTaskDelay
	n.RecoveryThreads = n.Replicas.RecoveryThreads
	n.MoveThreads = n.Replicas.MoveThreads
	n.DirFailureTimeout = n.Replicas.DirFailureTimeout
}

func (s *ShareGroup) copyEmbedded() {
	s.SessionTimeout = s.ConsumerTimes.SessionTimeout
	s.HeartbeatInterval = s.ConsumerTimes.HeartbeatInterval
	s.AssignmentInterval = s.ConsumerTimes.AssignmentInterval
	s.LockDuration = s.ShareLimits.LockDuration
	s.DeliveriesMax = s.ShareLimits.DeliveriesMax
	s.InFlightMax = s.ShareLimits.InFlightMax
}

func (s *StreamsGroup) copyEmbedded() {
	s.SessionTimeout = s.ConsumerTimes.SessionTimeout
	s.HeartbeatInterval = s.ConsumerTimes.HeartbeatInterval
	s.AssignmentInterval = s.ConsumerTimes.AssignmentInterval
	s.copied = s.ConsumerTimes
}

// Reconciled returns a copy of s in which the fields of the embedded ConsumerTimes equal the direct
// fields of the same names. A direct field takes precedence if the program has set it. It counts as
// set if it differs from the value that Layers.StreamsGroup returned or, in a composite literal,
// from zero.
func (s StreamsGroup) Reconciled() StreamsGroup {
	override := func(embedded *time.Duration, direct, copied time.Duration) {
		if direct != copied {
			*embedded = direct
		}
	}
	override(&s.ConsumerTimes.SessionTimeout, s.SessionTimeout, s.copied.SessionTimeout)
	override(&s.ConsumerTimes.HeartbeatInterval, s.HeartbeatInterval, s.copied.HeartbeatInterval)
	override(&s.ConsumerTimes.AssignmentInterval, s.AssignmentInterval, s.copied.AssignmentInterval)
	s.copyEmbedded()
	return s
}
