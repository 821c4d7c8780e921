// Package controller is a node's part in the metadata quorum. It keeps the node's copy of the metadata, and, on the node that is
// the active controller, it decides about changes.
//
// # How a request changes the metadata
//
// Request sends a request to the active controller, which is the node that leads the quorum (hashicorp/raft, with the stores of
// package raftstore, over env.Net). There it waits in a queue. Package decide, which has no side effects, decides everything in
// the queue on the latest image, and the result is one batch of records: one entry of the quorum's log. When a majority has the
// entry, every node applies it to its image and informs its subscribers, and the requests are answered with the version that they
// led to.
//
// Only one batch is in flight at a time. Each batch names the image from which it was computed, and an image refuses a batch that
// was computed from another one. So a deposed controller can't cause damage, and all requests take effect in one order.
//
// # One listener
//
// Raft and controller requests share a listener of their own. They never queue behind produce requests, and there is one address
// at which other nodes can find out whether the process runs. The first byte of a connection says what it is for.
//
// # Members
//
// Every node is a member of the quorum, so that it has the metadata: the configured controllers with a vote, all others without.
// A member is identified by its directory id, which is drawn when a disk is first used. A node that lost its disk, and with it
// its votes, is therefore a new member. See form for how a cluster begins, nextStep for how members are added and removed, and
// configuredVoters for how a vote is lost.
//
// # Detecting failed processes
//
// When a process ends, its connections close at once and its address refuses new ones. So when the connection with a node's
// heartbeats ends, the active controller dials the node. A refusal could come from a firewall, so other nodes dial it as well
// (witness.go). If they are refused too, and no heartbeat arrived in the meantime, the node is fenced and its partitions get
// other leaders.
//
// The followers of the quorum's leader detect its end in the same way, and one of them starts an election at once (succeed). A
// new active controller first dials every node that is not fenced. Only a node that does not answer at all, because of a network
// failure or a lost machine, has to be waited for: until the session timeout or the election timeout.
//
// # Clean and unclean stops
//
// Eligible leader replicas (KIP-966) require knowing whether a restarted node still has everything that it acknowledged. A node
// reports that when it registers: either it stopped cleanly (Close), or its machine has been running since (env.Disk.BootID),
// because what a crashed process wrote is still in the page cache. The epoch of its last registration, stored in broker.state,
// proves that the report is about that registration. It does not prove that the disk is current, so logs are compared before such a node is
// elected (logreports.go).
//
// # Disks that went back in time
//
// rollback.go detects a quorum that was restored from a backup, replaced.go two processes with one ID, and survey.go voters that have moved.
// recover.go rebuilds a quorum without a majority.
package controller
