package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env/sometimes"
)

const (
	// shutdownPoll is the pause between two heartbeats of a controlled shutdown.
	shutdownPoll = 20 * time.Millisecond
	// quorumCheckInterval is how often a controlled shutdown checks that a quorum still exists.
	// Most shutdowns finish before the first check.
	quorumCheckInterval = 100 * time.Millisecond
)

var (
	// errNotRegistered means that this process has not joined the cluster yet.
	errNotRegistered = errors.New("controller: not registered")
	// errNoQuorum means that a majority of the voters has stopped or is stopping.
	errNoQuorum = errors.New("controller: no other node can take over, because most voters of the metadata quorum have stopped or are stopping")
)

// Shutdown performs a controlled shutdown. The active controller moves this node's partition
// leaderships to other nodes, and if this node is the active controller, another voter takes over.
// It gives up if most voters have stopped, as when the whole cluster is stopped at the same time.
// Call Close afterwards.
//
// It returns ctx.Err(), ErrClosed, or an error if the node is not registered or there is no quorum.
func (c *Controller) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go c.watchQuorum(ctx, cancel)
	c.giveUpLease(ctx)
	c.stopSession()
	if c.BrokerEpoch() < 0 {
		return errNotRegistered // it leads nothing, and may never reach a controller
	}
	c.updateUnverified() // before the shutdown moves this node from ISRs to ELRs
	if err := c.leave(ctx); err != nil {
		if errors.Is(err, context.Canceled) {
			return context.Cause(ctx)
		}
		return err
	}
	return nil
}

// updateUnverified clears the consequences of an earlier unclean stop if no election can depend on
// the logs that it left. Each replica has then either rejoined its ISR, or has to before it leads.
func (c *Controller) updateUnverified() {
	image := c.Image()
	if !c.unverified.Load() || !c.isRegisteredIn(image) {
		return
	}
	for topic := range image.AllTopics() {
		for _, p := range topic.Partitions {
			if p.LastKnownLeader == c.cfg.NodeID || slices.Contains(p.ELR, c.cfg.NodeID) {
				return
			}
		}
	}
	c.unverified.Store(false)
}

// leave sends shutdown heartbeats until the active controller has moved all leaderships away from
// this node.
func (c *Controller) leave(ctx context.Context) error {
	for {
		image, _ := c.dispatch.changed()
		resp, _, err := c.heartbeat(ctx, image, false, true)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return fmt.Errorf("controlled shutdown: %w", err)
		}
		if resp.ShouldShutdown {
			return c.handOver(ctx)
		}
		sometimes.Reached(sometimes.NodeLeaving)
		select {
		case <-time.After(shutdownPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// handOver transfers the quorum's leadership if this node is the leader and there is another voter.
func (c *Controller) handOver(ctx context.Context) error {
	if c.raft.State() != raft.Leader || len(c.raft.OtherVoters()) == 0 {
		return nil
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.transferLeadership(c.raft.OtherVoters()...)
	}()
	select {
	case <-done:
		return nil // after a failure, the other voters elect a leader when this node has stopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// watchQuorum cancels a controlled shutdown when so many voters have stopped or are stopping that
// the rest are not a majority.
func (c *Controller) watchQuorum(ctx context.Context, cancel context.CancelCauseFunc) {
	for {
		select {
		case <-time.After(quorumCheckInterval):
		case <-ctx.Done():
			return
		}
		others := c.raft.OtherVoters()
		gone := make(chan bool, len(others))
		for _, voter := range others {
			go func() { gone <- c.isStopping(voter.ID) || c.refuses(raftnode.Dialable(voter.Address)) }()
		}
		left := 0
		for range others {
			if !<-gone {
				left++
			}
		}
		voters := len(others)
		if c.raft.IsVoter() {
			voters, left = voters+1, left+1
		}
		if voters > 0 && left < voters/2+1 {
			cancel(errNoQuorum)
			return
		}
	}
}

// isStopping reports whether a member is in controlled shutdown, according to the local metadata.
func (c *Controller) isStopping(member raft.ServerID) bool {
	image := c.Image()
	broker := image.Brokers[nodeOf(image, member)]
	return broker != nil && broker.ShuttingDown
}
