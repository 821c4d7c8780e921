package broker

import (
	"strings"
	"testing"
	"time"

	"odradek/broker/env/memenv"
)

func TestVoterThatIsReplacedAtAnotherAddressLeavesTheQuorum(t *testing.T) {
	for name, lose := range map[string]func(*machine){
		"empty disk": func(m *machine) { m.disk = memenv.NewDisk() },
		"kept logs":  (*machine).removeMetadata,
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, nil, func(s *site) {
				delete(s.settings, "controller.quorum.voters")
				s.settings["controller.quorum.bootstrap.servers"] = "node1:9093,node2:9093,node3:9093"
				a, b, c := s.three()
				s.create("t", 1, 2, 3)
				s.write("t", 0, 5)
				s.kill(c)
				lose(c)
				c.host, c.settings["controller.quorum.bootstrap.servers"] = "spare", "node1:9093,node2:9093,spare:9093"
				s.up(c)
				s.awaitInSync(a, "t")
				s.awaitVoters(a, 1, 2, 3)

				s.down(b)
				s.create("later", 1, 3)
				s.write("later", 0, 5)
			})
		})
	}
}

func TestNodeWithANewIDJoinsAtTheAddressOfADeadNode(t *testing.T) {
	for _, id := range []int{4, 6} {
		onSite(t, []int{1}, func(s *site) {
			voter, dead, successor := s.add(1, "broker,controller"), s.add(5, "broker"), s.add(id, "broker")
			s.up(voter, dead)
			s.kill(dead)
			successor.host = dead.host
			s.up(successor)
			time.Sleep(time.Minute)
			// Both nodes were added, and the dead one has released its address.
			if changes := strings.Count(voter.logged(), `msg="quorum: `); changes != 3 {
				s.t.Errorf("with node %d, the quorum's members changed %d times, want 3", id, changes)
			}
		})
	}
}
