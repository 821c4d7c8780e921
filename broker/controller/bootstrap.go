package controller

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// Bootstrapping a cluster from controller.quorum.bootstrap.servers.
//
// The setting lists addresses, not node IDs, and each node has its own copy of it. Kafka requires
// an operator to format every disk with the initial voters. There is no such step here, so the
// nodes must agree on the voters themselves. The initial voters are the nodes that respond at the
// listed addresses. The node with the lowest ID bootstraps the cluster once both conditions hold:
//
//   - A node has responded at every address in its list, and none of these nodes belongs to a
//     cluster.
//   - Every one of these nodes resolves its own list to the same set of nodes.
//
// Invariant: nodes with overlapping lists never bootstrap two clusters. In detail:
//
//   - A node that is down blocks the bootstrap, because it may hold an existing cluster. Every
//     voter must be up once, as with controller.quorum.voters.
//   - A node that lost its disk learns from the others that a cluster exists, and joins it. Because
//     the node is listed, it becomes a voter again. It waits while all the others are down.
//   - Two different lists can't both bootstrap a cluster if they share a node, because the shared
//     node reports only one set of nodes. If one list is a subset of the other, the nodes of the
//     shorter list bootstrap, and the rest join. Lists that overlap in any other way bootstrap
//     nothing, and the nodes log why.
//   - An address that resolves to changing nodes, such as a load balancer's, could make a node
//     believe that it is alone. So each address must resolve to the same node several times in a
//     row.
//   - A node that is not at any address of its list never bootstraps. It joins as a non-voter, as
//     in Kafka, unless controller.quorum.auto.join.enable is set.
//
// The protocol does not protect against a node that responds and is then restarted with another
// list, in the moment before the bootstrap. If a node is alone in its list and loses its disk, it
// has no peer to query. It learns that a cluster exists only if the cluster's brokers contact it
// (see bootstrapCluster).

const (
	// stableRounds is how many times in a row the same node must respond at a bootstrap address
	// before the result is trusted. stablePause is the time between two of these queries.
	stableRounds = 5
	stablePause  = 50 * time.Millisecond
	// bootstrapPeersMax limits the number of nodes in a bootstrapView.
	bootstrapPeersMax = 1024
)

// bootstrapKey is the key of the internal request that fetches a node's bootstrapView.
const bootstrapKey int16 = -4

// bootstrapView is one node's state in the bootstrap protocol, and the body of a bootstrapKey
// response.
type bootstrapView struct {
	hello
	// address is the advertised address of the node's controller listener.
	address string
	// peers holds the sorted directory IDs of the nodes that respond at the addresses in the
	// node's bootstrap list. It is empty until the same nodes have responded stableRounds times in
	// a row.
	peers []metadata.UUID
}

// append encodes the view: the number of peers, their IDs, the length-prefixed address, and the
// node's identity (see hello). Integers are 16 bits, big-endian.
func (v *bootstrapView) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(v.peers)))
	for _, id := range v.peers {
		b = append(b, id[:]...)
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(v.address)))
	b = append(b, v.address...)
	return v.hello.append(b)
}

func parseBootstrapView(b []byte) (v bootstrapView, err error) {
	malformed := fmt.Errorf("%w: invalid bootstrap view of %d bytes", errFrame, len(b))
	readBytes := func(size int) (part []byte) {
		if err != nil || len(b) < size {
			err = malformed
			return nil
		}
		part, b = b[:size], b[size:]
		return part
	}
	readUint16 := func() int {
		if part := readBytes(2); part != nil {
			return int(binary.BigEndian.Uint16(part))
		}
		return 0
	}
	count := readUint16()
	if count > bootstrapPeersMax {
		return v, malformed
	}
	for range count {
		if part := readBytes(len(metadata.UUID{})); part != nil {
			v.peers = append(v.peers, metadata.UUID(part))
		}
	}
	v.address = string(readBytes(readUint16()))
	if err != nil {
		return v, err
	}
	v.hello, err = parseHello(b)
	return v, err
}

// bootstrapView returns this node's state in the bootstrap protocol.
func (c *Controller) bootstrapView() bootstrapView {
	view := bootstrapView{hello: c.hello(), address: c.listener.Advertised}
	if peers := c.bootstrapPeers.Load(); peers != nil {
		view.peers = *peers
	}
	return view
}

// markVoterStatusKnown signals that the result of wantsVote will not change any more. The node's
// registration waits for this, because it states whether the node wants to be a voter.
func (c *Controller) markVoterStatusKnown() {
	c.voterStatusOnce.Do(func() { close(c.voterStatusKnown) })
}

// wantsVote reports whether this node registers as a voter. It applies only to clusters that use
// bootstrap servers in place of a static voter list.
func (c *Controller) wantsVote() bool {
	return len(c.cfg.Bootstrap) > 0 && c.cfg.Controls && (c.listed.Load() || c.cfg.JoinsVoters || c.raft.IsVoter())
}

// registeredVoters returns the controller addresses of the nodes that registered as voters, by node
// ID. It also includes initial voters that have not registered yet, so that they remain voters.
// Their node IDs are unknown, so they get negative placeholder IDs.
func (c *Controller) registeredVoters() map[int32]string {
	voters := map[int32]string{}
	known := map[raft.ServerID]bool{}
	image := c.Image()
	for id, broker := range image.Brokers {
		known[raftnode.ServerID(broker.DirectoryID)] = true
		if broker.Is(metadata.Votes) {
			voters[id] = broker.ControllerAddress
		}
	}
	for i, server := range c.raft.Servers() {
		if server.Suffrage == raft.Voter && !known[server.ID] && !c.memberHistory.hasSuccessor(image, server.ID) {
			voters[-1-int32(i)] = string(server.Address)
		}
	}
	return voters
}

// bootstrapFromServers runs the bootstrap protocol. It returns when this node has bootstrapped the
// cluster, a cluster already exists, or this node turns out not to be an initial voter.
func (c *Controller) bootstrapFromServers(ctx context.Context) {
	if !c.cfg.Controls {
		return
	}
	var before []metadata.UUID
	stable, lastLogged := 0, ""
	for pause := time.Duration(0); ctx.Err() == nil && c.raft.LastIndex() == 0; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		views, err := c.fetchViews(ctx)
		if errors.Is(err, errHasCluster) {
			c.cfg.Logger.Info("joining the cluster of another controller", "reason", err)
			return
		}
		var peers []metadata.UUID
		if err == nil {
			peers = slices.SortedFunc(maps.Keys(views), compareIDs)
		}
		if stable++; err != nil || !slices.Equal(peers, before) {
			stable = 0
		}
		before, pause = peers, stablePause
		if stable < stableRounds {
			c.bootstrapPeers.Store(nil)
		} else {
			c.bootstrapPeers.Store(&peers)
			if _, listed := views[c.identity.DirectoryID]; !listed {
				c.cfg.Logger.Info("joining without a vote: no address in controller.quorum.bootstrap.servers leads to this node", "servers", c.cfg.Bootstrap)
				return
			}
			c.markVoterStatusKnown()
			if err = checkViewsAgree(views, peers); err == nil && lowestNode(views).directoryID == c.identity.DirectoryID {
				c.bootstrapCluster(ctx, c.initialVoters(views))
				return
			}
		}
		if err != nil {
			pause = formationRetry
			if err.Error() != lastLogged {
				lastLogged = err.Error()
				c.cfg.Logger.Info("waiting for the controllers in controller.quorum.bootstrap.servers to form the cluster", "reason", err)
			}
		}
	}
}

// errHasCluster means that a peer already belongs to a cluster.
var errHasCluster = errors.New("controller: a cluster already exists")

// fetchViews requests the bootstrapView of the node at every address in Config.Bootstrap, and
// returns the views by directory ID. It returns an error if no bootstrap is possible: a node did
// not respond, two nodes have the same ID, or a cluster already exists. The last case is
// errHasCluster, and takes precedence over the others.
func (c *Controller) fetchViews(ctx context.Context) (map[metadata.UUID]bootstrapView, error) {
	type result struct {
		view bootstrapView
		err  error
	}
	results := make(chan result, len(c.cfg.Bootstrap))
	for _, address := range c.cfg.Bootstrap {
		go func() {
			view, err := c.fetchView(ctx, address)
			switch {
			case err != nil:
				err = fmt.Errorf("%s: %w", address, err)
			case view.hasCluster && view.directoryID != c.identity.DirectoryID:
				err = fmt.Errorf("%w: node %d at %s", errHasCluster, view.nodeID, address)
			}
			results <- result{view, err}
		}()
	}
	views, ids := map[metadata.UUID]bootstrapView{}, map[int32]metadata.UUID{}
	var first error
	for range c.cfg.Bootstrap {
		a := <-results
		if a.view.directoryID == c.identity.DirectoryID {
			c.listed.Store(true)
		}
		if other, taken := ids[a.view.nodeID]; a.err == nil && taken && other != a.view.directoryID {
			a.err = fmt.Errorf("two nodes have node.id %d", a.view.nodeID)
		}
		if a.err == nil {
			views[a.view.directoryID], ids[a.view.nodeID] = a.view, a.view.directoryID
		} else if first == nil || errors.Is(a.err, errHasCluster) {
			first = a.err
		}
	}
	return views, first
}

// bootstrapBlocker explains why this node has not joined the cluster in Config.Bootstrap yet.
func (c *Controller) bootstrapBlocker(ctx context.Context) string {
	switch _, err := c.fetchViews(ctx); {
	case errors.Is(err, errHasCluster), err != nil && !c.startedEmpty:
		return "the controllers have no leader, or the leader has not responded to the registration: " + err.Error()
	case err != nil:
		return "the cluster has not formed yet, which requires every node in controller.quorum.bootstrap.servers to be up: " + err.Error()
	}
	return "the controllers in controller.quorum.bootstrap.servers have not formed the cluster yet: check that all have the same list"
}

func (c *Controller) fetchView(ctx context.Context, address string) (bootstrapView, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	body, err := c.callOnce(ctx, address, bootstrapKey, nil)
	if err != nil {
		return bootstrapView{}, err
	}
	return parseBootstrapView(body)
}

// checkViewsAgree returns an error unless every view lists exactly the given peers.
func checkViewsAgree(views map[metadata.UUID]bootstrapView, peers []metadata.UUID) error {
	for _, view := range views {
		if len(view.peers) == 0 {
			return fmt.Errorf("node %d has not reached all of its bootstrap servers yet", view.nodeID)
		}
		if !slices.Equal(view.peers, peers) {
			return fmt.Errorf("node %d has different bootstrap servers; all controllers need the same list", view.nodeID)
		}
	}
	return nil
}

// lowestNode returns the view of the node with the lowest ID.
func lowestNode(views map[metadata.UUID]bootstrapView) bootstrapView {
	return slices.MinFunc(slices.Collect(maps.Values(views)), func(a, b bootstrapView) int { return int(a.nodeID) - int(b.nodeID) })
}

func (c *Controller) initialVoters(views map[metadata.UUID]bootstrapView) (configuration raft.Configuration) {
	for _, id := range slices.SortedFunc(maps.Keys(views), compareIDs) {
		configuration.Servers = append(configuration.Servers, c.member(views[id].nodeID, id, views[id].address))
	}
	return configuration
}

func compareIDs(a, b metadata.UUID) int { return bytes.Compare(a[:], b[:]) }
