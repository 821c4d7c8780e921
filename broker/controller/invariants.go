package controller

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// logViolation logs an invariant violation, and does nothing if err is nil. The messages for each
// invariant are rate-limited, because the controller usually retries a rejected decision and
// violates the invariant again.
func (c *Controller) logViolation(err error) {
	if v, ok := errors.AsType[*invariant.Violation](err); ok && c.notices.due(v.Name, time.Now()) {
		c.cfg.Logger.Error("internal error in the controller", "error", err)
	}
}

// checkApplied checks that entries are applied in order, and that the applied index follows them.
func (f *fsm) checkApplied(index uint64) error {
	previous := f.lastIndex
	f.lastIndex = index
	if applied := f.c.applied.Load(); index <= previous || applied != index {
		return invariant.Violated("controller/applied-index", "entry %d follows entry %d, and the applied index is %d", index, previous, applied)
	}
	return nil
}

// checkExpiry checks the result of sessions.expired.
func (s *sessions) checkExpiry(image *metadata.Image, now time.Time, expired []int32, next time.Time) error {
	if !invariant.Expensive() {
		return nil
	}
	for id, broker := range image.Brokers {
		known, listed := s.nodes[id], slices.Contains(expired, id)
		if broker.Fenced && !listed {
			continue
		}
		if broker.Fenced || known == nil || known.epoch != broker.Epoch {
			return invariant.Violated("controller/session-expiry", "node %d with epoch %d has the session %+v; expired: %v", id, broker.Epoch, known, expired)
		}
		if left := known.deadline.Sub(now); listed != (left <= 0) || left > s.timeout || !listed && (next.IsZero() || next.After(known.deadline)) {
			return invariant.Violated("controller/session-expiry", "the session of node %d has %v of %v left; expired: %v; next check in %v", id, left, s.timeout, expired, next.Sub(now))
		}
		// A node measures its session timeout from when it sent the heartbeat. The session must not
		// expire on the controller before it does on the node.
		if known.deadline.Sub(known.heardAt) < s.timeout || known.caughtUpAt.After(now) {
			return invariant.Violated("controller/session-expiry", "node %d has the session %+v with a timeout of %v", id, *known, s.timeout)
		}
	}
	return nil
}

// checkHeartbeats checks that each node's session reflects the node's last accepted heartbeat in a
// batch.
func (s *sessions) checkHeartbeats(batch []*pending, responses []kmsg.Response, now time.Time) error {
	if !invariant.Expensive() {
		return nil
	}
	var seen []int32
	for i, p := range slices.Backward(batch) {
		req, _ := p.req.(*kmsg.BrokerHeartbeatRequest)
		if resp, ok := responses[i].(*kmsg.BrokerHeartbeatResponse); !ok || resp.ErrorCode != 0 || slices.Contains(seen, req.BrokerID) {
			continue
		}
		seen = append(seen, req.BrokerID)
		known, full := s.nodes[req.BrokerID], false
		req.UnknownTags.Each(func(tag uint32, _ []byte) { full = full || tag == fullTag })
		if known == nil || known.full != full || known.epoch != req.BrokerEpoch || known.version != req.CurrentMetadataOffset || known.conn != p.conn || !known.heardAt.Equal(now) {
			return invariant.Violated("controller/session-of-heartbeat", "the session after %+v is %+v", *req, known)
		}
	}
	return nil
}

// checkCommitted runs after a plan's records were committed as the given metadata version. It
// checks that the image equals the plan's result, and that the balancer tracks every topic with
// automatic moves.
func (a *active) checkCommitted(plan *decide.Plan, version uint64) error {
	if !invariant.Expensive() || len(plan.Batch().Records) == 0 {
		return nil
	}
	image := a.c.Image()
	if image.Version != version || a.ctx.Err() != nil {
		return nil // a successor may have committed other batches
	}
	if keys := differences(contentOf(plan.Image()), contentOf(image)); len(keys) > 0 {
		return invariant.Violated("controller/committed-as-decided", "version %d differs from the plan in %s", version, formatKeys(keys))
	}
	for resource, set := range image.ConfigsOfType(metadata.ResourceTopic) {
		if set[config.MovingReplicas] != "" && !a.balancer.topics[resource.Name] {
			return invariant.Violated("controller/balancer-topics", "the balancer does not track the moves of topic %s", resource.Name)
		}
	}
	return nil
}

// checkStep checks that a change of the Raft configuration is legal before it is made. If step is
// nil, it checks that no change is needed. voters holds the nodes that should be voters.
func checkStep(step *memberStep, servers []raft.Server, image *metadata.Image, voters map[int32]string, members []decide.Member) error {
	find := func(id raft.ServerID) (isMember, votes bool) {
		i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id })
		return i >= 0, i >= 0 && servers[i].Suffrage == raft.Voter
	}
	mayVote := func(node int32) bool {
		broker := image.Brokers[node]
		_, wanted := voters[node]
		return wanted && broker != nil && (!broker.Fenced || !broker.Serves()) &&
			slices.ContainsFunc(members, func(m decide.Member) bool { return m.Directory == broker.DirectoryID && m.CaughtUp })
	}
	if step == nil {
		for node, broker := range image.Brokers {
			if isMember, votes := find(raftnode.ServerID(broker.DirectoryID)); !isMember || !votes && mayVote(node) {
				return invariant.Violated("controller/membership", "no change is planned, but node %d is missing from the members or voters of %v", node, servers)
			}
		}
		return nil
	}
	isMember, votes := find(step.id)
	node, legal := nodeOf(image, step.id), false
	switch step.action {
	case removeMember:
		legal = isMember && node < 0
	case removeVote:
		legal = votes
	case addVoter:
		legal = votes || isMember && mayVote(node)
	case addNonvoter:
		legal = !votes && node >= 0
	}
	if !legal {
		return invariant.Violated("controller/membership", "%+v for node %d is not a legal change of %v", *step, node, servers)
	}
	return nil
}
