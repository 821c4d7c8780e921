package traffic

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// served holds the lowest and highest version of each API that the brokers serve. It repeats their
// table, because the harness does not import the broker, and old clients never request ApiVersions.
var served = map[kmsg.Key][2]int16{
	kmsg.Produce: {3, 13}, kmsg.Fetch: {4, 18}, kmsg.ListOffsets: {1, 11}, kmsg.Metadata: {0, 13}, kmsg.OffsetCommit: {2, 10},
	kmsg.OffsetFetch: {1, 10}, kmsg.FindCoordinator: {0, 6}, kmsg.JoinGroup: {0, 9}, kmsg.Heartbeat: {0, 4}, kmsg.LeaveGroup: {0, 5},
	kmsg.SyncGroup: {0, 5}, kmsg.DescribeGroups: {0, 6}, kmsg.ListGroups: {0, 5}, kmsg.SASLHandshake: {0, 1},
	kmsg.ApiVersions: {0, 5}, kmsg.CreateTopics: {2, 7}, kmsg.DeleteTopics: {1, 6}, kmsg.DeleteRecords: {0, 2},
	kmsg.InitProducerID: {0, 5}, kmsg.OffsetForLeaderEpoch: {2, 4}, kmsg.DescribeACLs: {1, 3}, kmsg.CreateACLs: {1, 3},
	kmsg.DeleteACLs: {1, 3}, kmsg.AddPartitionsToTxn: {0, 5}, kmsg.AddOffsetsToTxn: {0, 4}, kmsg.EndTxn: {0, 5},
	kmsg.WriteTxnMarkers: {1, 2}, kmsg.TxnOffsetCommit: {0, 6}, kmsg.DescribeConfigs: {1, 4}, kmsg.AlterConfigs: {0, 2},
	kmsg.AlterReplicaLogDirs: {1, 2}, kmsg.DescribeLogDirs: {1, 5}, kmsg.SASLAuthenticate: {0, 2}, kmsg.CreatePartitions: {0, 3},
	kmsg.CreateDelegationToken: {1, 3}, kmsg.RenewDelegationToken: {1, 2}, kmsg.ExpireDelegationToken: {1, 2},
	kmsg.DescribeDelegationToken: {1, 3}, kmsg.DeleteGroups: {0, 3}, kmsg.ElectLeaders: {0, 2}, kmsg.IncrementalAlterConfigs: {0, 1},
	kmsg.AlterPartitionAssignments: {0, 1}, kmsg.ListPartitionReassignments: {0, 0}, kmsg.OffsetDelete: {0, 0},
	kmsg.DescribeClientQuotas: {0, 1}, kmsg.AlterClientQuotas: {0, 1}, kmsg.DescribeUserSCRAMCredentials: {0, 0},
	kmsg.AlterUserSCRAMCredentials: {0, 0}, kmsg.DescribeQuorum: {0, 2}, kmsg.UpdateFeatures: {0, 2}, kmsg.DescribeCluster: {0, 2},
	kmsg.DescribeProducers: {0, 0}, kmsg.UnregisterBroker: {0, 0}, kmsg.ListConfigResources: {0, 1},
	kmsg.DescribeTransactions: {0, 0}, kmsg.ListTransactions: {0, 2}, kmsg.ConsumerGroupHeartbeat: {0, 1},
	kmsg.ConsumerGroupDescribe: {0, 1}, kmsg.ShareGroupHeartbeat: {1, 1}, kmsg.ShareGroupDescribe: {1, 1}, kmsg.ShareFetch: {1, 2},
	kmsg.ShareAcknowledge: {1, 2}, kmsg.AddRaftVoter: {0, 1}, kmsg.RemoveRaftVoter: {0, 0}, kmsg.StreamsGroupHeartbeat: {0, 0},
	kmsg.StreamsGroupDescribe: {0, 0}, kmsg.DescribeShareGroupOffsets: {0, 1}, kmsg.AlterShareGroupOffsets: {0, 0},
	kmsg.DeleteShareGroupOffsets: {0, 0}, kmsg.InitializeShareGroupState: {0, 0}, kmsg.ReadShareGroupState: {0, 0},
	kmsg.WriteShareGroupState: {0, 1}, kmsg.DeleteShareGroupState: {0, 0}, kmsg.ReadShareGroupStateSummary: {0, 1},
	kmsg.DescribeTopicPartitions: {0, 0},
}

// An Unserved is a request of an instance in a version that the brokers do not serve. They close the
// connection without a response.
type Unserved struct {
	Instance string
	Key      kmsg.Key
	Version  int16
}

// String describes the request and the versions that are served.
func (u Unserved) String() string {
	versions := "do not serve this API"
	if r, ok := served[u.Key]; ok {
		versions = fmt.Sprintf("serve only v%d to v%d", r[0], r[1])
	}
	return fmt.Sprintf("%s sent %s v%d, but the brokers %s and close the connection", u.Instance, u.Key.Name(), u.Version, versions)
}

// checkVersion reports whether the brokers serve a request of an instance. If not, it records the
// first such request of each API.
func (c *Conn) checkVersion(key kmsg.Key, version int16, frame []byte) bool {
	if c.saslTokens > 0 {
		c.saslTokens--
		return false
	}
	if key == kmsg.SASLHandshake && version == 0 {
		if c.saslTokens = 2; bytes.HasSuffix(frame, []byte("PLAIN")) {
			c.saslTokens = 1
		}
	}
	// A client may probe with any version of ApiVersions.
	if r, ok := served[key]; ok && r[0] <= version && version <= r[1] || key == kmsg.ApiVersions {
		return true
	}
	log := &c.observer.log
	if len(log.Unserved) < incompleteMax && !slices.ContainsFunc(log.Unserved, func(u Unserved) bool { return u.Key == key }) {
		log.Unserved = append(log.Unserved, Unserved{c.client, key, version})
	}
	return false
}
