package answers

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

func TestSyncReplacesOnlyProtocolsThatWereSelectedBeforeIt(t *testing.T) {
	first, successor := coordinatorProcess{host: "node-1"}, coordinatorProcess{host: "node-2"}
	join := &kmsg.JoinGroupRequest{Group: "g", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "sticky"}}}
	for selectedAt, want := range map[int64]bool{1: false, 3: true} {
		s := storedProtocols{}
		s.onResponse(first, &requests.Exchange{Answered: selectedAt}, join, &kmsg.JoinGroupResponse{Protocol: new("range")})
		s.onResponse(first, &requests.Exchange{Sent: 2, Answered: 4}, &kmsg.SyncGroupRequest{Group: "g"}, &kmsg.SyncGroupResponse{Protocol: new("sticky")})
		if got := s.mayExclude(successor, false, join); got != want {
			t.Errorf("with a selection at %d and a sync from 2 to 4: got %t, want %t", selectedAt, got, want)
		}
	}
}
