package controller

import (
	"context"
	"errors"
	"slices"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// errNotActive means that this node is not the active controller, or that it lost that role before
// the outcome of a request was known.
var errNotActive = errors.New("controller: not the active controller")

// errRejectedDecision means that a request had no effect, because its decision violated an
// invariant. The request is not retried.
var errRejectedDecision = errors.New("controller: the request had no effect because of an internal error, which the active controller has logged")

const (
	// requestsPerBatchMax limits how many requests share one entry of the metadata log.
	requestsPerBatchMax = 512
	// requestsQueuedMax limits the request queue. Further requests are rejected, and their senders
	// retry.
	requestsQueuedMax = 1 << 16
	// reprobeInterval is the time between two probes of a node that has not sent a heartbeat yet.
	reprobeInterval = 500 * time.Millisecond
	// proposalRetry is the backoff after a proposal that Raft failed to commit.
	proposalRetry = 50 * time.Millisecond
	// scanInterval is the least time between two scans of all topics: for deleted ones that have expired,
	// for leaders in maintenance, and for topics of two replicas.
	scanInterval = time.Second
)

// active is the active controller. It exists for as long as this node leads the quorum.
//
// A single goroutine takes the queued requests, decides them against the latest image, proposes the
// resulting records as one Raft entry, and responds once that entry is applied. Only one entry is
// in flight at a time, because each is computed from the image that includes the previous one.
// Requests that arrive in the meantime share the next entry, so commit latency does not limit the
// request rate.
type active struct {
	c             *Controller
	ctx           context.Context // canceled when this node loses leadership
	queue         *queue
	events        chan func()   // functions to run between two batches
	stopped       chan struct{} // closed when the event loop has exited
	sessions      *sessions
	timer         *time.Timer
	pendingFences []int32 // nodes to fence in the next batch
	// probing holds the nodes that are being probed. The value is true if another probe of the node
	// must follow the current one.
	probing map[int32]bool

	probation probation
	// branched is set once this leader has started its own branch of the metadata history (see
	// metadata.Position).
	branched  bool
	reprobing bool // a probe of the nodes without a connection is scheduled

	announcer   *raftnode.Announcer
	rebalanceAt time.Time // zero if no leader balance check is scheduled
	balancer    *balancer
	members     *membership
	demotions   demotions
	handovers   handovers

	tokensChecked           time.Time // time of the last scan for expired delegation tokens
	scannedAt               time.Time // see scanInterval
	logs                    logReports
	full, damaged, verified reportedReplicas
	// reportedAt holds when each recent report arrived. Only the expensive assertions use it.
	reportedAt map[replicaReport]time.Time
}

func newActive(ctx context.Context, c *Controller) *active {
	return &active{
		c:       c,
		ctx:     ctx,
		queue:   newQueue(),
		events:  make(chan func(), 16),
		stopped: make(chan struct{}),
		timer:   time.NewTimer(time.Hour),
		probing: map[int32]bool{},
		members: newMembership(c),
		logs:    logReports{},
		full:    reportedReplicas{},
		damaged: reportedReplicas{},

		verified:   reportedReplicas{},
		handovers:  handovers{awaitedAt: map[int32]time.Time{}},
		reportedAt: map[replicaReport]time.Time{},
	}
}

// post schedules fn on the active controller's goroutine. It drops fn if the controller has
// stopped.
func (a *active) post(fn func()) {
	select {
	case a.events <- fn:
	case <-a.stopped:
	}
}

// run is the active controller's event loop.
func (a *active) run() {
	defer a.timer.Stop()
	defer close(a.stopped)
	defer a.queue.close()
	defer a.handovers.rejectElections()
	if !a.catchUp() {
		return
	}
	image := a.c.Image()
	term := a.c.raft.CurrentTerm()
	a.announcer = a.c.raft.NewAnnouncer(term)
	a.c.cfg.Logger.Info("this node is the active controller", "term", term, "metadata", image.Version)
	a.c.logViolation(a.c.audit.check(image))
	a.sessions = newSessions(a.c.cfg.SessionTimeout, image, time.Now())
	a.balancer = newBalancer(a, image)
	a.demotions.Verdicts, a.demotions.reviewedAt = a.c.Standing().Verdicts, time.Now() // The reports arrive first.
	sometimes.Reached(sometimes.ControllerBegan)
	go a.members.run(a.ctx)
	go a.watchDiskSpace()
	a.scheduleRebalance()
	for id, broker := range image.Brokers {
		if !broker.Fenced {
			a.probe(id, false)
		}
	}
	a.processBatch(a.beginProbation(image))
	a.scheduleReprobe()
	for {
		select {
		case <-a.ctx.Done():
			return
		case fn := <-a.events:
			fn()
		case <-a.timer.C:
		case <-a.queue.wake:
		}
		// Take the queued requests after every wakeup, so that a node whose heartbeat is waiting in
		// the queue is not fenced for an expired session.
		a.processBatch(a.takeRequests())
	}
}

// takeRequests removes the next batch of requests from the queue. It filters out, and handles
// itself, requests from nodes with diverged metadata and requests to remove this node from the
// voters. It holds back elections that wait for a handover.
func (a *active) takeRequests() []*pending {
	return slices.DeleteFunc(append(a.handovers.takeElections(), a.queue.take(requestsPerBatchMax)...), func(p *pending) bool {
		return a.rejectIfDiverged(p) || a.handOverIfRemoved(p) || a.holdIfHandingOver(p)
	})
}

// catchUp waits until the image includes everything that earlier leaders committed. No decision may
// be based on an older image.
func (a *active) catchUp() bool {
	for a.ctx.Err() == nil {
		if a.c.raft.Await(a.c.raft.Barrier(0)) == nil {
			return true
		}
		select {
		case <-time.After(proposalRetry):
		case <-a.ctx.Done():
		}
	}
	return false
}

// processBatch decides a batch of requests, proposes the resulting records to Raft, and responds.
// It includes any periodic work that is due, such as fencing nodes with expired sessions.
//
// If the proposal fails, the requests are redirected to the next leader. The periodic work is
// retried for as long as this node leads.
func (a *active) processBatch(batch []*pending) {
	for {
		now := time.Now()
		a.sessions.listen(now)
		for _, p := range batch {
			if req, ok := p.req.(*kmsg.AssignReplicasToDirsRequest); ok {
				a.full.record(req, decide.FullDirectory, now.Add(fullExpiry))
				a.damaged.record(req, decide.DamagedDirectory, now.Add(damageExpiry))
				a.verified.record(req, decide.VerifiedDirectory, now.Add(verifiedExpiry))
			}
		}
		image := a.c.Image()
		leaderless := a.logs.update(image, batch, now)
		a.c.logViolation(a.checkReports(batch, image, leaderless, now))
		checkFollowUps := a.expectFollowUps(image)
		plan := a.newPlan(image, now)
		plan.Avoid(a.demotions.Verdicts.Demoted())
		distrusted := a.decideBeforeRequests(plan, batch, now)
		responses := make([]kmsg.Response, len(batch))
		for i, p := range batch {
			responses[i] = a.handle(plan, p.req, now)
		}
		// Record this batch's heartbeats first, so that their senders are not fenced.
		a.recordHeartbeats(batch, responses, now)
		balanced := a.decideAfterRequests(plan, leaderless, now)
		for _, violation := range plan.Skipped() {
			a.c.logViolation(violation)
		}
		changes := len(plan.Batch().Records) > 0
		if changes && !a.branched {
			a.guard(plan, plan.StartBranch)
		}

		version, err := uint64(0), a.verifyBeforeReplacement(image, plan.Batch())
		if err == nil {
			version, err = a.propose(image, plan.Batch())
		}
		if errors.Is(err, metadata.ErrStale) {
			continue // an earlier leader's entry was applied first: decide again
		}
		if errors.Is(err, metadata.ErrCorrupt) && len(batch) > 0 {
			a.processEach(batch)
			return
		}
		if err != nil {
			for _, p := range batch {
				p.done(nil, 0, errNotActive)
			}
			a.timer.Reset(proposalRetry)
			return
		}
		a.pendingFences, a.branched = nil, a.branched || changes
		a.handovers.await(plan, now)
		for _, change := range plan.Changes() {
			change.Log(a.c.cfg.Logger)
		}
		a.c.reportUnclean(plan.UncleanElections())
		if distrusted {
			a.probation = probation{}
			a.c.voteGuard.rollbackHandled()
		}
		if balanced {
			a.rebalanceAt = time.Time{}
		}
		if now.Sub(a.tokensChecked) > a.c.cfg.TokenCheckInterval {
			a.tokensChecked = now
		}
		for i, p := range batch {
			if req, ok := p.req.(*kmsg.BrokerHeartbeatRequest); ok {
				a.sessions.responded(req.BrokerID, req.BrokerEpoch, time.Now())
				if !changes && !a.c.raft.HasLease() { // a successor may have fenced the node
					p.done(nil, 0, errNotActive)
					continue
				}
			}
			if responses[i] == nil {
				p.done(nil, 0, errRejectedDecision)
			} else {
				a.attachVerdicts(responses[i])
				if resp, ok := responses[i].(*kmsg.BrokerHeartbeatResponse); ok && resp.ErrorCode == 0 {
					a.settleLease(p.req.(*kmsg.BrokerHeartbeatRequest).BrokerID, resp, now)
				}
				a.respond(p, responses[i], version)
			}
		}
		a.afterCommit(plan.Batch())
		a.c.logViolation(errors.Join(a.checkCommitted(plan, version), checkFollowUps(plan)))
		return
	}
}

// guard runs decision, which adds records to plan, and reports whether the records were kept. If
// they violate an invariant, guard logs the violation and discards them, so that the rest of the
// batch can still be committed.
func (a *active) guard(plan *decide.Plan, decision func()) bool {
	err := plan.Guard(decision)
	a.c.logViolation(err)
	return err == nil
}

// decideBeforeRequests adds the changes that must precede a batch's requests to the plan, such as
// initializing a new cluster. It reports whether it cleared ISRs because the metadata was
// rolled back (see decideRollback).
func (a *active) decideBeforeRequests(plan *decide.Plan, batch []*pending, now time.Time) (distrusted bool) {
	a.guard(plan, func() {
		plan.AddFirstUsers(a.c.cfg.Users)
		plan.AddReplicationDefaults()
		plan.NameCluster(a.c.newClusterID())
	})
	a.guard(plan, plan.SettleOneValues)
	kept := a.guard(plan, func() { distrusted = a.decideRollback(plan, batch, now) })
	if slices.ContainsFunc(batch, reassigns) {
		a.guard(plan, func() { a.balancer.stop(plan) }) // before the operator's reassignment takes effect
	}
	return distrusted && kept
}

// decideAfterRequests adds the periodic work that is due to the plan: fencing, leader and replica
// balancing, and token expiry. It also tries to elect a leader for each partition in leaderless. It
// reports whether the leader balance was checked.
func (a *active) decideAfterRequests(plan *decide.Plan, leaderless []partitionKey, now time.Time) (balanced bool) {
	a.decideFailover(plan, now)
	for _, key := range leaderless {
		a.guard(plan, func() { plan.Recover(key.topic, key.index) })
	}
	a.guard(plan, func() { balanced = a.decideBalance(plan, now) })
	a.guard(plan, func() { a.balancer.decide(plan, now) })
	a.guard(plan, plan.RaiseMinISR)
	a.guard(plan, plan.RaiseAboveUnknownLogs)
	if now.Sub(a.scannedAt) >= scanInterval {
		a.scannedAt = now
		a.guard(plan, plan.ExpireKeptTopics)
		a.guard(plan, plan.Vacate)
		a.guard(plan, plan.FitMinISRs)
	}
	if now.Sub(a.tokensChecked) > a.c.cfg.TokenCheckInterval {
		a.guard(plan, func() { plan.DropExpiredTokens(now) })
	}
	return balanced
}

// reassigns reports whether a request reassigns partitions.
func reassigns(p *pending) bool { return p.req.Key() == kmsg.AlterPartitionAssignments.Int16() }

// processEach processes requests one at a time. It is used when their combined records exceed the
// limits of what nodes can decode. A request that exceeds the limits on its own is rejected.
func (a *active) processEach(batch []*pending) {
	if len(batch) == 1 {
		batch[0].done(nil, 0, errUnsupported)
		return
	}
	for _, p := range batch {
		a.processBatch([]*pending{p})
	}
}

// handle responds to DescribeQuorum directly, and passes all other requests to the plan. It returns
// nil if the decision has violated an invariant.
func (a *active) handle(plan *decide.Plan, req kmsg.Request, now time.Time) kmsg.Response {
	if describe, ok := req.(*kmsg.DescribeQuorumRequest); ok {
		return describeQuorum(describe, a.c.quorum(a.sessions.nodes, now))
	}
	if rejection := a.c.rejectObsolete(plan.Image(), req); rejection != nil {
		return rejection
	}
	resp, err := plan.Decide(req)
	a.c.logViolation(err)
	switch typed := resp.(type) {
	case *kmsg.BrokerHeartbeatResponse:
		attachSessionTimeout(typed, a.c.cfg.SessionTimeout)
		switch registered := plan.Image().Brokers[req.(*kmsg.BrokerHeartbeatRequest).BrokerID]; typed.ErrorCode {
		case 0:
			a.attachFormer(typed, registered)
		case kerr.StaleBrokerEpoch.Code:
			a.attachHolder(&typed.UnknownTags, registered)
		}
	case *kmsg.BrokerRegistrationResponse:
		registration := req.(*kmsg.BrokerRegistrationRequest)
		a.c.logOutdated(registration, typed)
		if typed.ErrorCode == kerr.DuplicateBrokerRegistration.Code {
			registered := plan.Image().Brokers[registration.BrokerID]
			a.attachHolder(&typed.UnknownTags, registered)
			if registered.DirectoryID == registration.LogDirs[0] {
				a.sessions.contest(registered)
			}
			// A process is already registered with this node ID. Probe it, because its machine may
			// have rebooted without closing its connections.
			a.probe(registration.BrokerID, false)
		}
	}
	return resp
}

// handles reports whether the active controller supports an API key.
func handles(key int16) bool {
	return key == kmsg.DescribeQuorum.Int16() || decide.Handles(key)
}

// propose commits a batch through Raft and returns the metadata version that includes it.
func (a *active) propose(image *metadata.Image, batch metadata.Batch) (uint64, error) {
	if len(batch.Records) == 0 {
		return image.Version, nil
	}
	entry := metadata.AppendBatch(nil, batch)
	// An entry that can't be decoded must never reach the log: it would crash every node at every
	// start.
	if err := metadata.CheckEncoded(entry); err != nil {
		a.c.cfg.Logger.Error("metadata change refused: no node could read it", "error", err)
		return 0, err
	}
	start := time.Now()
	index, response, err := a.c.raft.Propose(newEntry(image, entry))
	if err != nil {
		a.c.cfg.Logger.Info("metadata change failed", "error", err)
		return 0, err
	}
	a.c.commitDurations.Observe(time.Since(start))
	switch result := response.(type) {
	case uint64:
		a.announce(index)
		return result, nil
	case error:
		return 0, result
	}
	return 0, errFailed
}

// announce notifies the other members that an entry is committed, so that they apply it
// immediately.
func (a *active) announce(index uint64) {
	for _, member := range a.c.raft.Servers() {
		if member.ID != a.c.raft.ID {
			a.announcer.Announce(member, index)
		}
	}
}

func (a *active) recordHeartbeats(batch []*pending, responses []kmsg.Response, now time.Time) {
	newest := int64(a.c.Image().Version)
	for i, p := range batch {
		if resp, ok := responses[i].(*kmsg.BrokerHeartbeatResponse); ok && resp.ErrorCode == 0 {
			req := p.req.(*kmsg.BrokerHeartbeatRequest)
			if a.sessions.touch(req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset, newest, p.conn, now) {
				a.members.trigger()
			}
			s := a.sessions.nodes[req.BrokerID]
			s.full = reportsFullDisk(req)
			a.sessions.report(s, health.Attached[health.Report](&req.UnknownTags), now)
		}
	}
	a.c.logViolation(a.sessions.checkHeartbeats(batch, responses, now))
}

func (a *active) decideFences(plan *decide.Plan, now time.Time) {
	expired, next := a.sessions.expired(plan.Image(), now)
	a.c.logViolation(a.sessions.checkExpiry(plan.Image(), now, expired, next))
	for _, id := range expired {
		a.c.cfg.Logger.Warn("node fenced: session expired", "node", id)
		sometimes.Reached(sometimes.NodeFenced)
	}
	if len(expired) > 0 {
		buggify.Rest(buggify.LateFence)
	}
	for _, id := range slices.Concat(a.pendingFences, expired, a.unfencedAtFormerAddresses(plan.Image())) {
		a.guard(plan, func() { plan.Fence(id) })
	}
	next = earliest(earliest(next, a.rebalanceAt), a.pollOverdue(plan.Image(), now))
	a.timer.Reset(max(earliest(next, a.sessions.listenBy()).Sub(now), time.Millisecond))
}

// decideBalance elects preferred leaders if the check is due, and reports whether it is complete.
func (a *active) decideBalance(plan *decide.Plan, now time.Time) bool {
	if a.rebalanceAt.IsZero() || now.Before(a.rebalanceAt) {
		return false
	}
	awaited := len(plan.AwaitedHandovers())
	if moved := plan.Rebalance(); moved > 0 {
		aging.LeaderRebalance.Reached()
		a.c.cfg.Logger.Info("preferred leaders elected", "partitions", moved)
	}
	if len(plan.AwaitedHandovers()) > awaited {
		a.rebalanceAt = now.Add(health.ReviewInterval)
		return false
	}
	return true
}

// afterCommit triggers the follow-up work that a committed batch requires.
func (a *active) afterCommit(batch metadata.Batch) {
	a.balancer.committed(batch)
	members, partitions := false, false
	for _, record := range batch.Records {
		switch record := record.(type) {
		case *metadata.BrokerRecord, *metadata.BrokerStateRecord, *metadata.RemoveBrokerRecord, *metadata.VotersRecord:
			members = true
		case *metadata.PartitionRecord:
			partitions = true
			a.probation.observeChange(a.c.Image(), partitionKey{record.TopicID, record.Index})
		}
	}
	if members {
		a.members.trigger()
	}
	if partitions {
		a.scheduleRebalance()
	}
}

// scheduleRebalance schedules a leader balance check one interval from now. Only a batch with
// partition records can change the balance, so other batches don't schedule one.
func (a *active) scheduleRebalance() {
	if a.c.cfg.LeaderRebalance && a.rebalanceAt.IsZero() {
		a.rebalanceAt = time.Now().Add(a.c.cfg.LeaderImbalanceCheck)
	}
}

// connectionClosed is called when another node's connection closes. It immediately probes the nodes
// that sent their heartbeats on that connection, because their processes may have exited.
func (a *active) connectionClosed(conn *serverConn) {
	for _, id := range a.sessions.disconnect(conn) {
		if a.c.Image().Alive(id) {
			a.probe(id, conn.reset.Load())
			a.scheduleReprobe()
		}
	}
}

// scheduleReprobe schedules another probe of the nodes that have no heartbeat connection. The
// controller normally detects a process's exit when that connection closes, so it has to poll these
// nodes instead. The probes repeat until each node has sent a heartbeat.
func (a *active) scheduleReprobe() {
	if a.reprobing {
		return
	}
	a.reprobing = true
	time.AfterFunc(reprobeInterval, func() { a.post(a.reprobe) })
}

func (a *active) reprobe() {
	a.reprobing = false
	for id, broker := range a.c.Image().Brokers {
		if !broker.Fenced && id != a.c.cfg.NodeID && a.sessions.live(broker, time.Now()).conn == nil {
			a.probe(id, false)
			a.scheduleReprobe()
		}
	}
}

// probe checks in the background whether a node's process has exited, and fences the node if it
// has. The node is not fenced if it sends a heartbeat after the probe has started. reset means that
// the node's last connection was reset rather than closed.
func (a *active) probe(id int32, reset bool) {
	broker := a.c.Image().Brokers[id]
	if broker == nil || id == a.c.cfg.NodeID {
		return
	}
	if _, busy := a.probing[id]; busy {
		a.probing[id] = true
		return
	}
	a.probing[id] = false
	started, restarted := time.Now(), a.sessions.mayHaveRestarted(broker)
	go func() {
		dead := a.c.isGone(a.ctx, broker, reset, restarted)
		a.post(func() {
			again := a.probing[id]
			delete(a.probing, id)
			current := a.c.Image().Brokers[id]
			switch {
			case current == nil || current.Epoch != broker.Epoch:
			case dead && !a.sessions.heardSince(broker, started):
				if s := a.sessions.nodes[id]; s != nil && s.conn != nil {
					a.sessions.disconnect(s.conn)
				}
				if !current.Fenced {
					a.c.cfg.Logger.Warn("node fenced: its process has ended", "node", id)
					a.pendingFences = append(a.pendingFences, id)
				}
			case again:
				a.probe(id, reset)
			}
		})
	}()
}

// newPlan starts a plan with this node's settings.
func (a *active) newPlan(image *metadata.Image, now time.Time) *decide.Plan {
	cfg := &a.c.cfg
	return decide.NewPlan(image, decide.Settings{
		Static: cfg.Static, NumPartitions: cfg.NumPartitions, ReplicationFactor: cfg.ReplicationFactor, Full: a.avoidedLeaders(image, now),
		Members: func() []decide.Member { return a.c.members(a.sessions.nodes, now) }, InitialLevel: cfg.InitialLevel,
		Running: func(broker *metadata.Broker) bool { return a.running(broker, now) },
		Logs:    a.logs.at(image, now), RecoveryTimeout: cfg.LeaderRecoveryTimeout, UncleanRecoveryTimeout: cfg.UncleanRecoveryTimeout,
		EmptyLeaderElection: cfg.EmptyLeaderElection,
		Verified:            a.verified.at(now), Tails: a.tailsOf, Now: now,
	}, a.c.random)
}

// newClusterID returns the ID for a new cluster: the configured one, or a random one.
func (c *Controller) newClusterID() string {
	if c.cfg.ClusterID != "" {
		return c.cfg.ClusterID
	}
	return metadata.FormatID(uuid.New())
}
