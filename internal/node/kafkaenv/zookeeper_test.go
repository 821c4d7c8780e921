package kafkaenv

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/config"
)

func TestZooKeeperBrokerThatExpectsOthersIsRejected(t *testing.T) {
	const zooKeeper, replicated = "KAFKA_ZOOKEEPER_CONNECT=z:2181\n", "KAFKA_CFG_DEFAULT_REPLICATION_FACTOR=3\n"
	for _, c := range []struct {
		variables, file string
		warns, fails    bool
	}{
		{variables: zooKeeper + replicated, fails: true},
		{variables: zooKeeper + "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=2", fails: true},
		{variables: zooKeeper + "KAFKA_CREATE_TOPICS=a:1:2", fails: true},
		{variables: zooKeeper + replicated, file: "meta.properties", warns: true},
		{variables: zooKeeper + "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1", warns: true},
		{variables: zooKeeper, warns: true},
		{variables: zooKeeper + replicated + "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9190,2@b:9190"},
		{variables: replicated},
	} {
		dir := t.TempDir()
		if c.file != "" {
			dir = rootWith(t, map[string]string{c.file: ""})
		}
		static, s, _ := load(t, "", "KAFKA_BROKER_ID=2\nKAFKA_LOG_DIRS="+dir+"\n"+c.variables)
		warnings, err := s.CheckZooKeeper(s.Properties, static.Node())
		if strings.Contains(fmt.Sprint(warnings), joinByVariableAdvice) != c.warns || strings.Contains(fmt.Sprint(err), joinByVariableAdvice) != c.fails {
			t.Errorf("%+v: got the warnings %q and error %v", c, warnings, err)
		}
	}
}

func TestOldAddressBecomesAListener(t *testing.T) {
	const host = "KAFKA_ADVERTISED_HOST_NAME=h "
	for variables, want := range map[string]string{
		host:                                         "PLAINTEXT://:9092 PLAINTEXT://h:9092",
		host + "KAFKA_ADVERTISED_PORT=1":             "PLAINTEXT://:9092 PLAINTEXT://h:1",
		host + "KAFKA_PORT=2":                        "PLAINTEXT://:2 PLAINTEXT://h:2",
		host + "KAFKA_PORT=tcp://s:2":                "PLAINTEXT://:9092 PLAINTEXT://h:9092",
		host + "KAFKA_LISTENERS=PLAINTEXT://:3":      "PLAINTEXT://:3 PLAINTEXT://h:3",
		host + "KAFKA_LISTENERS=SASL_PLAINTEXT://:3": "SASL_PLAINTEXT://:3 ",
		host + "KAFKA_ADVERTISED_LISTENERS=A://a:4":  "A://:4 A://a:4",
		"KAFKA_ADVERTISED_HOST_NAME=0.0.0.0":         "PLAINTEXT://:9092 PLAINTEXT://localhost:9092",
	} {
		s, err := Read(strings.Fields(variables), t.TempDir())
		properties := ReplaceOldAddress(s.Properties)
		if got := valueOf(properties, "listeners") + " " + valueOf(properties, "advertised.listeners"); err != nil || got != want {
			t.Errorf("%s: got %q and error %v, want %q", variables, got, err, want)
		}
	}
}

func TestZooKeeperFileOfAClusterIsRejected(t *testing.T) {
	empty, used := t.TempDir(), rootWith(t, map[string]string{"meta.properties": ""})
	for _, c := range []struct {
		servers, replicas, dir string
		fails                  bool
	}{{"a:1,b:1/kafka", "1", empty, true}, {"a:1", "3", empty, true}, {"a:1", "1", empty, false}, {"a:1,b:1", "3", used, false}} {
		properties := []config.Property{{Key: "zookeeper.connect", Value: c.servers}, {Key: "default.replication.factor", Value: c.replicas}}
		warnings, err := CheckZooKeeperFile(properties, config.Node{MetadataDir: c.dir})
		if (err != nil) != c.fails || !strings.Contains(fmt.Sprint(warnings, err), "controller.quorum.voters=") {
			t.Errorf("%+v: got the warnings %q and error %v", c, warnings, err)
		}
	}
}
