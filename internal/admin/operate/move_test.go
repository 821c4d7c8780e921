package operate

import (
	"testing"

	"odradek/broker/balance"
)

func TestLeaderlessPartitionsMoveLast(t *testing.T) {
	c := &Cluster{Partitions: []Partition{{Topic: "offline", Leader: -1}, {Topic: "online", Leader: 1}}}
	if got := c.leaderlessLast([]balance.Move{{Topic: "offline"}, {Topic: "online"}}); len(got) != 2 || got[1].Topic != "offline" {
		t.Errorf("the moves are %+v, want that of topic offline last", got)
	}
}
