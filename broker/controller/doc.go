// Package controller implements a node's membership in the metadata quorum. It maintains the node's
// copy of the metadata and, on the active controller, decides all changes to it.
//
// # How a request changes the metadata
//
// Request sends a request to the active controller, which is the leader of the Raft quorum
// (hashicorp/raft, through the packages raftnode and raftstore). There the request is
// queued. Package decide, which has no side effects, evaluates all queued requests against the
// latest image. The result is one batch of records, which becomes one entry of the metadata log.
// Once the entry is committed, every node applies it to its image and notifies its subscribers. The
// responses carry the metadata version that includes their effects.
//
// Only one batch is in flight at a time. Each batch names the image version from which it was
// computed, and applies only to that version. So a deposed controller can't corrupt the metadata,
// and all requests take effect in a single order.
//
// # The controller listener
//
// Raft traffic and controller requests share a dedicated listener. They never queue behind produce
// requests, and other nodes have one address at which to check whether the process is running. The
// first byte of a connection selects the protocol.
//
// # Members
//
// Every node is a member of the quorum, so that it receives the metadata. The configured
// controllers are voters, and all other nodes are non-voters. A member is identified by its
// directory ID, which is generated when a disk is first used. A node that lost its disk, and with
// it the record of its votes, is therefore a new member. See formation.go and bootstrap.go for how
// a cluster is created, membership.go for how members are added and removed, and voters.go for how
// the set of voters is chosen.
//
// The voter with the lowest ID creates a new cluster, after every other voter has reported that it
// belongs to none. All voters must therefore be up once. In return, a node that later loses its
// disk rejoins its cluster instead of creating a second one.
//
// The configuration defines the voters until an operator adds or removes one by request. Until
// then, a voter that has left permanently is removed when most others are restarted without it in
// controller.quorum.voters. Afterwards the metadata lists the voters. The active controller
// reconciles the quorum with that list one member at a time, so a change survives a failover. A
// voter evaluates a candidate only by its term and log, because it may not have the latest
// membership change.
//
// # Detecting failed processes
//
// Each node keeps a session alive with heartbeats (sessions.go), but a crash is usually detected
// long before the session expires. When a process exits, its connections close immediately and its
// port refuses new ones. So when a node's heartbeat connection closes, the active controller dials
// the node. A refusal could come from a firewall, so other nodes dial it as well (witness.go). If
// they are refused too, and no heartbeat has arrived in the meantime, the node is fenced and its
// partitions get new leaders.
//
// Followers detect the exit of the quorum's leader in the same way, and one of them starts an
// election immediately (succession.go). A new active controller first probes every unfenced node.
//
// A node whose machine or network has failed does not respond at all. If the session's timing is not
// configured, and most voters confirm that silence, the node is fenced early too (silence.go). The
// session timeout decides the remaining cases.
//
// # Nodes that run but make no progress
//
// Heartbeats also report stalled disks, and unreachable or slow peers (health.go). decide.Diagnosis
// turns them into demotions, which move leaderships and ISR memberships by the ordinary rules
// (demotion.go). An active controller that no heartbeat reaches steps down. So does one that can't
// write, if the other voters can (slowdisk.go).
//
// # Clean and unclean shutdowns
//
// Eligible leader replicas (KIP-966) require knowing whether a restarted node still has every
// record that it acknowledged. That is so if it shut down cleanly (Close), or if its machine has
// not rebooted (env.Disk.BootID), because the writes of a crashed process are still in the page
// cache. A node reports this when it registers, with the epoch of its last registration from
// broker.state. The epoch ties the report to that registration. It does not prove that the disk is
// current, so logs are compared before such a node is elected (logreports.go). A node that did not
// stop cleanly may run on a backup, so it waits for that comparison (decide/recovery.go).
//
// A start may be interrupted before it has opened the logs. So broker.state remembers a power loss
// until they are recovered (Controller.Torn), and a stop before then does not count as clean.
//
// # Elections without an ISR
//
// The last in-sync replicas are the latest ISR that had min.insync.replicas members, and any replica
// that has joined it since. An eligible leader replica is one of them that has had neither a power
// loss nor a declared restore. The controller elects the most complete log once one of these runs:
//
//   - an eligible replica whose process has run since it was in sync: immediately;
//   - all registered replicas, with an eligible one or the last leader: immediately;
//   - an eligible replica that stopped cleanly, any two eligible replicas, or all last in-sync
//     replicas with an eligible one or the last leader: after leader.recovery.timeout.ms.
//
// An eligible replica that stopped cleanly also waits for a last leader that has acknowledged records alone.
//
// After a quorum recovery or a restore of most voters, all replicas count as last in sync.
//
// # Restored, cloned and lost disks
//
// rollback.go detects a quorum that was restored from a backup, replaced.go detects two processes
// with the same node ID, and survey.go finds voters whose address has changed. recover.go rebuilds
// a quorum that has lost its majority. relocation.go and copy.go keep a copy away from its original.
//
// Raft and the ISR both assume that a disk never reverts to an older state. These mechanisms handle
// one that does:
//
//   - Branches. Each active controller starts a branch of the metadata's history with a random ID
//     (metadata/history.go). A node whose branch and version the quorum lacks is ahead of a
//     restore.
//   - Floors. After metadata was lost, the controller skips the leader epochs and producer IDs that
//     logs and clients may still have (decide/rollback.go). Replicas compare the records of the
//     epochs below the floor, which may have been assigned again before the loss was known.
//   - Probation. A controller whose process is new waits briefly for the running brokers. If one is
//     ahead, it has the logs of all partitions compared that have had no leader since the restore
//     (probation.go).
//   - Declaration. A node that the operator has declared restored is not an eligible leader replica,
//     and waits for the other voters (restored.go). Nothing else makes a voter wait.
//   - Generations. A recovered quorum starts a new range of Raft terms, which old voters can't
//     enter (generation.go).
//
// # Upgrades
//
// Only consecutive releases run together. upgrade.go keeps the processes of other releases apart.
//
// # Images
//
// Each batch produces an immutable image and a delta that lists what changed. Images consist of
// persistent B-trees, so a change takes logarithmic time, and consecutive images share nearly all
// their memory. Subscribers visit only what the delta lists. When they fall behind, as at startup,
// the queue keeps the batches and not their images.
//
// # Cluster-wide settings
//
// Three settings determine durability: min.insync.replicas governs acknowledgements and elections,
// unclean.leader.election.enable permits data loss, and log.flush.interval.messages determines when
// a replica counts as synced. The metadata therefore stores one value of each, which the first
// active controller takes from its configuration file. A node whose file differs logs a warning.
// For other keys, config.Key.Agreement states whether nodes may differ.
//
// # Idle traffic
//
// With the default settings, the quorum's leader sends a heartbeat to each voter every 0.2 to 0.4
// seconds, and to each other node every 0.6 to 0.8 seconds. It sends the commit index about every 2
// seconds, and immediately after a change. Each node sends a broker heartbeat every second.
package controller
