package controller

import (
	"cmp"
	"math"
)

// applyLegacyFields copies the settings from the top-level fields of Config into Config.Control.
// Programs written against release 0.1.0, which had no Control, set those fields.
func (c *Config) applyLegacyFields() {
	// These fields exist in both Config and the embedded Control. The unqualified name selects the
	// field of Config.
	c.NumPartitions = cmp.Or(c.NumPartitions, c.Control.NumPartitions)
	c.ReplicationFactor = cmp.Or(c.ReplicationFactor, c.Control.ReplicationFactor)
	c.SessionTimeout = cmp.Or(c.SessionTimeout, c.Control.SessionTimeout)
	c.HeartbeatInterval = cmp.Or(c.HeartbeatInterval, c.Control.HeartbeatInterval)

	c.QuorumFetchTimeout = cmp.Or(c.FetchTimeout, c.QuorumFetchTimeout)
	c.QuorumElectionTimeout = cmp.Or(c.ElectionTimeout, c.QuorumElectionTimeout)
	c.LeaderRebalance = c.LeaderRebalance && !c.NoRebalance
	c.LeaderImbalanceCheck = cmp.Or(c.RebalanceInterval, c.LeaderImbalanceCheck)
	c.MetadataSnapshotEntries = cmp.Or(int32(min(c.SnapshotEntries, math.MaxInt32)), c.MetadataSnapshotEntries)
}
