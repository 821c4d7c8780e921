package decide

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// Adding and removing voters of the metadata quorum (KIP-853).
//
// A request only changes the desired voter list, which is a record in the metadata. The active
// controller then changes the Raft configuration to match, one member at a time (package
// controller). So a change survives a controller failover, and a voter that lost its disk is
// recognized by its node ID when it returns with a new directory.

// RepeatedTag is a tagged field that marks a voter change as a retry. The first attempt got no
// response and may have taken effect, so it is not an error if there is nothing left to change.
const RepeatedTag = 1 << 20

func isRepeated(tags *kmsg.Tags) bool { return hasTag(tags, RepeatedTag) }

func hasTag(tags *kmsg.Tags, wanted uint32) (found bool) {
	tags.Each(func(tag uint32, _ []byte) { found = found || tag == wanted })
	return found
}

// Member is the leader's view of a member of the metadata quorum.
type Member struct {
	Directory metadata.UUID
	Votes     bool
	// Designated means that the member's node becomes a voter without a request, once it has caught up.
	Designated bool
	// Reachable means that the member's node is alive. CaughtUp means that its metadata includes
	// its own registration.
	Reachable, CaughtUp bool
	// Pending means that the quorum's leader was elected recently, and is still waiting for this
	// member's first heartbeat.
	Pending bool
}

// SurvivesWithout reports whether a majority of the voters would be reachable after removing a
// member. Otherwise the quorum could not even commit the removal.
func SurvivesWithout(members []Member, directory metadata.UUID) bool {
	voters, reachable := 0, 0
	for _, m := range members {
		if m.Votes && m.Directory != directory {
			voters++
			if m.Reachable {
				reachable++
			}
		}
	}
	return reachable > voters/2
}

// assumeReachable returns a copy of members in which every Pending member counts as reachable.
func assumeReachable(members []Member) []Member {
	members = slices.Clone(members)
	for i := range members {
		members[i].Reachable = members[i].Reachable || members[i].Pending
	}
	return members
}

// electorate describes the current and desired voters at the time of a request. Both lists are
// sorted.
type electorate struct {
	members []Member
	voting  []int32 // nodes that are voters in the Raft configuration
	chosen  []int32 // desired voters; the voting and designated nodes if the metadata has no list
	unknown int     // number of voters that match no registered node
}

func (p *Plan) electorate() electorate {
	e := electorate{members: p.settings.Members(), chosen: p.Image().Voters}
	var designated []int32
	for _, m := range e.members {
		switch node := p.nodeWith(m.Directory); {
		case m.Votes && node >= 0:
			e.voting = append(e.voting, node)
		case m.Votes:
			e.unknown++
		case m.Designated && node >= 0:
			designated = append(designated, node)
		}
	}
	slices.Sort(e.voting)
	if e.chosen == nil {
		e.chosen = slices.Sorted(slices.Values(append(designated, e.voting...)))
	}
	return e
}

// member returns the member with a directory ID, or the zero Member.
func (e *electorate) member(directory metadata.UUID) (m Member) {
	if i := slices.IndexFunc(e.members, func(m Member) bool { return m.Directory == directory }); i >= 0 {
		m = e.members[i]
	}
	return m
}

// nodeWith returns the node whose metadata directory has the given ID, or -1.
func (p *Plan) nodeWith(directory metadata.UUID) int32 {
	for id, broker := range p.Image().Brokers {
		if broker.DirectoryID == directory {
			return id
		}
	}
	return -1
}

// AddRaftVoter makes a controller a voter, once it has caught up with the metadata. The errors
// match Kafka's AddVoterHandler. The addresses in the request are ignored, because the node has
// registered its own.
func (p *Plan) AddRaftVoter(req *kmsg.AddRaftVoterRequest) *kmsg.AddRaftVoterResponse {
	resp := req.ResponseKind().(*kmsg.AddRaftVoterResponse)
	f := p.addVoter(req.ClusterID, req.VoterID, req.VoterDirectoryID)
	if f != nil && f.code == kerr.DuplicateVoter && isRepeated(&req.UnknownTags) {
		f = nil
	}
	resp.ErrorCode, resp.ErrorMessage = f.wire()
	return resp
}

func (p *Plan) addVoter(cluster *string, id int32, directory metadata.UUID) *failure {
	e := p.electorate()
	if f := p.checkChange(&e, cluster, id, directory); f != nil {
		return f
	}
	if slices.Contains(e.chosen, id) && slices.Contains(e.voting, id) {
		return failf(kerr.DuplicateVoter, "The voter id for %s is already part of the set of voters %v.", voterKey(id, directory), e.chosen)
	}
	broker, member := p.Image().Brokers[id], e.member(directory)
	switch {
	case id < 0:
		return failf(kerr.InvalidRequest, "Node %d is not a valid voter.", id)
	case broker == nil:
		return failf(kerr.RequestTimedOut, "Node %d has not joined the cluster yet.", id)
	case broker.DirectoryID != directory:
		return failf(kerr.RequestTimedOut, "Node %d has joined the cluster with directory %s, not with %s.",
			id, metadata.FormatID(broker.DirectoryID), metadata.FormatID(directory))
	case !broker.Is(metadata.Controls):
		return failf(kerr.InvalidRequest, "Node %d is not a controller: add controller to its process.roles, and restart it.", id)
	case !member.Reachable || !member.CaughtUp || broker.Fenced && broker.Serves():
		return failf(kerr.RequestTimedOut, "Node %d has not caught up with the metadata yet.", id)
	}
	p.chooseVoters(append(slices.Clone(e.chosen), id))
	return nil
}

// RemoveRaftVoter removes a controller from the voters. A voter that is not registered has no node
// ID, and is identified by its directory. The errors match Kafka's RemoveVoterHandler. In addition,
// it rejects a removal that would leave the quorum without a reachable majority.
func (p *Plan) RemoveRaftVoter(req *kmsg.RemoveRaftVoterRequest) *kmsg.RemoveRaftVoterResponse {
	resp := req.ResponseKind().(*kmsg.RemoveRaftVoterResponse)
	f := p.removeVoter(req.ClusterID, req.VoterID, req.VoterDirectoryID)
	if f != nil && f.code == kerr.VoterNotFound && isRepeated(&req.UnknownTags) {
		f = nil
	}
	resp.ErrorCode, resp.ErrorMessage = f.wire()
	return resp
}

func (p *Plan) removeVoter(cluster *string, id int32, directory metadata.UUID) *failure {
	e := p.electorate()
	if f := p.checkChange(&e, cluster, id, directory); f != nil {
		return f
	}
	owner, votes, chosen := p.nodeWith(directory), e.member(directory).Votes, slices.Contains(e.chosen, id)
	if owner >= 0 && owner != id || !votes && (owner < 0 || !chosen) {
		return failf(kerr.VoterNotFound, "Cannot remove voter %s from the set of voters %v.", voterKey(id, directory), e.chosen)
	}
	left := slices.Clone(e.chosen)
	// If the node has since registered with another directory, it stays in the voter list. Only the
	// Raft member for its old directory is removed.
	if owner >= 0 || p.Image().Brokers[id] == nil {
		left = slices.DeleteFunc(left, func(node int32) bool { return node == id })
	}
	switch {
	case len(left) == 0:
		return failf(kerr.InvalidRequest, "Node %d is the only voter.", id)
	case votes && !SurvivesWithout(assumeReachable(e.members), directory):
		return failf(kerr.InvalidRequest, "Without node %d, half or more of the voters would be unreachable: start them, or remove those first.", id)
	case votes && !SurvivesWithout(e.members, directory):
		return failf(kerr.RequestTimedOut, "The active controller is new, and has not received heartbeats from enough voters yet.")
	}
	p.chooseVoters(left)
	return nil
}

// checkChange runs the checks that adding and removing a voter have in common.
func (p *Plan) checkChange(e *electorate, cluster *string, id int32, directory metadata.UUID) *failure {
	unknown := e.unknown
	if p.nodeWith(directory) < 0 && e.member(directory).Votes {
		unknown-- // the request is about this voter
	}
	lacks, busy := p.requireLevel(metadata.Level43, "Changes of the metadata quorum's voters"), p.changeInProgress(e, id)
	switch {
	case cluster != nil && *cluster != p.Image().ClusterID:
		return failf(kerr.InconsistentClusterID, "The given id %q doesn't match the cluster id %q", *cluster, p.Image().ClusterID)
	case directory == metadata.UUID{}:
		return failf(kerr.InvalidRequest, "The request doesn't name a voter's directory.")
	case lacks != nil:
		return lacks
	case busy >= 0:
		return failf(kerr.RequestTimedOut, "Another voter change is in progress, for node %d.", busy)
	case unknown > 0 && p.Image().Voters == nil:
		return failf(kerr.RequestTimedOut, "A voter has not registered yet.")
	}
	return nil
}

// changeInProgress returns a node, other than except, that is being added to or removed from the
// voters. It returns -1 if there is none. A node that should become a voter but is not alive is
// ignored, so that it doesn't block other changes.
func (p *Plan) changeInProgress(e *electorate, except int32) int32 {
	for _, id := range slices.Concat(e.chosen, e.voting) {
		chosen, votes := slices.Contains(e.chosen, id), slices.Contains(e.voting, id)
		if id != except && chosen != votes && (votes || p.Image().Alive(id)) {
			return id
		}
	}
	return -1
}

// chooseVoters stores the desired voter list.
func (p *Plan) chooseVoters(nodes []int32) {
	slices.Sort(nodes)
	if nodes = slices.Compact(nodes); slices.Equal(nodes, p.Image().Voters) {
		return
	}
	if p.Image().FeatureLevel(metadata.KRaftVersion) == 0 {
		p.add(&metadata.FeatureRecord{Name: metadata.KRaftVersion, Level: 1})
	}
	p.add(&metadata.VotersRecord{Nodes: nodes})
}

// forgetVoter removes an unregistered node from the desired voters, because another node may reuse
// its ID.
func (p *Plan) forgetVoter(id int32) {
	voters := p.Image().Voters
	if at, votes := slices.BinarySearch(voters, id); votes && len(voters) > 1 {
		p.chooseVoters(slices.Delete(slices.Clone(voters), at, at+1))
	}
}

func voterKey(id int32, directory metadata.UUID) string {
	return fmt.Sprintf("%d with directory %s", id, metadata.FormatID(directory))
}
