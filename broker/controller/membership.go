package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/broadcast"
	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// membershipRetry is the backoff after a failed membership change.
const membershipRetry = time.Second

// errPostponed means that a voter can't be demoted now, because most of the other voters are
// unreachable.
var errPostponed = errors.New("controller: most of the other voters are unreachable")

// membership reconciles the Raft configuration with the registered nodes while this node leads.
// Every node is a member: those in Controller.voters are voters, and the rest are non-voters. A
// member's ID is its directory ID, so a node that lost its disk, and with it the record of its
// votes, is a new member.
//
// Raft changes one member at a time, and starts a change only after the previous one is committed.
type membership struct {
	c         *Controller
	triggered chan struct{}
	changed   broadcast.Signal // signaled after each change
	triggers  atomic.Int64     // counts the calls of trigger, for assertions
}

func newMembership(c *Controller) *membership {
	return &membership{c: c, triggered: make(chan struct{}, 1)}
}

// trigger requests another reconciliation.
func (m *membership) trigger() {
	m.triggers.Add(1)
	select {
	case m.triggered <- struct{}{}:
	default:
	}
}

func (m *membership) run(ctx context.Context) {
	m.trigger()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.triggered:
		}
		if err := m.reconcile(ctx); err != nil && ctx.Err() == nil {
			if !errors.Is(err, errPostponed) {
				m.c.cfg.Logger.Warn("changing the members of the metadata quorum failed", "error", err)
			}
			select {
			case <-time.After(membershipRetry):
				m.trigger()
			case <-ctx.Done():
			}
		}
	}
}

// reconcile applies one membership change at a time, each computed from the result of the previous
// one. It returns early if this node transfers its leadership.
func (m *membership) reconcile(ctx context.Context) error {
	for ctx.Err() == nil {
		servers, image, members := m.c.raft.Servers(), m.c.Image(), m.c.members(m.c.sessionSnapshot(), time.Now())
		voters := m.c.voters()
		step := nextStep(servers, image, voters, members)
		if step == nil {
			step = m.surplusVoter(ctx, servers, image)
		}
		if err := checkStep(step, servers, image, voters, members); err != nil || step == nil {
			return err
		}
		switch isSelf := step.id == m.c.raft.ID; {
		case step.action == removeVote && !decide.SurvivesWithout(members, directoryOf(string(step.id))):
			return errPostponed
		case isSelf && (step.action == removeVote || step.action == removeMember):
			return m.c.handOverNow()
		}
		m.c.cfg.Logger.Info("quorum: "+step.action, "member", step.id, "address", step.address)
		if err := m.apply(ctx, step); err != nil {
			return err
		}
		m.changed.Send()
	}
	return nil
}

func (m *membership) apply(ctx context.Context, step *memberStep) error {
	switch step.action {
	case removeMember:
		return m.c.raft.RemoveMember(step.id)
	case removeVote:
		return m.c.raft.Await(m.c.raft.DemoteVoter(step.id, 0, 0))
	}
	return m.c.raft.SetMember(ctx, step.id, step.address, step.action == addVoter)
}

// surplusVoter returns the Raft configuration change that demotes a node which should no longer be
// a voter, or nil if there is no such node.
//
// If the metadata has a voter list, a voter that is missing from the list is demoted. Otherwise a
// voter is demoted if the other voters' configurations agree in omitting it (see agreeToRemove).
// The configurations are checked again whenever a node registers, so a restart with a new
// configuration takes effect.
func (m *membership) surplusVoter(ctx context.Context, servers []raft.Server, image *metadata.Image) *memberStep {
	if step := votingBroker(servers, image); step != nil && generation(m.c.raft.CurrentTerm()) > 0 {
		return step
	}
	if image.Voters == nil && len(m.c.cfg.Controllers) == 0 {
		return nil
	}
	voters := m.c.voters()
	for _, server := range servers {
		node := nodeOf(image, server.ID)
		if _, votes := voters[node]; server.Suffrage != raft.Voter || node < 0 || votes {
			continue
		}
		if image.Voters != nil || m.c.agreeToRemove(ctx, servers, server.ID, node) {
			return &memberStep{removeVote, server.ID, server.Address}
		}
	}
	return nil
}

// votingBroker returns the Raft configuration change that demotes a voter without the controller
// role, or nil if there is no such voter. A broker becomes a voter when the quorum is recovered
// from its log (see Recovery). It remains a voter until a controller has become one.
func votingBroker(servers []raft.Server, image *metadata.Image) *memberStep {
	for _, server := range servers {
		broker := image.Brokers[nodeOf(image, server.ID)]
		// A registration that an early release has stored may lack Controls even for a controller. It
		// lacks ReportsLogs too, so that flag excludes it here.
		if server.Suffrage == raft.Voter && broker != nil && broker.Is(metadata.ReportsLogs) && !broker.Is(metadata.Controls) {
			return &memberStep{removeVote, server.ID, server.Address}
		}
	}
	return nil
}

// memberStep is one change to the Raft configuration.
type memberStep struct {
	action  string
	id      raft.ServerID
	address raft.ServerAddress
}

const (
	removeMember = "member removed"
	removeVote   = "vote taken from member"
	addVoter     = "member made voter"
	addNonvoter  = "member added"
)

// nextStep returns the next change that brings the Raft configuration closer to the registered
// nodes, or nil if there is none.
//
// When a node registers with a new directory, its old member is removed first, so that the size of
// a majority never increases. The new member starts as a non-voter. It is promoted once it has
// reported to this leader that it has caught up. A node with the broker role must also be unfenced.
//
// Members that match no registered node are removed too. The exception is a configured voter that
// has not registered yet.
func nextStep(servers []raft.Server, image *metadata.Image, controllers map[int32]string, states []decide.Member) *memberStep {
	caughtUp := func(broker *metadata.Broker) bool {
		return !(broker.Fenced && broker.Serves()) && slices.ContainsFunc(states, func(m decide.Member) bool { return m.Directory == broker.DirectoryID && m.CaughtUp })
	}
	registered := map[raft.ServerID]*metadata.Broker{}
	// An address belongs to the node that registered with it last. The others get an alias.
	owners := map[raft.ServerAddress]*metadata.Broker{}
	nodes := slices.Sorted(maps.Keys(image.Brokers))
	for _, node := range nodes {
		broker := image.Brokers[node]
		registered[raftnode.ServerID(broker.DirectoryID)] = broker
		if address := raft.ServerAddress(broker.ControllerAddress); owners[address] == nil || owners[address].Epoch < broker.Epoch {
			owners[address] = broker
		}
	}
	awaited := map[raft.ServerAddress]bool{}
	for id, address := range controllers {
		if image.Brokers[id] == nil {
			awaited[raft.ServerAddress(address)] = true
		}
	}
	members := map[raft.ServerID]raft.Server{}
	for _, server := range servers {
		members[server.ID] = server
		isAwaited := server.Suffrage == raft.Voter && awaited[server.Address] && owners[server.Address] == nil
		if registered[server.ID] == nil && !isAwaited {
			return &memberStep{removeMember, server.ID, server.Address}
		}
	}
	for _, node := range nodes {
		broker := image.Brokers[node]
		id, address := raftnode.ServerID(broker.DirectoryID), raft.ServerAddress(broker.ControllerAddress)
		member, known := members[id]
		_, votes := controllers[node]
		if owners[address] != broker {
			address = raftnode.Alias(id, broker.ControllerAddress)
		} else if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID != id && s.Address == address }); i >= 0 {
			return move(servers[i], raftnode.Alias(servers[i].ID, registered[servers[i].ID].ControllerAddress))
		}
		switch {
		case !known:
			return &memberStep{addNonvoter, id, address}
		case member.Address != address:
			return move(member, address)
		case votes && member.Suffrage != raft.Voter && caughtUp(broker):
			return &memberStep{addVoter, id, address}
		}
	}
	return nil
}

// move returns the Raft configuration change that gives a member a new address, and keeps its voter
// status.
func move(member raft.Server, to raft.ServerAddress) *memberStep {
	if member.Suffrage == raft.Voter {
		return &memberStep{addVoter, member.ID, to}
	}
	return &memberStep{addNonvoter, member.ID, to}
}
