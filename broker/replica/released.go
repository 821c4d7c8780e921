package replica

import (
	"cmp"
	"time"

	"odradek/broker/config"
)

// Windows is the number and the length of the samples over which a rate is measured.
type Windows = config.Windows

// CleanerConfig is the form of config.Cleaner in release 0.1.0. Zero values select the defaults.
type CleanerConfig struct {
	Disabled       bool
	Threads        int
	DedupeBytes    int64
	LoadFactor     float64
	BufferBytes    int
	BytesPerSecond float64
	Backoff        time.Duration
}

func (c CleanerConfig) settings() config.Cleaner {
	initial := config.Defaults().Cleaner
	return config.Cleaner{
		Enabled: !c.Disabled, Threads: cmp.Or(int32(c.Threads), initial.Threads),
		DedupeBytes: cmp.Or(c.DedupeBytes, initial.DedupeBytes), LoadFactor: cmp.Or(c.LoadFactor, initial.LoadFactor),
		BufferBytes: cmp.Or(int32(c.BufferBytes), initial.BufferBytes), BytesPerSecondMax: cmp.Or(c.BytesPerSecond, initial.BytesPerSecondMax),
		Backoff: cmp.Or(c.Backoff, initial.Backoff),
	}
}

// SetCleaner is like SetCompaction, for a CleanerConfig.
func (m *Manager) SetCleaner(c CleanerConfig) { m.SetCompaction(c.settings()) }

// applyLegacyFields applies the fields that release 0.1.0 had instead of Replicas.
func (c *ManagerConfig) applyLegacyFields() {
	// Both structs have these fields. The unqualified name refers to the one in ManagerConfig.
	c.RackAwareReads = c.RackAwareReads || c.Replicas.RackAwareReads
	c.ReplicaLagTimeMax = cmp.Or(c.ReplicaLagTimeMax, c.Replicas.ReplicaLagTimeMax)
	c.InitialTaskDelay = cmp.Or(c.InitialTaskDelay, c.Replicas.InitialTaskDelay)
	c.DirFailureTimeout = cmp.Or(c.DirFailureTimeout, c.Replicas.DirFailureTimeout)

	c.ReplicaFetchWaitMax = cmp.Or(c.FetchWaitMax, c.ReplicaFetchWaitMax)
	c.ReplicaFetchBackoff = cmp.Or(c.FetchBackoff, c.ReplicaFetchBackoff)
	c.ReplicaSocketTimeout = cmp.Or(c.SocketTimeout, c.ReplicaSocketTimeout)
	c.ReplicaFetchBytesMin = cmp.Or(c.FetchMinBytes, c.ReplicaFetchBytesMin)
	c.ReplicaFetchBytesMax = cmp.Or(c.FetchMaxBytes, c.ReplicaFetchBytesMax)
	c.ReplicaFetchResponseMax = cmp.Or(c.FetchResponseMaxBytes, c.ReplicaFetchResponseMax)
	c.HighWatermarkCheckpoint = cmp.Or(c.CheckpointInterval, c.HighWatermarkCheckpoint)
	c.RetentionCheck = cmp.Or(c.RetentionCheckInterval, c.RetentionCheck)
	c.RecoveryThreads = cmp.Or(int32(c.OpenParallelism), c.RecoveryThreads)
	c.MoveThreads = cmp.Or(int32(c.MoveParallelism), c.MoveThreads)
	c.ReplicationQuota = cmp.Or(c.Replication, c.ReplicationQuota)
	c.MovesQuota = cmp.Or(c.Moves, c.MovesQuota)
}
