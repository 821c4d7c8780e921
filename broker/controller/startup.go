package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/aging"
	"odradek/broker/controller/internal/raftnode"
)

const (
	// clusterWithoutVoters is the log message of a voter that has no metadata, but doesn't
	// bootstrap a cluster because nodes of an existing cluster have contacted it.
	clusterWithoutVoters = "this voter has no metadata, but nodes of an existing cluster are running. It joins them when they have a leader; " + recoverAdvice +
		". To start a new cluster instead, stop those nodes and restart this one"
	restoredVoterWaits = "this voter was restored from a backup or its .lock was deleted, so it may be outdated: start the missing voters. " +
		"If they are lost, stop the node with the newest metadata and run `odradek quorum recover --data DIR` on it"
	relocatedNodeWaits = "this node was moved or copied, and dials only the voters in its configuration: list all of them in " +
		"controller.quorum.voters or controller.quorum.bootstrap.servers, and start them. For a copy of only some voters, run `odradek quorum recover --data DIR` on one"
	noMajorityReached = "the metadata quorum has no majority that this node can reach: start the missing voters, or restore the network to them. " +
		"They may be working without this node, so check on their machines before you follow docs/recovery.md"
	recoverAdvice = "if most voters have lost their disks, stop a surviving node and run `odradek quorum recover --data DIR` on it"
)

// explainWaiting logs why this node is not serving yet, at growing intervals, until it first
// serves. After that, the heartbeat loop logs any problems.
func (c *Controller) explainWaiting(ctx context.Context) {
	started := time.Now()
	for pause := noticePauseMin; ; pause = aging.NoticePauseMax.Cap(2 * pause) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		image := c.Image()
		if self := image.Brokers[c.cfg.NodeID]; c.isRegisteredIn(image) && (!self.Fenced || !self.Serves()) {
			return
		}
		reason, voters := c.startupBlocker(ctx)
		if ctx.Err() != nil {
			return
		}
		attributes := []any{"after", time.Since(started).Round(time.Second), "reason", reason}
		if voters != "" {
			attributes = append(attributes, "voters", voters)
		}
		c.cfg.Logger.Warn("node not ready yet", attributes...)
	}
}

// startupBlocker returns the reason why this node is not serving yet, and any problems with the
// configured voters.
func (c *Controller) startupBlocker(ctx context.Context) (reason, voters string) {
	if c.BrokerEpoch() >= 0 {
		switch {
		case !c.isReady():
			return "logs are still being opened", ""
		case !c.isRegisteredIn(c.Image()):
			return "the metadata on this node has not caught up with its registration", ""
		}
		return "the active controller has not unfenced this node", ""
	}
	if c.hasControllerRole() && c.raft.LastIndex() == 0 && c.clusterExists.Load() && c.leaderHint.Load() == nil {
		return clusterWithoutVoters, ""
	}
	if c.voteGuard.status().lacksEntries() && c.raft.LeaderAddress() == "" {
		return restoredVoterWaits, ""
	}
	isFormer := func(voter raft.Server) bool { return c.addresses.rejects(raftnode.Dialable(voter.Address)) }
	if c.raft.LeaderAddress() == "" && slices.ContainsFunc(c.raft.OtherVoters(), isFormer) {
		return relocatedNodeWaits, ""
	}
	if len(c.cfg.Bootstrap) > 0 {
		return c.bootstrapBlocker(ctx), ""
	}
	survey := c.queryVoters(ctx)
	voters = strings.Join(survey.problems, "; ")
	switch {
	case survey.reached <= survey.voters/2:
		return fmt.Sprintf("only %d of %d voters can be reached, and a majority is needed: check controller.quorum.voters, and that these nodes are running", survey.reached, survey.voters), voters
	case !survey.formed && survey.reached < survey.voters:
		return "the cluster has not formed yet, which requires all voters to be up: check controller.quorum.voters, and that these nodes are running", voters
	case c.raft.LeaderAddress() == "":
		return "the voters of the metadata quorum have not elected a leader; " + recoverAdvice, voters
	}
	return "the active controller at " + c.raft.LeaderAddress() + " has not responded to the registration", voters
}

// voterCheck is the result of querying the configured voters.
type voterCheck struct {
	voters, reached int // both include this node if it is a voter
	formed          bool
	problems        []string
}

func (c *Controller) queryVoters(ctx context.Context) voterCheck {
	type result struct {
		who hello
		err error
	}
	voters := c.voters()
	ids := slices.Sorted(maps.Keys(voters))
	results := make([]chan result, len(ids))
	for i, id := range ids {
		results[i] = make(chan result, 1)
		if id == c.cfg.NodeID {
			results[i] <- result{who: c.hello()}
			continue
		}
		go func() {
			who, err := c.fetchHello(ctx, voters[id])
			results[i] <- result{who, err}
		}()
	}
	s := voterCheck{voters: len(ids)}
	for i, id := range ids {
		a := <-results[i]
		if problem := c.problemWith(id, a.who, a.err); problem != "" {
			s.problems = append(s.problems, fmt.Sprintf("node %d at %s: %s", id, voters[id], problem))
			continue
		}
		s.reached++
		s.formed = s.formed || a.who.hasCluster
	}
	return s
}

// problemWith explains why the node at a voter's address is not the expected voter. It returns ""
// if it is.
func (c *Controller) problemWith(id int32, who hello, err error) string {
	own := c.KnownClusterID()
	switch {
	case err != nil:
		return err.Error()
	case who.nodeID != id:
		return fmt.Sprintf("node %d responded instead", who.nodeID)
	case own != "" && who.clusterID != "" && who.clusterID != own:
		return fmt.Sprintf("it belongs to cluster %s, but this node belongs to %s according to %s", who.clusterID, own, c.identity.File)
	}
	return ""
}
