package replica

import (
	"testing"
	"time"

	"odradek/broker/config"
)

// A ManagerConfig that was written for release 0.1.0 has the same effect as one with Replicas and
// Compaction.
func TestLegacyConfigFieldsStillApply(t *testing.T) {
	got := ManagerConfig{
		RackAwareReads: true, ReplicaLagTimeMax: 1, FetchWaitMax: 2, FetchBackoff: 3, SocketTimeout: 4, FetchMinBytes: 5, FetchMaxBytes: 6, FetchResponseMaxBytes: 7,
		CheckpointInterval: 8, RetentionCheckInterval: 9, InitialTaskDelay: 10, DirFailureTimeout: 11, OpenParallelism: 12, MoveParallelism: 13,
		Replication: Windows{Samples: 14, Length: 15}, Moves: Windows{Samples: 16, Length: 17},
		Cleaner: CleanerConfig{Disabled: true, Threads: 1, DedupeBytes: 2, LoadFactor: 0.3, BufferBytes: 4, BytesPerSecond: 5, Backoff: 6},
	}.withDefaults()
	keys := config.Replicas{
		RackAwareReads: true, ReplicaLagTimeMax: 1, ReplicaFetchWaitMax: 2, ReplicaFetchBackoff: 3, ReplicaSocketTimeout: 4, ReplicaFetchBytesMin: 5,
		ReplicaFetchBytesMax: 6, ReplicaFetchResponseMax: 7, HighWatermarkCheckpoint: 8, RetentionCheck: 9, InitialTaskDelay: 10, DirFailureTimeout: 11,
		RecoveryThreads: 12, MoveThreads: 13, ReplicationQuota: Windows{Samples: 14, Length: 15}, MovesQuota: Windows{Samples: 16, Length: 17},
		TruncatedRetention: config.Defaults().Replicas.TruncatedRetention,
	}
	if effective(got) != keys {
		t.Errorf("got  %+v\nwant %+v", effective(got), keys)
	}
	if want := (config.Cleaner{Threads: 1, DedupeBytes: 2, LoadFactor: 0.3, BufferBytes: 4, BytesPerSecondMax: 5, Backoff: 6}); got.Compaction != want {
		t.Errorf("got  %+v\nwant %+v", got.Compaction, want)
	}

	initial := config.Defaults()
	initial.Replicas.ReplicaLagTimeMax, initial.Cleaner.Threads = time.Minute, 2
	some := ManagerConfig{ReplicaLagTimeMax: time.Minute, Cleaner: CleanerConfig{Threads: 2}}.withDefaults()
	if effective(some) != initial.Replicas || some.Compaction != initial.Cleaner {
		t.Errorf("fields that are not set: got %+v and %+v, want the defaults", effective(some), some.Compaction)
	}
}

// effective returns the values that the manager uses.
func effective(c ManagerConfig) config.Replicas {
	keys := c.Replicas
	keys.RackAwareReads, keys.ReplicaLagTimeMax, keys.InitialTaskDelay, keys.DirFailureTimeout = c.RackAwareReads, c.ReplicaLagTimeMax, c.InitialTaskDelay, c.DirFailureTimeout
	return keys
}
