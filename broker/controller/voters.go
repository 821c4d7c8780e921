package controller

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// The set of voters is determined in one of two ways. An operator's requests (AddRaftVoter and
// RemoveRaftVoter, KIP-853) store it in the metadata. Until the first such request, the nodes'
// configurations determine it: a voter is demoted when the other voters have been restarted with a
// controller.quorum.voters that omits it.
//
// One node's configuration is not enough to demote a voter. Otherwise an accidentally truncated
// list would make that node the only voter.

// votersKey requests the IDs of the voters in a node's configuration, each as an int32. A node
// without such a list responds with statusUnsupported.
const votersKey int16 = -2

const (
	// voterChangeTimeout limits how long the response to AddRaftVoter or RemoveRaftVoter waits for
	// the Raft configuration to change. If the client retries after this timeout, the new request
	// waits for the same change.
	voterChangeTimeout = attemptTimeout - 2*time.Second
	// joinRetry is the time between a node's requests to become a voter.
	joinRetry = time.Second
)

func (c *Controller) configuredVoters() []int32 {
	return slices.Sorted(maps.Keys(c.cfg.Controllers))
}

func appendVoters(b []byte, ids []int32) []byte {
	for _, id := range ids {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	return b
}

func parseVoters(b []byte) (ids []int32, err error) {
	if len(b)%4 != 0 {
		return nil, fmt.Errorf("%w: voter list of %d bytes", errFrame, len(b))
	}
	for ; len(b) > 0; b = b[4:] {
		ids = append(ids, int32(binary.BigEndian.Uint32(b)))
	}
	return ids, nil
}

// agreeToRemove reports whether the other voters' configurations agree that node should no longer
// be a voter. member is node's Raft ID. A majority of the other voters, which include this node,
// must omit node from their configured voter list. In addition, no voter that responds may still
// list it.
func (c *Controller) agreeToRemove(ctx context.Context, servers []raft.Server, member raft.ServerID, node int32) bool {
	others, agreed := 0, 0
	for _, server := range servers {
		if server.Suffrage != raft.Voter || server.ID == member {
			continue
		}
		others++
		voters := c.configuredVoters()
		if server.ID != c.raft.ID {
			var err error
			if voters, err = c.fetchVoters(ctx, raftnode.Dialable(server.Address)); err != nil {
				continue
			}
		}
		if slices.Contains(voters, node) {
			return false
		}
		agreed++
	}
	return agreed > others/2
}

func (c *Controller) fetchVoters(ctx context.Context, address string) ([]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	body, err := c.callOnce(ctx, address, votersKey, nil)
	if err != nil {
		return nil, err
	}
	return parseVoters(body)
}

// chosenVoters returns the controller addresses of the registered nodes in the metadata's voter
// list.
func chosenVoters(image *metadata.Image) map[int32]string {
	voters := map[int32]string{}
	for _, id := range image.Voters {
		if broker := image.Brokers[id]; broker != nil {
			voters[id] = broker.ControllerAddress
		}
	}
	return voters
}

// members returns the quorum's members, with their liveness and progress taken from the given
// sessions.
func (c *Controller) members(sessions map[int32]*session, now time.Time) (members []decide.Member) {
	image, voters := c.Image(), c.voters()
	for _, m := range c.quorum(sessions, now).Members {
		_, designated := voters[m.NodeID]
		member := decide.Member{Directory: directoryOf(m.DirectoryID), Votes: m.Voter, Designated: designated}
		if broker := image.Brokers[m.NodeID]; broker != nil {
			member.Reachable = !broker.Fenced || !m.HeardAt.IsZero() && now.Sub(m.HeardAt) < c.cfg.SessionTimeout
			member.CaughtUp = m.MetadataVersion >= broker.Epoch
			if s := sessions[m.NodeID]; s != nil {
				member.Pending = s.heardAt.IsZero() && now.Before(s.deadline)
			}
		}
		members = append(members, member)
	}
	return members
}

// handOverNow transfers the quorum's leadership to another voter.
func (c *Controller) handOverNow() error {
	c.cfg.Logger.Info("handing over leadership of the metadata quorum, to leave its voters")
	return c.raft.HandOver(c.raft.OtherVoters()...)
}

// handOverIfRemoved intercepts a valid request to remove this node from the voters, and reports
// whether it did. Instead of executing the request, this node transfers its leadership. The sender
// then retries, and the next leader executes the request.
func (a *active) handOverIfRemoved(p *pending) bool {
	req, removes := p.req.(*kmsg.RemoveRaftVoterRequest)
	if !removes || req.VoterDirectoryID != a.c.identity.DirectoryID || len(a.c.raft.OtherVoters()) == 0 {
		return false
	}
	if tried := a.newPlan(a.c.Image(), time.Now()).RemoveRaftVoter(req); tried.ErrorCode != 0 {
		return false
	}
	go func() {
		if err := a.c.handOverNow(); err != nil {
			a.c.cfg.Logger.Info("handing over leadership of the metadata quorum failed", "error", err)
		}
		p.done(nil, 0, errNotActive)
	}()
	return true
}

// voterChange is a change to the metadata's voter list that is committed, but that may not have
// been applied to the Raft configuration yet.
type voterChange struct {
	directory metadata.UUID
	votes     bool
	code      *int16 // the response's error code
	text      **string
}

// voterChangeOf returns the voter change that must reach the Raft configuration before resp is
// sent. It returns nil if the request changes no voter, was rejected, or doesn't ask to wait.
func voterChangeOf(req kmsg.Request, resp kmsg.Response) *voterChange {
	switch req := req.(type) {
	case *kmsg.AddRaftVoterRequest:
		if r := resp.(*kmsg.AddRaftVoterResponse); r.ErrorCode == 0 && req.AckWhenCommitted {
			return &voterChange{req.VoterDirectoryID, true, &r.ErrorCode, &r.ErrorMessage}
		}
	case *kmsg.RemoveRaftVoterRequest:
		if r := resp.(*kmsg.RemoveRaftVoterResponse); r.ErrorCode == 0 {
			return &voterChange{req.VoterDirectoryID, false, &r.ErrorCode, &r.ErrorMessage}
		}
	}
	return nil
}

// respond completes a request whose batch is committed. The response to a voter change waits until
// the Raft configuration has changed too.
func (a *active) respond(p *pending, resp kmsg.Response, version uint64) {
	change := voterChangeOf(p.req, resp)
	if change == nil {
		p.done(resp, version, nil)
		return
	}
	go func() {
		switch err := a.awaitVoterChange(change); {
		case a.ctx.Err() != nil:
			p.done(nil, 0, errNotActive) // the next active controller completes the change
			return
		case err != nil:
			text := fmt.Sprintf("The change was accepted and is still in progress: %v", err)
			*change.code, *change.text = kerr.RequestTimedOut.Code, &text
		}
		p.done(resp, version, nil)
	}()
}

// awaitVoterChange waits until a Raft configuration that includes the change is committed.
func (a *active) awaitVoterChange(change *voterChange) error {
	timeout := time.NewTimer(voterChangeTimeout)
	defer timeout.Stop()
	for {
		changed := a.members.changed.Next()
		votes := slices.ContainsFunc(a.c.raft.Servers(), func(s raft.Server) bool {
			return s.ID == raftnode.ServerID(change.directory) && s.Suffrage == raft.Voter
		})
		if votes == change.votes {
			return a.c.raft.Await(a.c.raft.Barrier(0)) // Raft's latest configuration may be uncommitted
		}
		select {
		case <-changed:
		case <-timeout.C:
			return fmt.Errorf("the quorum has not changed within %v", voterChangeTimeout)
		case <-a.ctx.Done():
			return a.ctx.Err()
		}
	}
}

// checkVoters returns a subscriber that warns once if this node's configured voters differ from
// those in the metadata.
func (c *Controller) checkVoters() func(*metadata.Image, *metadata.Delta) {
	warned := false
	return func(image *metadata.Image, _ *metadata.Delta) {
		if warned || image.Voters == nil || len(c.cfg.Bootstrap) > 0 {
			return
		}
		configured := c.configuredVoters()
		if len(configured) == 0 {
			configured = []int32{c.cfg.NodeID}
		}
		if slices.Equal(configured, image.Voters) {
			return
		}
		warned = true
		addresses := slices.Sorted(maps.Values(chosenVoters(image)))
		c.cfg.Logger.Warn("the voters of the metadata quorum were changed by request, and this node's configuration names others. It has no effect on who votes, "+
			"but without a disk the node would not find its cluster. Replace controller.quorum.voters by the key given here",
			"configured", configured, "voters", image.Voters, "instead", "controller.quorum.bootstrap.servers="+strings.Join(addresses, ","))
	}
}

// noteVoter is a subscriber that records the last registration with which this node was a voter.
func (c *Controller) noteVoter(image *metadata.Image, _ *metadata.Delta) {
	if self := image.Brokers[c.cfg.NodeID]; self != nil && slices.Contains(image.Voters, c.cfg.NodeID) {
		c.voterEpoch.Store(self.Epoch)
	}
}

// joinVoters implements controller.quorum.auto.join.enable when the voter list is stored in the
// metadata: it asks the active controller to make this node a voter. It returns once the node is a
// voter. So if the node is removed later, it doesn't rejoin until it is restarted.
func (c *Controller) joinVoters(ctx context.Context) {
	for {
		select {
		case <-time.After(joinRetry):
		case <-ctx.Done():
			return
		}
		image, _ := c.dispatch.changed() // one that noteVoter has seen
		if !c.isRegisteredIn(image) {
			continue
		}
		if image.Voters == nil || c.voterEpoch.Load() == c.epoch.Load() {
			// Without a voter list, the registration has already asked for voter status. If a list
			// has had this process, it is a voter or was removed on purpose.
			return
		}
		req := kmsg.NewPtrAddRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = c.cfg.NodeID, c.identity.DirectoryID
		resp, _, err := c.send(ctx, req)
		if err != nil {
			return // the controller is closing
		}
		switch added := resp.(*kmsg.AddRaftVoterResponse); added.ErrorCode {
		case 0, kerr.DuplicateVoter.Code:
			return
		case kerr.RequestTimedOut.Code:
		default:
			c.cfg.Logger.Warn("this node gets no vote in the metadata quorum", "error", kerr.ErrorForCode(added.ErrorCode), "reason", *added.ErrorMessage)
			return
		}
	}
}
