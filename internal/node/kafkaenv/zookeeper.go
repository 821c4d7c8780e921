package kafkaenv

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

const (
	aloneMessage         = "ZooKeeper is not used, so this node is a cluster of its own"
	joinByVariableAdvice = "To form one cluster, give each broker its own KAFKA_BROKER_ID, an empty volume, and this line with the IDs and service names of all: " +
		"KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9190,2@kafka2:9190,3@kafka3:9190"
	// JoinAdvice introduces JoinLines.
	JoinAdvice = "To form one cluster, give each broker its own broker.id, an empty data directory, and these lines, with the IDs and hosts of three of them"
)

// replicaKeys are the keys whose values a single broker can't satisfy if they exceed 1.
var replicaKeys = []string{"default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.replication.factor", "min.insync.replicas"}

// CheckZooKeeper reports a node that would have found other brokers through ZooKeeper. It fails if
// the settings expect other brokers, because clients would spread their records over separate
// clusters. A node that has data only gets the warning, so that an upgrade never stops it.
//
// The node's ID is no evidence, because single brokers have IDs such as 2 and 1001 too.
func (s Settings) CheckZooKeeper(properties []config.Property, node config.Node) (warnings []string, err error) {
	evidence := replicatedKeys(properties)
	if slices.ContainsFunc(s.Topics, func(t kmsg.CreateTopicsRequestTopic) bool { return t.ReplicationFactor > 1 }) {
		evidence = append(evidence, TopicsVariable)
	}
	return checkAlone(properties, node, evidence, "set their number of replicas to 1", joinByVariableAdvice)
}

// CheckZooKeeperFile is like CheckZooKeeper for a node that is configured by files.
func CheckZooKeeperFile(properties []config.Property, node config.Node) (warnings []string, err error) {
	advice := JoinAdvice + ":\n" + strings.Join(JoinLines(properties, node), "\n")
	return checkAlone(properties, node, ClusterEvidence(properties), "remove zookeeper.connect", advice)
}

// UsesZooKeeper reports whether a configuration names a ZooKeeper server.
func UsesZooKeeper(properties []config.Property) bool {
	return valueOf(properties, "zookeeper.connect") != ""
}

// NamesControllers reports whether a configuration tells its node where to find the others.
func NamesControllers(properties []config.Property) bool {
	return valueOf(properties, "controller.quorum.voters")+valueOf(properties, "controller.quorum.bootstrap.servers") != ""
}

// ClusterEvidence returns the settings which show that a file is that of one broker among several.
// Several ZooKeeper servers count, because many clusters set the number of replicas only on their topics.
func ClusterEvidence(properties []config.Property) []string {
	evidence := replicatedKeys(properties)
	if strings.Contains(strings.Trim(valueOf(properties, "zookeeper.connect"), ", "), ",") {
		evidence = append(evidence, "zookeeper.connect with several servers")
	}
	return evidence
}

func replicatedKeys(properties []config.Property) (keys []string) {
	for _, key := range replicaKeys {
		if replicas, _ := strconv.Atoi(strings.TrimSpace(valueOf(properties, key))); replicas > 1 {
			keys = append(keys, key)
		}
	}
	return keys
}

func checkAlone(properties []config.Property, node config.Node, evidence []string, singleAdvice, clusterAdvice string) (warnings []string, err error) {
	switch {
	case !UsesZooKeeper(properties) || len(node.Voters)+len(node.Bootstrap) > 0:
		return nil, nil
	case len(evidence) == 0 || hasData(node.MetadataDir):
		return []string{aloneMessage + ", and shares no records with other brokers. " + strings.ReplaceAll(clusterAdvice, "\n", " ")}, nil
	}
	return nil, fmt.Errorf("%s, but these settings need several brokers: %s\nFor a single broker, %s.\n%s",
		aloneMessage, strings.Join(evidence, ", "), singleAdvice, clusterAdvice)
}

func hasData(dir string) bool { return exists(filepath.Join(dir, "meta.properties")) }

var plaintextPort = regexp.MustCompile(`(?i)(?:^|,)\s*PLAINTEXT://[^,]*:(\d+)`)

// ReplaceOldAddress replaces advertised.host.name, advertised.port and port, which files for
// wurstmeister's image use, by listeners. As in Kafka 2, they describe only the PLAINTEXT listener,
// and the newer keys take precedence.
func ReplaceOldAddress(properties []config.Property) []config.Property {
	replaced := []string{"advertised.host.name", "advertised.port"}
	host, port := valueOf(properties, replaced[0]), valueOf(properties, replaced[1])
	if host+port == "" || valueOf(properties, "advertised.listeners") != "" {
		return properties
	}
	old, _ := find(properties, replaced...)
	if valueOf(properties, "listeners") == "" {
		listener := config.Property{Key: "listeners", Value: "PLAINTEXT://:9092", Origin: old.Origin}
		// Kubernetes sets KAFKA_PORT to a URL if a service is named kafka.
		if number, err := strconv.Atoi(valueOf(properties, "port")); err == nil {
			listener.Value, replaced = fmt.Sprint("PLAINTEXT://:", number), append(replaced, "port")
		}
		properties = append(properties, listener)
	}
	bound := plaintextPort.FindStringSubmatch(valueOf(properties, "listeners"))
	if bound == nil {
		return properties
	}
	if host = strings.Trim(host, "[]"); net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	return append(slices.DeleteFunc(properties, func(p config.Property) bool { return slices.Contains(replaced, p.Key) }),
		config.Property{Key: "advertised.listeners", Value: "PLAINTEXT://" + net.JoinHostPort(host, cmp.Or(port, bound[1])), Origin: old.Origin})
}
