// Package private defines the client IDs of nodes, and lists the numbers of odradek's other
// additions to Kafka's protocol. Kafka's clients need none of them. Each encoding is described next
// to its constant.
//
// Never change or reuse one of these numbers, because other releases and stored data rely on them.
// To add a number, declare a constant, and add its row here. A test in internal/rules compares the
// rows with the code.
//
// # Tagged fields
//
// Each field travels in one of Kafka's requests, or in the response to it. A release that doesn't
// know a field ignores it. The permission in parentheses is needed in addition to that for the
// request; "nodes only" means that the message travels on the controller port.
//
//	0x100000  broker/controller/decide.PreviousIncarnationsTag, since 0.1.0
//	          BrokerRegistration (nodes only): the IDs of earlier processes on the node's
//	          disk, since which it has lost no data
//	0x100002  broker/controller/decide.KeptLogsTag, since 0.3.0
//	          BrokerRegistration (nodes only): marks a node that has a new metadata
//	          directory, but has kept all of its logs
//	0x100003  broker/controller/decide.LastEpochTag, since 0.3.0
//	          BrokerRegistration (nodes only): the last broker epoch that the node's disk
//	          received
//	0x100004  broker/controller/decide.ReinstatedTag, since 0.4.0
//	          BrokerRegistration (nodes only): marks a replaced disk that an operator has
//	          put back into service
//	0x100005  broker/controller/decide.SurvivingLogsTag, since 0.4.0
//	          BrokerRegistration (nodes only): the logs that a node with a new metadata
//	          directory has kept, if it has lost others
//	0x100001  broker/controller.historyTag, since 0.3.0
//	          BrokerRegistration, BrokerHeartbeat (nodes only): the node's position in
//	          the metadata history
//	10001     broker/controller.holderTag, since 0.3.0
//	          BrokerRegistration, BrokerHeartbeat (nodes only): in a rejection, the
//	          process that is already registered with the sender's node ID
//	0x100000  broker/controller.fullTag, since 0.2.0
//	          BrokerHeartbeat (nodes only): marks a node whose metadata disk is full
//	0x100006  broker/controller/decide.AcksAloneTag, since 0.8.0
//	          BrokerHeartbeat (nodes only): requests the lease for writes with acks=1; in a
//	          response, since 0.9.0, requests a handover
//	10000     broker/controller.sessionTimeoutTag, since 0.2.0
//	          BrokerHeartbeat (nodes only): the controller's session timeout
//	10003     broker/controller.formerTag, since 0.5.0
//	          BrokerHeartbeat (nodes only): the addresses that a moved or copied cluster
//	          used before, which its nodes must no longer connect to
//	0x6c6f67  broker/protocol/logreport.tag, since 0.3.0
//	          BrokerHeartbeat (nodes only): the state of the node's logs of leaderless
//	          partitions, from which the controller chooses a leader
//	0x686c74  broker/protocol/health.tag, since 0.6.0
//	          BrokerHeartbeat, DescribeQuorum: a node's report on its health, and what
//	          the controller concludes from such reports
//	0x100000  broker/metadata.ProbeQuorumTag, since 0.3.0
//	          DescribeQuorum: the voters that the responding node can reach
//	0x100000  broker/controller/decide.RepeatedTag, since 0.2.0
//	          AddRaftVoter, RemoveRaftVoter: marks the request as a retry
//	1000      broker/metadata.tokenTag, since 0.2.0
//	          forwarded requests for delegation tokens (nodes only): the delegation token
//	0x6f7267  broker/protocol/changes.originTag, since 0.6.0
//	          forwarded requests (nodes only): the user and client that make a change
//	0x100000  broker/balance.PlannedTag, since 0.3.0
//	          AlterPartitionReassignments: marks a move that odradek planned, which is
//	          not pinned as a manual placement is
//	0x726570  broker/wire.repairTag, since 0.3.0
//	          Fetch (ClusterAction on the cluster): marks a fetch that repairs a damaged
//	          replica; in the response, the earlier logs that the node has set aside
//	0x707267  broker/wire.purgedTag, since 0.4.0
//	          Fetch (ClusterAction on the cluster): the offset below which compaction may
//	          have removed tombstones from the leader's log
//	0x6f6472  broker/wire.numbersTag, since 0.2.0
//	          ListOffsets, WriteTxnMarkers: a list of numbers: for consumer lag in
//	          ListOffsets, and leader epochs in WriteTxnMarkers
//	0x746964  broker/wire.topicIDTag, since 0.9.0
//	          WriteTxnMarkers: the ID of the topic that has the name at the coordinator
//	0x6d6972  broker/protocol/placed.tag, since 0.2.0
//	          Produce (Alter or ClusterAction on the cluster): the offsets that mirrored
//	          batches have in the source cluster, and must keep
//	0x727374  broker/protocol/restored.tag, since 0.3.0
//	          CreateTopics (Alter on the cluster): a topic to restore, whose records are
//	          already in the object store
//	0x62616b  broker/protocol/backuprpc.tag, since 0.3.0
//	          AlterReplicaLogDirs (depends on the operation): operations for backups, the
//	          history of changes, undo, and a command's check of its permissions
//	0x707262  broker/protocol/problem.tag, since 0.3.0
//	          DescribeLogDirs: the storage problems that a node reports to operators
//	0x747362  broker/protocol/tiersize.tag, since 0.3.0
//	          DescribeLogDirs: the size of a partition's records in the object store
//	0x636c64  broker/protocol/clientload.tag, since 0.5.0
//	          DescribeClientQuotas: the load that each client causes
//	0x626467  broker/protocol/clientload.budgetsTag, since 0.6.0
//	          DescribeClientQuotas: the clients' budgets
//	0x726a63  broker/protocol/clientload.rejectionsTag, since 0.7.0
//	          DescribeClientQuotas: clients whose connections were closed
//	0x736c74  broker/sasl.SaltTag, since 0.9.0
//	          DescribeUserScramCredentials: the salts, which a rotation of passwords keeps
//	0x66696e  broker/protocol/finished.tag, since 0.6.0
//	          DescribeShareGroupOffsets, AlterShareGroupOffsets: the records after a
//	          share group's start offset that it has already finished
//	0x706167  broker/protocol/paging.tag, since 0.4.0
//	          ListGroups, ListTransactions: the position at which a long list continues
//	          in the next response
//
// # API keys
//
// Only the controller port accepts these requests. A release that doesn't know a key responds that
// it is unsupported.
//
//	-1        broker/controller.helloKey, since 0.1.0
//	          fetches the recipient's identity
//	-2        broker/controller.votersKey, since 0.2.0
//	          fetches the voters that are listed in the recipient's configuration
//	-3        broker/controller.witnessKey, since 0.2.0
//	          has the recipient test whether it can reach a third node
//	-4        broker/controller.bootstrapKey, since 0.2.0
//	          fetches what the recipient knows about the other nodes while a cluster
//	          forms
//	-5        broker/controller.mutationKey, since 0.2.0
//	          charges a client's partition changes to its quota
//	-6        broker/controller.surveyKey, since 0.3.0
//	          exchanges the states of two nodes in the metadata quorum
//	-7        broker/controller/decide.TierKey, since 0.3.0
//	          changes the metadata of tiered storage
//	-9        broker/controller.diskProbeKey, since 0.7.0
//	          has the recipient test the disk of its metadata log
//	-12       broker/internal/history.Key, since 0.6.0
//	          updates the history of changes, or a deleted topic that can still be
//	          restored
//
// # Stored types
//
// These numbers identify odradek's own kinds of data, in the metadata and in __consumer_offsets.
//
//	64        broker/metadata.resourceToken, since 0.2.0
//	          config resource: delegation tokens
//	68        broker/metadata.resourceDefaults, since 0.9.0
//	          config resource: the replication defaults of a new cluster
//	69        broker/metadata.resourceFormerCredential, since 0.9.0
//	          config resource: the credentials of rotated passwords
//	72        broker/protocol/kept.resourceType, since 0.6.0
//	          config resource: deleted topics
//	73        broker/internal/history.typeGeneral, since 0.6.0
//	          config resource: the history of changes
//	74        broker/internal/history.typeOffsets, since 0.6.0
//	          config resource: the history of changed offsets
//	75        broker/internal/history.typeRecords, since 0.6.0
//	          config resource: the history of deleted records
//	76        broker/internal/history.typeSkips, since 0.7.0
//	          config resource: the history of records that consumers skipped
//	16001     broker/protocol/kept.OffsetKeyType, since 0.6.0
//	          record in __consumer_offsets: an offset of a deleted topic
//
// # Client IDs
//
// A node's connection to another broker has a client ID that names its [Purpose]. Any client can
// send such an ID, so it affects only two limits. On the inter-broker listener, the connection does
// not count against the connection budget. And like one with the ID [Commands], it may use the
// reserve beyond max.connections.
package private
