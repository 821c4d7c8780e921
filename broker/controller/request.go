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
	// attemptTimeout bounds one try at a node that takes a request and does not answer. A leader that lost its majority steps
	// down long before, and says so.
	attemptTimeout = 10 * time.Second
	// guessTimeout bounds one try at a node that Raft doesn't name as the leader. If that node hangs, no news of another
	// leader ends the try on a node that is not a member yet.
	guessTimeout = 3 * time.Second
	// retryMin and retryMax bound the pause between tries while there is no active controller. News of one ends a pause.
	retryMin = 10 * time.Millisecond
	retryMax = 250 * time.Millisecond
	// outsiderPause is the pause from which on a member of the quorum doubts that it still is one, and asks around.
	outsiderPause = 100 * time.Millisecond
)

// Request sends a request to the active controller, on this or another node, and returns its response when the local image
// includes its effects and all subscribers have seen them. While there is no active controller, it retries until ctx ends.
//
// It repeats attempts with an unknown outcome. As in Kafka, a request can therefore find that it was already carried out, for
// example TOPIC_ALREADY_EXISTS for the topic that it created. handles lists the supported requests. They are sent in their latest
// version, whatever version req has.
//
// Errors: ctx's, ErrClosed, and one for a request that is not for the controller.
func (c *Controller) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if probe := asQuorumProbe(req); probe != nil {
		return c.probeQuorum(ctx, probe), nil
	}
	resp, version, err := c.ask(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := c.dispatch.wait(ctx, version); err != nil {
		return nil, err
	}
	return resp, nil
}

// ask runs a request at the active controller and returns the version of the metadata that includes its effects.
func (c *Controller) ask(ctx context.Context, req kmsg.Request) (kmsg.Response, uint64, error) {
	if !handles(req.Key()) {
		return nil, 0, fmt.Errorf("controller: %s is not a request for the controller", kmsg.NameForKey(req.Key()))
	}
	version := req.GetVersion()
	newest := newestVersion(req)
	hint := ""
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		leaderChanged := c.leaderNews.Next()
		resp, at, leader, err := c.try(ctx, newest, hint, pause > outsiderPause)
		switch {
		case err == nil:
			resp.SetVersion(version)
			return resp, at, nil
		case ctx.Err() != nil:
			return nil, 0, ctx.Err()
		case c.isClosing():
			return nil, 0, ErrClosed
		case errors.Is(err, errUnsupported):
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

// markRepeated marks a request to change the voters that may have been carried out.
func markRepeated(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.AddRaftVoterRequest:
		req.UnknownTags.Set(decide.RepeatedTag, nil)
	case *kmsg.RemoveRaftVoterRequest:
		req.UnknownTags.Set(decide.RepeatedTag, nil)
	}
}

// newestVersion is the request in the newest version, in which nothing it says is lost on the way.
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

// withEpochs moves the members of version 2, which have no epochs, to where version 3 has them.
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

// try runs a request once, at the active controller as far as it is known: this node, where raft says, where the last one asked
// said, or else at each configured controller, one of which may know: raft is silent on a node that is no member, or not any
// more (askAround). leader is a new place to try.
func (c *Controller) try(ctx context.Context, req kmsg.Request, hint string, askAround bool) (resp kmsg.Response, version uint64, leader string, err error) {
	if a := c.active.Load(); a != nil {
		resp, version, err = c.tryHere(ctx, a, req)
		return resp, version, "", err
	}
	if address := c.leaderAddress(); address != "" && address != c.listener.advertise {
		return c.tryAt(ctx, address, req, attemptTimeout)
	}
	if hint != "" {
		return c.tryAt(ctx, hint, req, guessTimeout)
	}
	err = errNotActive
	if c.raft.LastIndex() > 0 && !askAround {
		return nil, 0, "", err // raft will say who leads
	}
	for _, address := range c.seeds() {
		if resp, version, leader, err = c.tryAt(ctx, address, req, guessTimeout); err == nil || leader != "" {
			return resp, version, leader, err
		}
	}
	return nil, 0, "", err
}

func (c *Controller) tryHere(ctx context.Context, a *active, req kmsg.Request) (kmsg.Response, uint64, error) {
	type outcome struct {
		resp    kmsg.Response
		version uint64
		err     error
	}
	to := make(chan outcome, 1)
	a.queue.put(&pending{req: req, done: func(resp kmsg.Response, version uint64, err error) { to <- outcome{resp, version, err} }})
	select {
	case o := <-to:
		return o.resp, o.version, o.err
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
}

// tryAt asks another node. The try ends early when raft says that somebody else leads, or that this node leads again: its process may be another one,
// which knows nothing of the request.
func (c *Controller) tryAt(ctx context.Context, address string, req kmsg.Request, timeout time.Duration) (resp kmsg.Response, version uint64, leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	led, term := c.leaderAddress() == address, c.raft.CurrentTerm()
	go func() {
		for {
			news := c.leaderNews.Next()
			if now := c.leaderAddress(); now != "" && (now != address || led && c.raft.CurrentTerm() != term) {
				cancel()
				return
			}
			select {
			case <-news:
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
		return nil, 0, "", errUnsupported
	}
	return nil, 0, f.leader, errNotActive
}

// submit hands a request of another node to the active controller, if that is here.
func (c *Controller) submit(p *pending) {
	if a := c.active.Load(); a != nil {
		a.queue.put(p)
		return
	}
	p.done(nil, 0, errNotActive)
}

// connectionEnded tells the active controller, if that is here, that another node's connection ended.
func (c *Controller) connectionEnded(conn *serverConn) {
	if a := c.active.Load(); a != nil {
		a.event(func() { a.connectionEnded(conn) })
	}
}
