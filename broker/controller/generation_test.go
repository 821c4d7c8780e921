package controller

import (
	"testing"

	"odradek/broker/metadata"
)

func TestOnlyVotersAndLeadersShowAWorkingMajority(t *testing.T) {
	voters := []metadata.UUID{{1}, {2}, {3}}
	member := func(id byte, leader string, brokerEpoch int64) peerState {
		return peerState{hello: hello{directoryID: metadata.UUID{id}}, address: address(int32(id)), leader: leader, brokerEpoch: brokerEpoch}
	}
	returned := member(1, "", -1)
	for name, test := range map[string]struct {
		other peerState
		want  bool
	}{
		"a voter has a leader":               {member(2, address(3), -1), true},
		"a registered voter is electing":     {member(2, "", 7), true},
		"a voter that was added later leads": {member(4, address(4), 7), true},
		"another old voter has returned":     {member(2, "", -1), false},
		"a non-voter names its last leader":  {member(4, address(3), 7), false},
	} {
		if got := hasWorkingMajority(voters, []peerState{returned, test.other}); got != test.want {
			t.Errorf("%s: hasWorkingMajority = %t, want %t", name, got, test.want)
		}
	}
}
