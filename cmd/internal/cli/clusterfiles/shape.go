package clusterfiles

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
)

const (
	rolesKey      = "process.roles"
	zooKeeperKey  = "zookeeper.connect"
	protocolKey   = "inter.broker.protocol.version"
	elrKey        = "eligible.leader.replicas.enable"
	autoCreateKey = "auto.create.topics.enable"
)

var (
	// quorumKeys list the controllers, in order of precedence.
	quorumKeys = []string{"controller.quorum.voters", "controller.quorum.bootstrap.servers", zooKeeperKey}
	shapeKeys  = append([]string{rolesKey, protocolKey, elrKey, autoCreateKey}, quorumKeys...)
	// sizeKeys need at least as many brokers as their value.
	sizeKeys = []string{replicasKey, minInsyncKey, "offsets.topic.replication.factor", "transaction.state.log.replication.factor"}
)

const (
	nodesMax = 9 // of a plan
	// involvedMax is the number of brokers that an incident hits, unless a topic has more replicas.
	involvedMax = 3
)

// chooseShape sets the numbers of brokers and voters. No file has the first.
func (r *reader) chooseShape() error {
	roles, _ := r.server.get(rolesKey)
	hasRole := func(role string) bool { return strings.Contains(strings.ToLower(roles.Value), role) }
	if roles.Value != "" && !hasRole("broker") {
		return fmt.Errorf("%s: %s does not include broker: pass the file of a broker", roles.Origin, rolesKey)
	}
	listed, quorumKey := r.listedVoters()
	c := &r.cluster
	_, beforeKafka4 := r.server.get(zooKeeperKey, protocolKey)
	c.LacksELR = (beforeKafka4 || r.server.isFalse(elrKey)) && !r.files.OdradekDefaults
	c.Dedicated = quorumKey == zooKeeperKey || roles.Value != "" && !hasRole("controller")

	defaultReplicas, _ := strconv.Atoi(r.values[replicasKey]) // 0 if it is not set
	replicas := 1
	for _, t := range r.topics {
		replicas = max(replicas, cmp.Or(t.replicas, defaultReplicas))
	}
	needed := replicas
	if !c.Dedicated {
		needed = max(needed, listed)
	}
	brokers, remarks := r.files.Brokers, []string{}
	if brokers == 0 {
		brokers, remarks = needed, append(remarks, "That is the fewest brokers for these files; --brokers sets their number.")
		for _, key := range sizeKeys {
			p, _ := r.server.get(key)
			n, _ := strconv.Atoi(p.Value) // Only the simulated keys must be valid.
			brokers = max(brokers, n)
		}
	} else if brokers < needed {
		return fmt.Errorf("--brokers must be at least %d, for the topics' replicas and the voters, got %d", needed, brokers)
	}

	// A plan has 1, 3 or 5 voters. An even number survives no more failures than the odd one below it.
	voters := cmp.Or(listed, 3)
	c.Voters = min(voters-1+voters%2, 5)
	room := nodesMax
	if c.Dedicated {
		c.Voters = min(c.Voters, 3) // Only a power loss hits them.
		room -= c.Voters
		c.Brokers = min(brokers, max(replicas, involvedMax))
	} else {
		c.Brokers = min(brokers, max(replicas, c.Voters+involvedMax))
		if c.Brokers <= 2 {
			c.Voters = min(voters, c.Brokers)
		}
	}
	if c.Brokers > room {
		return fmt.Errorf("a simulation of this cluster has at most %d brokers, but a topic has %d replicas", room, replicas)
	}
	if c.Brokers < brokers {
		remarks = append(remarks, fmt.Sprintf("They stand for %d brokers, because an incident hits at most %d.", brokers, max(replicas, involvedMax)))
	}
	switch {
	case quorumKey == zooKeeperKey:
		remarks = append(remarks, "The controllers stand for ZooKeeper.")
	case listed == 0 && brokers > 1:
		remarks = append(remarks, "The file lists no controllers.")
	case listed > 0 && listed != c.Voters:
		remarks = append(remarks, fmt.Sprintf("The voters stand for the %d in %s.", listed, quorumKey))
	}
	text := fmt.Sprintf("%s, %d of them with the controller role.", english.Plural(c.Brokers, "broker", ""), c.Voters)
	if c.Dedicated {
		text = fmt.Sprintf("%s and %s.", english.Plural(c.Brokers, "broker", ""), english.Plural(c.Voters, "separate controller", ""))
	}
	r.note("cluster", strings.Join(slices.Insert(remarks, 0, text), " "))
	return nil
}

// listedVoters returns the number of controllers that the file names, and the key that does.
func (r *reader) listedVoters() (count int, key string) {
	for _, key := range quorumKeys {
		if p, _ := r.server.get(key); p.Value != "" {
			return len(strings.FieldsFunc(strings.ReplaceAll(p.Value, " ", ""), func(c rune) bool { return c == ',' })), key
		}
	}
	return 0, ""
}
