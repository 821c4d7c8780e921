package controller

import (
	"testing"

	"odradek/broker/metadata"
)

func TestRestoredVoterSupportsOnlyTheNewestLog(t *testing.T) {
	voter := func(id byte, index uint64, restored bool) peerState {
		return peerState{
			hello: hello{directoryID: metadata.UUID{id}}, address: "a:1", logEnd: logEndAt(1, index),
			voters: []metadata.UUID{{1}, {2}, {3}}, restored: restored,
		}
	}
	behind, newest, leader := voter(2, 7, false), voter(3, 9, false), voter(3, 9, false)
	leader.leader = leader.address
	for _, c := range []struct {
		name              string
		previous, peers   []peerState
		votes, rolledBack bool
	}{
		{name: "one voter is absent", peers: []peerState{newest}},
		{name: "all voters respond", peers: []peerState{behind, newest}, votes: true},
		{name: "most voters were restored", peers: []peerState{voter(2, 7, true), newest}, votes: true, rolledBack: true},
		{name: "a leader in one survey", peers: []peerState{leader}},
		{name: "a leader in two surveys", previous: []peerState{leader}, peers: []peerState{leader}, votes: true},
	} {
		var g voteGuard
		own := voter(1, 5, true)
		g.stored(own.logEnd)
		g.begin(true, false)
		g.observeSurvey(own, c.previous, c.peers)
		if votes := g.checkCandidate(1, 9) == nil; votes != c.votes || g.status().rolledBack != c.rolledBack {
			t.Errorf("%s: votes for the newest log: %t, rolled back: %t; want %t and %t", c.name, votes, g.status().rolledBack, c.votes, c.rolledBack)
		}
		if g.checkCandidate(1, 8) == nil {
			t.Errorf("%s: the voter supports a candidate that lacks an entry", c.name)
		}
	}
}
