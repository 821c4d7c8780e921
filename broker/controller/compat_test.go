package controller

import (
	"testing"
	"time"

	"odradek/broker/config"
)

// A Config written for release 0.1.0 must have the same effect as one that uses Control.
func TestLegacyConfigFieldsOverrideControl(t *testing.T) {
	got := Config{
		NumPartitions: 2, ReplicationFactor: 3, SessionTimeout: 4, HeartbeatInterval: 5, FetchTimeout: 6, ElectionTimeout: 7, RebalanceInterval: 8,
		NoRebalance: true, SnapshotEntries: 9,
	}.withDefaults()
	keys := config.Control{
		NumPartitions: 2, ReplicationFactor: 3, SessionTimeout: 4, HeartbeatInterval: 5, QuorumFetchTimeout: 6, QuorumElectionTimeout: 7, LeaderImbalanceCheck: 8,
		MetadataSnapshotEntries: 9, TokenCheckInterval: config.Defaults().TokenCheckInterval,
		LeaderRecoveryTimeout: config.Defaults().LeaderRecoveryTimeout, UncleanRecoveryTimeout: config.Defaults().UncleanRecoveryTimeout,
	}
	if want := (Config{Control: keys}).withDefaults(); effective(got) != effective(want) {
		t.Errorf("got  %+v\nwant %+v", effective(got), effective(want))
	}

	some := Config{SessionTimeout: time.Minute}.withDefaults()
	want := config.Defaults().Control
	want.SessionTimeout = time.Minute
	if effective(some) != want {
		t.Errorf("fields that are not set: got %+v, want the defaults", effective(some))
	}
}

// effective returns the settings that the controller uses.
func effective(c Config) config.Control {
	keys := c.Control
	keys.NumPartitions, keys.ReplicationFactor, keys.SessionTimeout, keys.HeartbeatInterval = c.NumPartitions, c.ReplicationFactor, c.SessionTimeout, c.HeartbeatInterval
	return keys
}
