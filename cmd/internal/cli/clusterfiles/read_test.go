package clusterfiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/cmd/internal/cli/clitest"
	"odradek/sim/durability"
)

// read is like Read, but files holds the contents. It also returns the notes, or else the error.
func read(t *testing.T, files durability.Files) (*durability.Cluster, string) {
	t.Helper()
	dir := t.TempDir()
	for name, field := range map[string]*string{"server": &files.Server, "topics": &files.Topics, "producer": &files.Producer} {
		if content := *field; content != "" || name == "server" {
			*field = filepath.Join(dir, name)
			testutil.Must(t, os.WriteFile(*field, []byte(content), 0o600))
		}
	}
	c, err := Read(files)
	if err != nil {
		return nil, "error: " + strings.ReplaceAll(err.Error(), dir+string(filepath.Separator), "")
	}
	var text strings.Builder
	for _, note := range c.Notes {
		fmt.Fprintln(&text, note.Label, strings.ReplaceAll(note.Text, dir+string(filepath.Separator), ""))
	}
	return c, text.String()
}

const threeVoters = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n"

func TestNotesStateWhatIsSimulated(t *testing.T) {
	type files = durability.Files
	for _, c := range []struct {
		files files
		want  string
	}{
		{files{}, "cluster: 1 broker, 1 of them with the controller role."},
		{files{Brokers: 2}, "2 brokers, 2 of them with the controller role. The file lists no controllers."},
		{files{Server: threeVoters}, "3 brokers, 3 of them with the controller role. That is the fewest"},
		{files{Server: threeVoters, Brokers: 40}, "6 brokers, 3 of them with the controller role. They stand for 40"},
		{files{Server: threeVoters, Brokers: 2}, "error: --brokers must be at least 3"},
		{files{Server: threeVoters + "process.roles=broker", Topics: "topics: {a: {replication-factor: 2}}"}, "2 brokers and 3 separate controllers."},
		{files{Server: "zookeeper.connect=a:1,b:1/kafka\noffsets.topic.replication.factor=3", Brokers: 9}, "3 brokers and 1 separate controller. They stand for 9"},
		{files{Server: "process.roles=controller"}, "error: server: line 1: process.roles does not include broker"},
		{files{Topics: "topics: {a: {replication-factor: 10}}"}, "error: a simulation of this cluster has at most 9 brokers"},

		{files{Server: threeVoters}, "min.insync.replicas (Kafka: 1; odradek: 2 with three replicas)"},
		{files{Server: threeVoters}, "class-1: replication.factor=1 min.insync.replicas=1, for"},
		{files{Server: threeVoters, OdradekDefaults: true}, "class-1: replication.factor=3 min.insync.replicas=2, for"},
		{files{Server: threeVoters + "min.insync.replicas=1", OdradekDefaults: true}, "replication.factor=3 min.insync.replicas=1, for"},
		{files{Server: "unclean.leader.election.enable = TRUE \nlog.flush.interval.ms=1000"}, "unclean.leader.election.enable=true flush.ms=1000"},
		{files{Server: "min.insync.replicas=2"}, "min.insync.replicas=2 (counts as 1"},
		{files{Server: "min.insync.replicas=2", Topics: "topics: {a: {replication-factor: 3, config: {min.insync.replicas: 1}}}"}, "replication.factor=3 min.insync.replicas=1, for 1 topic: a"},
		{files{Server: "min.insync.replicas=two"}, "error: server: line 1: Invalid value two"},
		{files{Topics: "topics: {a: {config: {flush.messages: 0}}}"}, "error: topics:1: topic a: Invalid value 0"},
		{files{Topics: "topics: {a: {replication-factor: 3}}"}, "class-2: replication.factor=1 min.insync.replicas=1, for 1 topic: (any that"},
		{files{Topics: "topics: {a: {config: {min.insync.replica: 2}}}"}, "does not know them: min.insync.replica"},
		{files{Topics: "topics: {}"}, "error: topics has no topics"},

		{files{Server: "listeners=A://:1\nlog.dirs=/a"}, "do not depend on them: listeners, log.dirs"},
		{files{Server: "broker.id=1\nmin.insync.replica=2\nacme.plugin.mode=x"}, "does not know them: acme.plugin.mode, min.insync.replica"},
		{files{Server: "controlled.shutdown.enable=false"}, "although they can change Kafka's results: controlled.shutdown.enable"},
		{files{Topics: "topics: {a: {config: {retention.ms: 1}}}"}, "from topics, because the incidents do not depend on them: retention.ms"},
		{files{Server: "acks=1\nssl.truststore.location=/a"}, "error: server has no setting of a broker"},

		{files{}, "producer: acks=all enable.idempotence=true"},
		{files{Producer: "request.required.acks=1"}, "producer: acks=1 enable.idempotence=false"},
		{files{Producer: "acks=-1\nretries=0"}, "producer: acks=all enable.idempotence=false"},
		{files{Producer: "retries=0"}, "times out after 3 s): retries"},
		{files{Producer: "acks=1\nenable.idempotence=true"}, "error: producer: line 2: enable.idempotence=true needs acks=all"},
		{files{Producer: "acks=2"}, "error: producer: line 1: acks must be one of"},
		{files{Producer: "client.id=a\nspring.kafka.producer.acks=1"}, "error: producer: line 2: spring.kafka.producer.acks is not a key"},
		{files{Producer: "broker.id=1\nssl.key.password=a"}, "error: producer has no setting of a producer"},
	} {
		if _, got := read(t, c.files); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got\n%s\nwant %q", c.files, got, c.want)
		}
	}
}

func TestOlderKafkaLacksEligibleLeaderReplicas(t *testing.T) {
	for line, want := range map[string]bool{"": false, "zookeeper.connect=a:1": true, "inter.broker.protocol.version=3.6": true, "eligible.leader.replicas.enable=FALSE": true} {
		if c, _ := read(t, durability.Files{Server: threeVoters + line}); c.LacksELR != want {
			t.Errorf("with %q, the cluster lacks them: got %t, want %t", line, c.LacksELR, want)
		}
	}
}

func TestSingleReplicaIsSyncedOnlyWithOdradeksDefaults(t *testing.T) {
	for _, ours := range []bool{false, true} {
		c, _ := read(t, durability.Files{OdradekDefaults: ours})
		plan, err := durability.All[0].Plan(c, 1)
		testutil.Must(t, err)
		if got := plan.Durable(plan.Cluster.Topics[0]); got != ours {
			t.Errorf("with odradek's defaults %t, the topic is synced: %t", ours, got)
		}
	}
}

func TestTopicsWithEqualSettingsShareAClass(t *testing.T) {
	var topics strings.Builder
	topics.WriteString("topics:\n  explicit: {replication-factor: 3, config: {min.insync.replicas: 2}}\n")
	for i := range 5000 {
		fmt.Fprintf(&topics, "  t%d: {partitions: %d, replication-factor: %d, config: {retention.ms: %d}}\n", i, i+1, 3-i%10/9, i+1)
	}
	c, notes := read(t, durability.Files{Server: "min.insync.replicas=2\nauto.create.topics.enable=false", Topics: topics.String()})
	if want := "replication.factor=3 min.insync.replicas=2, for 4,501 topics: explicit, t0,"; !strings.Contains(notes, want) || len(c.Classes) != 2 {
		t.Errorf("got\n%s\nwant two classes, and %q", notes, want)
	}
}

func TestNoSecretIsShownOrSimulated(t *testing.T) {
	for _, text := range []string{
		"ssl.key.password=hunter2",
		"ssl.key.passwordhunter2",
		"acme.token=hunter2",
		"zookeeper.connect=ann:hunter2@zk:2181",
		"sasl.jaas.config=Module required\n  hunter2.hunter2=x\n  password=\"hunter2\";",
		"ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nhunter2\nhunter2==",
		"min.insync.replicas=2\\\nssl.key.password=hunter2\nacks=1\\\nssl.key.password=hunter2",
	} {
		for _, files := range []durability.Files{{Server: "node.id=1\n" + text}, {Producer: "client.id=a\n" + text}, {Topics: text}} {
			if c, notes := read(t, files); strings.Contains(fmt.Sprint(c, notes), "hunter2") {
				t.Errorf("%+v: the secret is in\n%s\nor in %+v", files, notes, c)
			}
		}
	}
}

func TestFilesInAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, "min.insync.replicas=2\n"+threeVoters, func(name string) (*durability.Cluster, error) { return Read(durability.Files{Server: name}) })
	clitest.CheckEncodings(t, "acks=1\n", func(name string) (*durability.Cluster, error) {
		return Read(durability.Files{Server: os.DevNull, Producer: name})
	})
}
