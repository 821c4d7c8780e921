package controller

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

const (
	// voterProbeTimeout bounds the connection to a voter, its authentication and one request.
	voterProbeTimeout = 1500 * time.Millisecond
	// leaderProbeTimeout bounds the request to a leader that may just have lost its majority.
	leaderProbeTimeout = 2 * time.Second
)

// asQuorumProbe returns req if it has metadata.ProbeQuorumTag, and nil otherwise.
func asQuorumProbe(req kmsg.Request) (probe *kmsg.DescribeQuorumRequest) {
	if describe, ok := req.(*kmsg.DescribeQuorumRequest); ok {
		describe.UnknownTags.Each(func(tag uint32, _ []byte) {
			if tag == metadata.ProbeQuorumTag {
				probe = describe
			}
		})
	}
	return probe
}

// probeQuorum describes the quorum with or without an active controller, and reports which voters
// respond to this node.
func (c *Controller) probeQuorum(ctx context.Context, req *kmsg.DescribeQuorumRequest) *kmsg.DescribeQuorumResponse {
	q := c.quorum(nil, time.Now())
	responded := make([]bool, len(q.Members))
	var probes sync.WaitGroup
	for i, m := range q.Members {
		if m.Voter {
			probes.Go(func() {
				responded[i] = directoryOf(m.DirectoryID) == c.identity.directoryID || c.responds(ctx, m.Address)
			})
		}
	}
	probes.Wait()
	var reachable []byte
	hasLeader := c.leaderAddress() != ""
	for i, m := range q.Members {
		if directory := directoryOf(m.DirectoryID); responded[i] {
			reachable = append(reachable, directory[:]...)
		} else if m.Voter && m.Address == c.leaderAddress() {
			hasLeader = false
		}
	}
	q.LeaderID = -1
	resp := describeQuorum(req, q)
	if hasLeader {
		ctx, cancel := context.WithTimeout(ctx, leaderProbeTimeout)
		defer cancel()
		if described, _, err := c.ask(ctx, req); err == nil {
			resp = described.(*kmsg.DescribeQuorumResponse)
		}
	}
	resp.UnknownTags.Set(metadata.ProbeQuorumTag, reachable)
	return resp
}

// responds reports whether a controller at address responds to a request. Any status counts.
func (c *Controller) responds(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, voterProbeTimeout)
	defer cancel()
	_, err := c.callOnce(ctx, address, votersKey, nil)
	return err == nil || errors.Is(err, errUnsupported)
}
