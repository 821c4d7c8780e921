package controller

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
)

const (
	// attemptTimeout limits one attempt at a node that accepts a request but doesn't respond. A
	// leader that has lost its majority steps down and rejects the request much sooner.
	attemptTimeout = 10 * time.Second
	// guessTimeout limits one attempt to send a request to a node that Raft doesn't report as the
	// leader. It is shorter than attemptTimeout. A leader change normally cancels a hanging
	// attempt, but a node that is not a quorum member yet is never notified of leader changes.
	guessTimeout = 3 * time.Second
	// retryMin and retryMax bound the backoff while there is no active controller. A leader change
	// interrupts the backoff.
	retryMin = 10 * time.Millisecond
	retryMax = 250 * time.Millisecond
	// seedsFallbackPause determines when a member that knows no leader stops relying on Raft to
	// report one. Once a request's backoff exceeds this value, the member suspects that it was
	// removed from the quorum, and also tries the addresses from Controller.seeds.
	seedsFallbackPause = 100 * time.Millisecond
)

// Request sends a request to the active controller, on this or another node. It returns the
// response once the local image includes the request's effects and all subscribers have seen them.
// While there is no active controller, it retries until ctx is done.
//
// It also retries attempts with an unknown outcome. As in Kafka, a request can therefore fail
// because it has already been executed. For example, CreateTopics can return TOPIC_ALREADY_EXISTS
// for the topic that its first attempt created.
//
// See the function handles for the supported API keys. Requests are always sent in their latest
// version. Request returns ctx.Err(), ErrClosed, or an error for an unsupported request.
func (c *Controller) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if probe := asQuorumProbe(req); probe != nil {
		return c.probeQuorum(ctx, probe), nil
	}
	resp, version, err := c.send(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := c.dispatch.wait(ctx, version); err != nil {
		return nil, err
	}
	return resp, nil
}

// send executes a request on the active controller, with retries, and returns the metadata version
// that includes its effects.
func (c *Controller) send(ctx context.Context, req kmsg.Request) (kmsg.Response, uint64, error) {
	if !handles(req.Key()) {
		return nil, 0, fmt.Errorf("controller: %s is not a request for the controller", kmsg.NameForKey(req.Key()))
	}
	version := req.GetVersion()
	newest := newestVersion(req)
	hint := ""
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		leaderChanged := c.leaderChanged.Next()
		resp, at, leader, err := c.try(ctx, newest, hint, pause > seedsFallbackPause)
		switch {
		case err == nil:
			resp.SetVersion(version)
			return resp, at, nil
		case ctx.Err() != nil:
			return nil, 0, ctx.Err()
		case c.isClosing():
			return nil, 0, ErrClosed
		case errors.Is(err, errUnsupported), errors.Is(err, errRejectedDecision):
			return nil, 0, err
		}
		markRepeated(newest)
		if leader != "" && leader != hint {
			hint = leader
			continue
		}
		hint = ""
		select {
		case <-leaderChanged:
			pause = retryMin
		case <-time.After(pause):
		case <-ctx.Done():
		case <-c.closing:
		}
	}
}

// markRepeated flags a voter change as a retry, because an earlier attempt may have taken effect.
func markRepeated(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.AddRaftVoterRequest:
		req.UnknownTags.Set(decide.RepeatedTag, nil)
	case *kmsg.RemoveRaftVoterRequest:
		req.UnknownTags.Set(decide.RepeatedTag, nil)
	}
}

// newestVersion returns a copy of a request in its latest version, so that encoding it loses no
// fields.
func newestVersion(req kmsg.Request) kmsg.Request {
	copied := reflect.New(reflect.TypeOf(req).Elem())
	copied.Elem().Set(reflect.ValueOf(req).Elem())
	version := req.GetVersion()
	req = copied.Interface().(kmsg.Request)
	switch r := req.(type) {
	case *kmsg.DeleteTopicsRequest:
		for _, name := range r.TopicNames {
			topic := kmsg.NewDeleteTopicsRequestTopic()
			topic.Topic = &name
			r.Topics = append(slices.Clip(r.Topics), topic)
		}
		r.TopicNames = nil
	case *kmsg.AlterPartitionRequest:
		if version < 3 {
			r.Topics = withEpochs(r.Topics)
		}
	}
	req.SetVersion(req.MaxVersion())
	return req
}

// withEpochs converts the ISRs of AlterPartition version 2, which have no broker epochs, to the
// form of version 3.
func withEpochs(topics []kmsg.AlterPartitionRequestTopic) []kmsg.AlterPartitionRequestTopic {
	topics = slices.Clone(topics)
	for i := range topics {
		topics[i].Partitions = slices.Clone(topics[i].Partitions)
		for j := range topics[i].Partitions {
			partition := &topics[i].Partitions[j]
			partition.NewEpochISR = slices.Clone(partition.NewEpochISR)
			for _, node := range partition.NewISR {
				member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
				member.BrokerID, member.BrokerEpoch = node, -1
				partition.NewEpochISR = append(partition.NewEpochISR, member)
			}
			partition.NewISR = nil
		}
	}
	return topics
}

// try makes one attempt to execute a request. It uses the first of these that is available:
//
//  1. the local active controller;
//  2. the leader that Raft reports;
//  3. hint, the leader's address according to the previous attempt;
//  4. each address from Controller.seeds.
//
// The seeds are needed because Raft reports no leader on a node that is not a quorum member. A node
// that has a metadata log tries them only if useSeeds is set. The result leader is the hint for the
// next attempt.
func (c *Controller) try(ctx context.Context, req kmsg.Request, hint string, useSeeds bool) (resp kmsg.Response, version uint64, leader string, err error) {
	if a := c.serving(); a != nil {
		resp, version, err = c.tryLocal(ctx, a, req)
		return resp, version, "", err
	}
	if address := c.raft.LeaderAddress(); address != "" && address != c.listener.Advertised {
		return c.tryAt(ctx, address, req, attemptTimeout)
	}
	if hint != "" {
		return c.tryAt(ctx, hint, req, guessTimeout)
	}
	err = errNotActive
	if c.raft.LastIndex() > 0 && !useSeeds {
		return nil, 0, "", err // wait for Raft to report a leader
	}
	for _, address := range c.seeds() {
		if resp, version, leader, err = c.tryAt(ctx, address, req, guessTimeout); err == nil || leader != "" {
			return resp, version, leader, err
		}
	}
	return nil, 0, "", err
}

func (c *Controller) tryLocal(ctx context.Context, a *active, req kmsg.Request) (kmsg.Response, uint64, error) {
	type outcome struct {
		resp    kmsg.Response
		version uint64
		err     error
	}
	to := make(chan outcome, 1)
	a.queue.put(&pending{req: req, done: func(resp kmsg.Response, version uint64, err error) { to <- outcome{resp, version, err} }})
	for {
		leaderChanged := c.leaderChanged.Next()
		if c.raft.Stalled() && req.Key() == kmsg.BrokerHeartbeat.Int16() {
			return nil, 0, errNotActive // the successor needs this node's report
		}
		select {
		case o := <-to:
			return o.resp, o.version, o.err
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		case <-leaderChanged:
		}
	}
}

// tryAt sends a request to another node. The attempt is canceled when Raft reports a different
// leader. It is also canceled when the same leader starts a new term, because that node may have
// restarted and lost the request.
func (c *Controller) tryAt(ctx context.Context, address string, req kmsg.Request, timeout time.Duration) (resp kmsg.Response, version uint64, leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	led, term := c.raft.LeaderAddress() == address, c.raft.CurrentTerm()
	go func() {
		for {
			leaderChanged := c.leaderChanged.Next()
			if now := c.raft.LeaderAddress(); now != "" && (now != address || led && c.raft.CurrentTerm() != term) {
				cancel()
				return
			}
			select {
			case <-leaderChanged:
			case <-ctx.Done():
				return
			}
		}
	}()
	p, err := c.peers.get(ctx, address)
	if err != nil {
		return nil, 0, "", err
	}
	body := req.AppendTo(nil)
	if body == nil { // a string is too long to be encoded
		return nil, 0, "", fmt.Errorf("%w: a field is too long", errUnsupported)
	}
	if len(body) > frameBytesMax-requestHeader {
		return nil, 0, "", fmt.Errorf("%w: %d bytes", errUnsupported, len(body))
	}
	f, err := p.call(ctx, req.Key(), req.GetVersion(), body)
	if err != nil {
		return nil, 0, "", err
	}
	switch f.status {
	case statusOK:
		resp = req.ResponseKind()
		return resp, f.metadata, "", resp.ReadFrom(f.body)
	case statusUnsupported:
		// A rejected decision has the same status, which is the only one that no release retries.
		return nil, 0, "", fmt.Errorf("%w, or has logged an internal error for it", errUnsupported)
	}
	return nil, 0, f.leader, errNotActive
}

// submit queues another node's request, or rejects it if this node is not the active controller.
func (c *Controller) submit(p *pending) {
	if a := c.serving(); a != nil {
		a.queue.put(p)
		return
	}
	p.done(nil, 0, errNotActive)
}

// connectionClosed notifies the local active controller, if any, that another node's connection has
// closed.
func (c *Controller) connectionClosed(conn *serverConn) {
	if a := c.active.Load(); a != nil {
		a.post(func() { a.connectionClosed(conn) })
	}
}
