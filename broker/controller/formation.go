package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/internal/datadir"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// formationRetry is the time between two attempts to query the other voters.
const formationRetry = 200 * time.Millisecond

// formCluster bootstraps the cluster if it does not exist yet. This comment covers a static voter
// list; bootstrap.go covers bootstrap servers.
//
// Only the configured voter with the lowest ID bootstraps, and only after every other configured
// voter has reported that it has no cluster either. The other voters wait until that voter contacts
// them. A single voter has no peers to query.
//
// Invariant: no cluster is bootstrapped while any voter holds an existing one. A voter that lost
// its disk learns of the cluster from the others, and joins it by registering. If no voter has a
// cluster, there is no state to lose.
func (c *Controller) formCluster(ctx context.Context) {
	defer c.markVoterStatusKnown()
	if len(c.cfg.Bootstrap) > 0 && c.raft.LastIndex() == 0 {
		c.bootstrapFromServers(ctx)
		return
	}
	c.markVoterStatusKnown()
	if c.raft.LastIndex() > 0 || c.bootstrapNode() != c.cfg.NodeID {
		c.campaignIfOnlyVoter(ctx)
		return
	}
	configuration := raft.Configuration{Servers: []raft.Server{c.member(c.cfg.NodeID, c.identity.DirectoryID, c.listener.Advertised)}}
	for _, id := range slices.Sorted(maps.Keys(c.cfg.Controllers)) {
		if id == c.cfg.NodeID {
			continue
		}
		remote, ok := c.awaitEmptyVoter(ctx, id)
		if !ok {
			return
		}
		configuration.Servers = append(configuration.Servers, c.member(id, remote.directoryID, c.cfg.Controllers[id]))
	}
	c.bootstrapCluster(ctx, configuration)
}

// bootstrapCluster creates the cluster with its initial voters.
//
// If all voters have lost their disks, none of them knows that a cluster already exists. The
// cluster's other running nodes do know, and they keep contacting the voters' addresses. Voters that
// start together could bootstrap before any of those reaches them, so this node first listens for
// bootstrapGrace.
func (c *Controller) bootstrapCluster(ctx context.Context, configuration raft.Configuration) {
	if len(c.cfg.Controllers)+len(c.cfg.Bootstrap) > 0 {
		select {
		case <-time.After(time.Until(c.listener.Since.Add(bootstrapGrace))):
		case <-ctx.Done():
			return
		}
	}
	if c.clusterExists.Load() || c.rejoin.inProgress() {
		c.cfg.Logger.Warn("not bootstrapping a new cluster: " + clusterWithoutVoters)
		return
	}
	for _, d := range c.cfg.DataDirs {
		if cluster := datadir.Cluster(d); cluster != "" {
			c.fail(fmt.Errorf("%w: %s belongs to cluster %s, whose metadata is not in %s; no new cluster is formed", ErrWrongDisk, d.Path, cluster, c.cfg.Dir))
			return
		}
	}
	if err := c.raft.BootstrapCluster(configuration).Error(); err != nil {
		if ctx.Err() == nil {
			// An entry from the leader of an existing cluster arrived before this node could
			// bootstrap.
			c.cfg.Logger.Info("cluster already formed by another node", "reason", err)
		}
		return
	}
	c.cfg.Logger.Info("cluster formed", "voters", len(configuration.Servers))
	c.raft.Campaign()
}

// seeds returns the addresses at which to look for the active controller while Raft knows no
// leader. They are the addresses of the configured controllers, of the voters in the metadata, and
// of any leader that a peer has reported.
func (c *Controller) seeds() []string {
	var addresses []string
	for _, id := range slices.Sorted(maps.Keys(c.cfg.Controllers)) {
		if id != c.cfg.NodeID {
			addresses = append(addresses, c.cfg.Controllers[id])
		}
	}
	addresses = append(addresses, c.cfg.Bootstrap...)
	image := c.Image()
	for _, id := range image.Voters {
		if voter := image.Brokers[id]; voter != nil && id != c.cfg.NodeID && !slices.Contains(addresses, voter.ControllerAddress) {
			addresses = append(addresses, voter.ControllerAddress)
		}
	}
	if hint := c.leaderHint.Load(); hint != nil && hint.leader != c.listener.Advertised && !slices.Contains(addresses, hint.leader) {
		addresses = append(addresses, hint.leader)
	}
	return addresses
}

// bootstrapNode returns the ID of the node that bootstraps a new cluster, or -1 if this node is not
// a voter.
func (c *Controller) bootstrapNode() int32 {
	if len(c.cfg.Controllers) == 0 {
		return c.cfg.NodeID
	}
	if _, votes := c.cfg.Controllers[c.cfg.NodeID]; !votes {
		return -1
	}
	return slices.Min(slices.Collect(maps.Keys(c.cfg.Controllers)))
}

// voters returns the addresses of the nodes that should be voters, by node ID. The voter list in
// the metadata takes precedence over this node's configuration. If neither lists any voters, this
// node is the only voter.
func (c *Controller) voters() map[int32]string {
	if image := c.Image(); image.Voters != nil {
		return chosenVoters(image)
	}
	if len(c.cfg.Bootstrap) > 0 {
		return c.registeredVoters()
	}
	if len(c.cfg.Controllers) == 0 {
		return map[int32]string{c.cfg.NodeID: c.listener.Advertised}
	}
	return c.cfg.Controllers
}

func (c *Controller) member(id int32, directory metadata.UUID, address string) raft.Server {
	return raft.Server{Suffrage: raft.Voter, ID: raftnode.ServerID(directory), Address: raft.ServerAddress(address)}
}

// awaitEmptyVoter waits until a voter reports that it belongs to no cluster, and returns the
// voter's identity. It returns false if the voter does belong to a cluster, or if this node has
// joined one in the meantime.
func (c *Controller) awaitEmptyVoter(ctx context.Context, id int32) (hello, bool) {
	for logged := false; ctx.Err() == nil && c.raft.LastIndex() == 0; logged = true {
		remote, err := c.fetchHello(ctx, c.cfg.Controllers[id])
		if err == nil && remote.nodeID != id {
			err = fmt.Errorf("node %d responded at the address of node %d", remote.nodeID, id)
		}
		if err == nil {
			if remote.hasCluster {
				c.cfg.Logger.Info("joining the cluster of another voter", "node", id)
				return remote, false
			}
			return remote, true
		}
		if !logged {
			c.cfg.Logger.Info("waiting for a voter to form the cluster", "node", id, "address", c.cfg.Controllers[id], "error", err)
		}
		select {
		case <-time.After(formationRetry):
		case <-ctx.Done():
		}
	}
	return hello{}, false
}

func (c *Controller) fetchHello(ctx context.Context, address string) (hello, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	p, err := dialPeer(ctx, c.cfg.Net, address, nil)
	if err != nil {
		return hello{}, err
	}
	defer p.fail(context.Canceled)
	return p.hello(ctx)
}

// hello returns this node's identity.
func (c *Controller) hello() hello {
	return hello{
		nodeID: c.cfg.NodeID, directoryID: c.identity.DirectoryID, incarnation: c.incarnation,
		hasCluster: c.raft.LastIndex() > 0 || c.identity.Cluster() != "", clusterID: c.Image().ClusterID,
	}
}

// campaignIfOnlyVoter starts an election without waiting for the election timeout if this node is
// the only voter. It does wait for the first survey of other nodes (see survey.go). That survey may
// show that this node is a clone, or that the quorum was recovered without it.
func (c *Controller) campaignIfOnlyVoter(ctx context.Context) {
	if !c.raft.IsOnlyVoter() {
		return
	}
	select {
	case <-c.surveyed:
		if !c.failed() {
			c.raft.Campaign()
		}
	case <-ctx.Done():
	}
}
