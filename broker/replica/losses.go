package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/replica/internal/lifecycle"
)

// After a disk failure, a replica may have lost records that it has acknowledged. It recovers in
// this order:
//
//  1. The replica goes offline. It serves no reads, acknowledges nothing and stops fetching.
//  2. The node reports the loss to the controller, and retries until that succeeds (LostDirectory
//     in AssignReplicasToDirs, KIP-858). The controller removes the replica from the ISR, and
//     elects another leader if it can.
//  3. The log is reopened. If another node is the leader, the log is truncated to what was
//     certainly durable, and the rest is fetched again. Otherwise this replica is all that remains
//     of the partition, so it keeps and rewrites every record that it can read.
//  4. The replica becomes a follower. If the partition has no leader, the node reports to the
//     controller that the replica can lead again, in a new epoch.
//
// Invariant: step 3 never starts before step 2 has completed. A replica that truncated its log
// while still in the ISR could be elected without all acknowledged records.

// LostDirectory is a reserved directory ID (Kafka's DirectoryId.LOST). A node assigns a replica to
// it in AssignReplicasToDirs to report that the replica's storage has failed.
var LostDirectory = metadata.UUID{15: 1}

// FullDirectory is a reserved directory ID. A node assigns a replica to it in AssignReplicasToDirs
// to report that the replica has no disk space for new records.
var FullDirectory = metadata.UUID{15: 2}

// lossBackoffMax is the longest delay between attempts to report lost replicas. The delay doubles,
// starting at alterBackoff.
const lossBackoffMax = time.Second

// lossSender reports lost and recovered replicas to the controller. One request is in flight at a
// time, and carries all events that occurred during the previous one. Its goroutine runs only while
// there is something to report.
type lossSender struct {
	manager *Manager
	events  outbox[lossEvent] // not in flight
}

type lossEvent struct {
	partition *Partition
	lost      bool // false means recovered
}

func (s *lossSender) report(p *Partition, lost bool) {
	s.events.add(lossEvent{p, lost}, func() bool { return s.manager.spawn(s.run) })
}

func (s *lossSender) run() {
	var since time.Time // time of the first of the consecutive failures
	backoff := alterBackoff
	for batch := s.events.take(); len(batch) > 0; batch = s.events.take() {
		retry, err := s.send(batch)
		if err == nil && len(retry) == 0 {
			since, backoff = time.Time{}, alterBackoff
			continue
		}
		if since.IsZero() {
			since = time.Now()
		}
		s.failIfOverdue(batch, since)
		s.manager.cfg.Logger.Warn("reporting offline replicas to the controller failed", "replicas", len(batch), "error", err)
		s.events.putBack(retry)
		if !pause.For(s.manager.ctx, backoff) {
			return
		}
		backoff = min(2*backoff, lossBackoffMax)
	}
}

// failIfOverdue stops the node if a failed directory could not be reported for too long. The
// controller may still consider its replicas intact, but it will notice that the node has stopped.
func (s *lossSender) failIfOverdue(batch []lossEvent, since time.Time) {
	m := s.manager
	if time.Since(since) < m.cfg.DirFailureTimeout || m.cfg.OnStorageFailure == nil {
		return
	}
	for _, each := range batch {
		if err := each.partition.currentDataDir().failed(); each.lost && err != nil {
			m.cfg.OnStorageFailure(fmt.Errorf("timed out reporting a failed data directory to the controller: %w", err))
			return
		}
	}
}

// send reports a batch of events, and starts the recovery of the lost replicas among them. It
// returns the events that must be retried.
func (s *lossSender) send(batch []lossEvent) (retry []lossEvent, err error) {
	req := s.request(batch)
	if err := s.verifyLosses(req, batch); err != nil {
		return batch, err
	}
	resp, err := callController[*kmsg.AssignReplicasToDirsResponse](s.manager, req)
	if err != nil {
		return batch, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return batch, err // for a stale broker epoch, the next attempt uses the new one
	}
	// Partition errors count as success: a deleted topic or an unassigned replica has nothing left
	// to lose.
	for _, each := range batch {
		if each.lost {
			each.partition.opener.scheduleRecovery()
		}
	}
	return nil, nil
}

func (s *lossSender) request(batch []lossEvent) *kmsg.AssignReplicasToDirsRequest {
	req := s.manager.newAssignRequest()
	for _, each := range batch {
		id := each.partition.currentDataDir().id
		if each.lost {
			id = LostDirectory
			each.partition.update(func() { each.partition.resign(each.partition.registration) })
		}
		assign(req, each.partition, id)
	}
	return req
}

// reportAs reports replicas to the controller once, under a reserved directory ID.
func (m *Manager) reportAs(id metadata.UUID, partitions ...*Partition) error {
	if len(partitions) == 0 {
		return nil
	}
	req := m.newAssignRequest()
	for _, p := range partitions {
		assign(req, p, id)
	}
	_, err := callController[*kmsg.AssignReplicasToDirsResponse](m, req)
	return err
}

// newAssignRequest returns an empty AssignReplicasToDirs request from this node.
func (m *Manager) newAssignRequest() *kmsg.AssignReplicasToDirsRequest {
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = m.cfg.NodeID, m.cfg.Controller.BrokerEpoch()
	return req
}

// assign adds a replica to req, under the directory id.
func assign(req *kmsg.AssignReplicasToDirsRequest, p *Partition, id metadata.UUID) {
	at := slices.IndexFunc(req.Directories, func(d kmsg.AssignReplicasToDirsRequestDirectory) bool { return d.ID == id })
	if at < 0 {
		at = len(req.Directories)
		directory := kmsg.NewAssignReplicasToDirsRequestDirectory()
		directory.ID = id
		req.Directories = append(req.Directories, directory)
	}
	topic := kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
	topic.TopicID = p.topicID
	partition := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
	partition.Partition = p.index
	topic.Partitions = append(topic.Partitions, partition)
	req.Directories[at].Topics = append(req.Directories[at].Topics, topic)
}

// fail takes the replica offline after a disk error or a violated invariant, because its records can
// no longer be trusted. p.mu is held.
func (p *replicaState) fail(cause error) {
	if p.life.Online() {
		p.owner.takeOffline(lifecycle.Lose, cause)
	}
}

// takeOffline applies lifecycle.Lose or lifecycle.Reject, and starts the recovery that is described
// at the top of this file. p.mu is held.
func (p *Partition) takeOffline(event lifecycle.Event, cause error) {
	if !p.life.Handle(event, cause) {
		return
	}
	p.wasInSync = false
	p.stop(kerr.KafkaStorageError)
	sometimes.Reached(sometimes.ReplicaLost)
	p.manager.cfg.Logger.Error("replica offline: it may have lost records", "partition", p.String(), "error", cause)
	p.manager.losses.report(p, true)
	dataDir := p.dataDir
	p.manager.spawn(func() { dataDir.probe(cause) })
}

// failIfCurrent is like fail, but does nothing if log has been replaced meanwhile. p.mu is held.
func (p *replicaState) failIfCurrent(log *commitlog.Log, cause error) {
	if p.log == log {
		p.fail(cause)
	}
}

// resignOnDiskError takes a leader offline after a read or write error if another replica is in
// sync, because that replica's disk may be healthy. The last in-sync replica stays online, and so
// does one whose disk is merely full. p.mu is held.
func (p *Partition) resignOnDiskError(log *commitlog.Log, kafkaErr *kerr.Error, cause error) {
	if kafkaErr == kerr.KafkaStorageError && !env.Passes(cause) && p.lead != nil && len(p.lead.isr.committed) > 1 {
		p.failIfCurrent(log, cause)
	}
}
