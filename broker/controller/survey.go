package controller

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// In a survey, a node queries the addresses that it knows, to discover which nodes are running
// there. Raft itself can't discover that.
//
// A node runs a survey when it starts, and repeatedly while it has no leader. The leader surveys
// the members that it can't reach. Both sides exchange their state, so a node also learns about
// peers whose addresses it doesn't have. A survey can reveal:
//
//   - that a voter has moved (locate);
//   - that the quorum was recovered without this voter (generation.go);
//   - that this node runs on a copy of a running node's disk (replaced.go);
//   - that a cluster exists, which a node with an empty disk must join instead of bootstrapping;
//   - which entries exist that this node may have lost in a restore (voteGuard);
//   - the leader's address.

const (
	// surveyKey is the key of the internal request with which two nodes exchange their state. The
	// request and response bodies are both a peerState.
	surveyKey int16 = -6
	// surveyInterval is the time between two surveys. It also delays the first survey after the
	// loss of a leader, so that a normal election triggers none.
	surveyInterval = time.Second
	// bootstrapGrace is how long a voter listens for nodes of an existing cluster before it
	// bootstraps a new cluster. Such nodes try to contact the voter every retryMax.
	bootstrapGrace = 2*retryMax + 100*time.Millisecond
	// leaderlessNotice is how long a node is without a leader before it logs the reason.
	leaderlessNotice = 10 * time.Second
	// voterPadding is the number of zero bytes after a voter's ID in a peerState. Release 0.8.0
	// sends and expects them.
	voterPadding = 24
)

// peerState is what nodes exchange in a survey:
//
//	term INT64, broker epoch INT64, address COMPACT_STRING, leader COMPACT_STRING, hello COMPACT_BYTES,
//	log end COMPACT_STRING, and for each voter: directory UUID, voterPadding, restored BOOLEAN
type peerState struct {
	hello       // with the cluster ID from meta.properties
	term        uint64
	brokerEpoch int64 // -1 before its process has registered
	// address is the node's advertised address, and leader is the address of the leader that it
	// knows.
	address, leader string
	logEnd          logEnd
	voters          []metadata.UUID // their directory IDs
	restored        bool
}

func (s *peerState) append(b []byte) []byte {
	b = kbin.AppendInt64(kbin.AppendInt64(b, int64(s.term)), s.brokerEpoch)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, s.address), s.leader)
	b = kbin.AppendCompactString(kbin.AppendCompactBytes(b, s.hello.append(nil)), string(s.logEnd))
	for _, voter := range s.voters {
		b = append(kbin.AppendUuid(b, voter), make([]byte, voterPadding)...)
	}
	return kbin.AppendBool(b, s.restored)
}

func parsePeerState(b []byte) (s peerState, err error) {
	r := kbin.Reader{Src: b}
	s = peerState{term: uint64(r.Int64()), brokerEpoch: r.Int64(), address: r.CompactString(), leader: r.CompactString()}
	s.hello, err = parseHello(r.CompactBytes()) // empty, and so malformed, after any error of r
	s.logEnd = logEnd(r.CompactString())
	for len(r.Src) >= len(metadata.UUID{})+voterPadding {
		s.voters = append(s.voters, r.Uuid())
		r.Span(voterPadding)
	}
	s.restored = r.Bool()
	return s, err
}

func (c *Controller) peerState() peerState {
	s := peerState{hello: c.hello(), term: c.raft.CurrentTerm(), brokerEpoch: c.BrokerEpoch(), address: c.listener.Advertised, leader: c.raft.LeaderAddress()}
	status := c.voteGuard.status()
	s.clusterID, s.logEnd, s.restored = c.identity.Cluster(), status.end, status.restored
	for _, server := range c.raft.Voters() {
		s.voters = append(s.voters, directoryOf(string(server.ID)))
	}
	return s
}

// surveyPeers runs the surveys until ctx ends.
func (c *Controller) surveyPeers(ctx context.Context) {
	peers := c.survey(ctx, c.surveyTargets())
	c.voteGuard.observeSurvey(c.peerState(), nil, peers)
	close(c.surveyed)
	ledAt := time.Now()
	for {
		leaderChanged, interval := c.leaderChanged.Next(), surveyInterval
		leads := c.raft.State() == raft.Leader
		if c.seeksVoters() {
			interval = retryMax // reach them within their bootstrapGrace
		}
		var due <-chan time.Time
		if leads || c.raft.LeaderAddress() == "" || c.surveyWanted.Load() {
			due = time.After(interval)
		}
		select {
		case <-ctx.Done():
			return
		case <-leaderChanged:
			ledAt = time.Now()
		case <-due:
			before := peers
			c.surveyWanted.Store(false)
			peers = c.survey(ctx, c.surveyTargets())
			c.voteGuard.observeSurvey(c.peerState(), before, peers)
			if !leads && time.Since(ledAt) >= leaderlessNotice {
				c.explainNoLeader(peers)
			}
		}
	}
}

// seeksVoters reports whether the quorum was recovered from this node, which is still its only
// voter or leads it without the controller role. The configurations of the lost voters may not list
// this node, so it has to contact them before they form a new cluster.
func (c *Controller) seeksVoters() bool {
	if c.raft.State() == raft.Leader && !c.hasControllerRole() {
		return true
	}
	return generation(c.raft.CurrentTerm()) > 0 && c.raft.IsOnlyVoter()
}

// surveyTargets returns the addresses to survey.
func (c *Controller) surveyTargets() (targets []string) {
	servers := c.raft.Servers()
	if c.raft.State() == raft.Leader {
		for _, m := range c.members(c.sessionSnapshot(), time.Now()) {
			if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == raftnode.ServerID(m.Directory) }); i >= 0 && !m.Reachable {
				targets = append(targets, raftnode.Dialable(servers[i].Address))
			}
		}
		if c.seeksVoters() {
			targets = append(targets, c.seeds()...)
		}
	} else if len(servers) > 1 || len(c.cfg.Controllers)+len(c.cfg.Bootstrap) > 0 {
		targets = c.seeds()
		votes := c.raft.IsVoter()
		for _, s := range servers {
			if votes || s.Suffrage == raft.Voter || s.ID == c.raft.ID {
				targets = append(targets, raftnode.Dialable(s.Address))
			}
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// survey queries addresses concurrently, and returns the other nodes that responded.
func (c *Controller) survey(ctx context.Context, targets []string) (peers []peerState) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	var mu sync.Mutex
	seeds, own := c.seeds(), c.peerState()
	for _, address := range targets {
		calls.Go(func() {
			body, err := c.callOnce(ctx, address, surveyKey, own.append(nil))
			if err != nil {
				return
			}
			peer, err := parsePeerState(body)
			if err != nil || peer.incarnation == c.incarnation {
				return
			}
			c.learnFrom(peer)
			if slices.Contains(seeds, address) && mayShareCluster(own.clusterID, peer.clusterID) {
				c.locate(peer)
			}
			mu.Lock()
			defer mu.Unlock()
			peers = append(peers, peer)
		})
	}
	calls.Wait()
	c.compareGenerations(own, peers)
	return peers
}

// handleSurvey serves another node's surveyKey request.
func (c *Controller) handleSurvey(s *serverConn, f requestFrame) error {
	peer, err := parsePeerState(f.body)
	if err != nil {
		return err
	}
	own := c.peerState()
	s.send(&responseFrame{correlation: f.correlation, body: own.append(nil)})
	// A request with this node's directory ID may be a late one from its previous process. Only a
	// response proves that a clone is running.
	if peer.directoryID == own.directoryID {
		return nil
	}
	c.learnFrom(peer)
	// Without a quorum, a voter that has moved can't register its new address, and this node's
	// configuration may not have it. A member at its stored address cancels such a redirection.
	unmoved := slices.ContainsFunc(c.raft.Servers(), func(m raft.Server) bool {
		return m.ID == raftnode.ServerID(peer.directoryID) && raftnode.Dialable(m.Address) == peer.address
	})
	isVoter := slices.Contains(own.voters, peer.directoryID) && generation(peer.term) == generation(own.term)
	if unmoved || isVoter && own.leader == "" && c.stranded.Load() {
		c.locate(peer)
	}
	return nil
}

// locate makes Raft dial a peer at the address that it advertises.
func (c *Controller) locate(peer peerState) {
	if c.raft.Redirect(raftnode.ServerID(peer.directoryID), peer.address) {
		c.cfg.Logger.Info("a member of the metadata quorum has moved", "node", peer.nodeID, "to", peer.address)
	}
}

// mayShareCluster reports whether two cluster IDs are equal, or one is unknown.
func mayShareCluster(a, b string) bool { return a == "" || b == "" || a == b }

// learnFrom processes the state that another process has sent in a survey. It records that a
// cluster exists, and which leader the peer knows. It stops this node if the node turns out to be a
// clone of the peer, a voter of a quorum that was recovered without it, or no longer the only voter.
func (c *Controller) learnFrom(peer peerState) {
	if !peer.hasCluster || !mayShareCluster(c.identity.Cluster(), peer.clusterID) {
		return
	}
	c.clusterExists.Store(true)
	c.addresses.admit(peer.address, peer.leader)
	hint := c.leaderHint.Load()
	switch theirs, own := generation(peer.term), generation(c.raft.CurrentTerm()); {
	case peer.directoryID == c.identity.DirectoryID && peer.brokerEpoch >= c.lastEpoch && c.BrokerEpoch() < 0:
		c.stopReplaced(fmt.Sprintf("node %d is running at %s on a directory with the same directory.id", peer.nodeID, peer.address))
	case theirs > own && !c.followsRecovery():
	case theirs == own && c.isOutdatedOnlyVoter(peer):
		c.fail(c.errNoLongerOnlyVoter())
	case theirs >= own && peer.leader != "":
		c.leaderHint.Store(&peer)
	case hint != nil && hint.directoryID == peer.directoryID:
		c.leaderHint.CompareAndSwap(hint, nil)
	}
}

// detectCluster records that a cluster exists if a request comes from one of its nodes.
func (c *Controller) detectCluster(req kmsg.Request) {
	if s, _ := historyReportOf(req); s.clusterID != "" || req.Key() == kmsg.BrokerHeartbeat.Int16() {
		c.clusterExists.Store(true)
	}
}

// explainNoLeader logs the missing voters if the voters that responded to a survey are not a
// majority, or if this voter was restored. The message is repeated at growing intervals.
func (c *Controller) explainNoLeader(peers []peerState) {
	voters, replaced := 0, 0
	var missing []string
	for _, s := range c.raft.Voters() {
		voters++
		address := raftnode.Dialable(s.Address)
		switch {
		case s.ID == c.raft.ID:
		case slices.ContainsFunc(peers, func(p peerState) bool { return raftnode.ServerID(p.directoryID) == s.ID }):
		case slices.ContainsFunc(peers, func(p peerState) bool { return p.address == address }):
			missing = append(missing, address+" (has another disk)")
			replaced++
		case c.addresses.rejects(address):
			missing = append(missing, address+" (its former address; not found at the configured ones)")
		default:
			missing = append(missing, address+" (unreachable)")
		}
	}
	if c.voteGuard.status().lacksEntries() && len(missing) > 0 && c.notices.due("restored voter", time.Now()) {
		c.cfg.Logger.Error(restoredVoterWaits, "missing", missing, "dir", c.cfg.Dir)
	}
	if voters == 0 || voters-len(missing) > voters/2 || !c.notices.due("no quorum", time.Now()) {
		return
	}
	// Voters that do not respond may have a leader among them. A recovery would then split the cluster.
	message := noMajorityReached
	if voters-replaced <= voters/2 {
		message = "the metadata quorum has no majority: start the missing voters with their volumes; " + recoverAdvice
	}
	c.cfg.Logger.Error(message, "voters", voters, "missing", missing, "dir", c.cfg.Dir)
}
