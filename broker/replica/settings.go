package replica

import (
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
)

// SettingsOf derives the replication settings from a topic's configuration.
func SettingsOf(c config.Topic) TopicSettings {
	return TopicSettings{
		MinInsyncReplicas: int(c.MinInsyncReplicas),
		SyncSingleReplica: c.SyncSingleReplica,
		LeaderThrottled:   ReplicaList(c.LeaderThrottled),
		FollowerThrottled: ReplicaList(c.FollowerThrottled),
		Moving:            ReplicaList(c.Moving),
		Mirror:            c.MirrorSource != "",
		Retention: TopicRetention{
			Delete: c.Delete && c.MirrorSource == "", // a mirror follows its source's log start offset
			Limits: cleaner.Retention{Ms: c.RetentionMs, Bytes: c.RetentionBytes},
			Compaction: cleaner.Policy{
				LagMsMin: c.CompactionLagMsMin, LagMsMax: c.CompactionLagMsMax,
				DirtyRatioMin: c.DirtyRatioMin, DeleteRetentionMs: c.DeleteRetentionMs,
			},
		},
		Log:     commitlog.ConfigOf(c),
		Tiering: tieringOf(c),
	}
}

// tieringOf treats config.FollowRetention as no local limit, because the topic's retention deletes
// local records too.
func tieringOf(c config.Topic) TopicTiering {
	if !c.Tiered {
		return TopicTiering{}
	}
	return TopicTiering{Enabled: true, CopyDisabled: c.CopyDisabled, Local: cleaner.Retention{Ms: c.LocalRetentionMs, Bytes: c.LocalRetentionBytes}}
}
