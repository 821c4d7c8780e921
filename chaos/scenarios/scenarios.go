// Package scenarios provides named plans: failures that published analyses found in other systems,
// and failures that every cluster encounters. `odradek sim --scenario NAME` simulates one, and
// `odradek chaos --scenario NAME` runs it on real processes, if they support its faults.
//
// To add one, write its plan to plans/NAME.json and add an entry to [All]. `make docs` then updates
// docs/scenarios.md.
package scenarios

import (
	"bytes"
	"embed"
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
)

//go:embed plans/*.json
var plans embed.FS

// A Scenario is a named plan. Its cluster, clients and faults are fixed; everything else, such as
// which node leads, depends on the seed.
type Scenario struct {
	Name  string // its plan's file name, without the extension
	Title string
	// Happens describes the faults, and Expected the required behaviour, in full sentences.
	Happens, Expected string
	// Source is where the scenario was described.
	Source Source
	// Processes reports whether real processes on one machine support the scenario's faults.
	Processes bool
}

// A Source is a published text.
type Source struct {
	Title, URL string
	Says       string // a one-sentence summary
}

const (
	jepsenNATS = "https://jepsen.io/analyses/nats-2.12.1"
	kip966     = "https://cwiki.apache.org/confluence/display/KAFKA/KIP-966%3A+Eligible+Leader+Replicas"
)

// All lists the scenarios in the order of the documentation.
var All = []Scenario{
	{
		Name: "flipped-bit", Title: "one flipped bit on one of five nodes",
		Happens: "Twice, a node crashes and restarts with a flipped bit in its newest records. In between, two other nodes crash.",
		Expected: "The node detects the corruption, discards its copy of the log, and replicates it again. No acknowledged record is lost or changed. " +
			"A flipped bit in older records is found by the background scrub or by a fetch, and repaired from another replica.",
		Source: Source{"Jepsen: NATS 2.12.1", jepsenNATS, "Acknowledged writes were lost when data files were damaged on a minority of nodes."},
	},
	{
		Name: "power-loss", Title: "coordinated power loss",
		Happens: "All machines lose power at the same moment, twice. Their disks lose all unsynced data.",
		Expected: "Nothing acknowledged is lost, because the topic has `flush.messages=1`. Without that setting, the last records before a power loss of all " +
			"nodes can be lost, as with Kafka.",
		Source: Source{"Jepsen: NATS 2.12.1", jepsenNATS, "Coordinated power failures lost committed writes, which are synced every two minutes by default."},
	},
	{
		Name: "torn-transactions", Title: "torn and lost transactions",
		Happens: "Clients copy records in transactions, and abort some. Each node in turn pauses for longer than the clients' timeout, and some messages take " +
			"seconds, so that requests to end a transaction arrive late or more than once.",
		Expected: "Each transaction is visible completely or not at all, matching the result that its client received.",
		Source: Source{"Jepsen: Bufstream 0.1.0", "https://jepsen.io/analyses/bufstream-0.1.0",
			"Kafka's transaction protocol did not order its messages, so that a late commit or abort could end the next transaction: writes were lost, aborted " +
				"writes were read, and transactions were committed in part. The analysis applies to Apache Kafka too."},
		Processes: true,
	},
	{
		Name: "zombie-producer", Title: "zombie producers",
		Happens:  "Another process repeatedly takes over a producer's transactional ID, while the old one continues its transaction.",
		Expected: "The old process is fenced. Its uncommitted records are aborted, and no transaction stays open.",
		Source: Source{"KIP-890: Transactions Server-Side Defense", "https://cwiki.apache.org/confluence/display/KAFKA/KIP-890%3A+Transactions+Server-Side+Defense",
			"Late messages of an aborted transaction became part of the next one, or left transactions open permanently."},
		Processes: true,
	},
	{
		Name: "slow-disk", Title: "a slow disk under the leader",
		Happens:  "Every operation on a leader's disk takes a hundred times as long. The topic syncs records before it acknowledges them.",
		Expected: "Writes take longer. The node keeps its leaderships, because it is neither down nor isolated.",
		Source: Source{"Fail-Slow at Scale (FAST '18)", "https://www.usenix.org/conference/fast18/presentation/gunawi",
			"In 101 incidents at 12 institutions, hardware kept working, but slowly, and the symptoms appeared elsewhere."},
		Processes: true,
	},
	{
		Name: "full-disk", Title: "a full disk everywhere",
		Happens:  "The disks of all nodes are full for twenty seconds.",
		Expected: "Writes are rejected and reads continue. All nodes keep running, and accept writes again as soon as there is disk space.",
		Source: Source{"Kafka broker out of disk (Netdata)", "https://www.netdata.cloud/guides/kafka/kafka-broker-out-of-disk/",
			"A Kafka broker takes a full log directory offline, and exits if that was its last one."},
	},
	{
		Name: "isolated-leader", Title: "a leader cut off from the quorum but not from its clients",
		Happens:  "A leader loses its links to all other nodes, while producers and consumers still reach it.",
		Expected: "It acknowledges no record that the other replicas lack. Another leader is elected, and clients find it.",
		Source: Source{"Jepsen: Kafka", "https://aphyr.com/posts/293-jepsen-kafka",
			"The first analysis of Kafka's replication asked what happens to its leaders and in-sync replicas during a network partition."},
		Processes: true,
	},
	{
		Name: "last-replica", Title: "the last replica standing",
		Happens: "Two of three replicas are isolated one after the other and leave the ISR. Then the last one loses power, and with it its unsynced records.",
		Expected: "The replica that lost records must not lead before it has caught up. The partition waits for a replica that has all acknowledged records, and nothing is " +
			"lost.",
		Source: Source{"KIP-966: Eligible Leader Replicas", kip966,
			"The last member of the ISR was re-elected after an unclean shutdown, and the other replicas then truncated records that only they still had."},
	},
	{
		Name: "bridge", Title: "split brain by a bridge",
		Happens:  "Two of three nodes lose the link between them, and both still reach the third. Later, another pair does.",
		Expected: "The quorum has one leader at a time, and each partition has one leader that the other nodes recognize.",
		Source: Source{"A Byzantine failure in the real world (Cloudflare)", "https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/",
			"A partially failed switch gave the members of an etcd cluster different views of each other. The API was impaired for six hours."},
		Processes: true,
	},
	{
		Name: "clock-jump", Title: "clocks that jump",
		Happens:  "The wall clock of the active controller jumps an hour ahead, that of a leader an hour back, and then all clocks a second back.",
		Expected: "Nothing is deleted, no session expires early, and groups continue. Timeouts do not depend on the wall clock.",
		Source: Source{"How and why the leap second affected Cloudflare DNS", "https://blog.cloudflare.com/how-and-why-the-leap-second-affected-cloudflare-dns/",
			"A duration became negative when the time went back by a second, and servers panicked."},
	},
	{
		Name: "crash-all", Title: "unclean shutdown of all nodes",
		Happens:  "All broker processes are killed at the same moment, twice. The machines keep running.",
		Expected: "All logs are recovered from the page cache, and nothing acknowledged is lost.",
		Source: Source{"KIP-966: Eligible Leader Replicas", kip966,
			"After an unclean shutdown a broker may lack what the operating system had not written yet."},
		Processes: true,
	},
	{
		Name: "rolling-restart", Title: "a rolling restart under load",
		Happens:  "Each node in turn is stopped and restarted, while producers and a consumer group are active.",
		Expected: "Leaderships move before a node exits. Nothing is lost, and the group resumes at its committed offsets.",
		Source: Source{"Perform a Rolling Restart (Redpanda)", "https://docs.redpanda.com/current/manage/kubernetes/k-rolling-restart/",
			"Configuration changes, upgrades and maintenance restart one broker at a time, while the others keep serving."},
		Processes: true,
	},
	{
		Name: "restored-node", Title: "one node restored from a backup",
		Happens: "A node's disk is copied while the node runs. Later, all nodes crash, and that node's disk is replaced with the copy. " +
			"The restored node starts on the same machine, while one of the others is still down.",
		Expected: "The controller compares the logs of the replicas before it elects a leader. The restored node fetches what it lacks, and no " +
			"acknowledged record is lost.",
		Source: Source{"KIP-966: Eligible Leader Replicas", kip966,
			"A replica that has lost data must not be elected. Unclean recovery compares the logs of the replicas to choose a leader."},
	},
	{
		Name: "restored-quorum", Title: "all controllers restored from a backup",
		Happens: "The three voters are restored from backups while two brokers, which have applied newer metadata, keep running.",
		Expected: "The brokers stop when they detect that the quorum has lost entries of its log. " +
			"After a restart, they follow the quorum again, and keep their records.",
		Source: Source{"Disaster recovery (etcd)", "https://etcd.io/docs/current/op-guide/recovery/",
			"A cluster that has permanently lost its quorum is recreated from a snapshot, which may lack the latest writes."},
	},
	{
		Name: "lost-quorum", Title: "a lost majority of controllers",
		Happens: "Two of three voters are lost, and the quorum is recovered on the third. Later the two return with their old data.",
		Expected: "The brokers follow the recovered quorum. The old voters join it instead of forming a second cluster, and no acknowledged " +
			"record is lost.",
		Source: Source{"Kafka users mailing list", "https://go.mail-archive.com/users@kafka.apache.org/msg43338.html",
			"With two of three KRaft controllers lost, voters can be neither added nor removed, and no tool recovers the quorum."},
	},
	{
		Name: "migration", Title: "a migration from Kafka and back, with killed commands",
		Happens: "A second cluster with ACLs stands in for Kafka. Its topics are mirrored and switched to the main cluster, and then back. " +
			"The switch command is killed both before and after the switch becomes final, and a broker crashes. Meanwhile, clients create, " +
			"re-create, compact and trim topics, and rewind groups.",
		Expected: "After a successful switch, the target has every topic, record, setting and group position. After a failure or an undo, the " +
			"source is writable.",
		Source: Source{"Translating offsets between clusters (Red Hat)",
			"https://docs.redhat.com/en/documentation/red_hat_streams_for_apache_kafka/3.1/html/disaster_recovery_using_mirrormaker_2/con-mm2-offset-translation-str",
			"MirrorMaker 2 translates offsets only approximately, and not at all beyond the latest record that it has mirrored."},
	},
	{
		Name: "new-addresses", Title: "new addresses for all controllers",
		Happens:  "All nodes are restarted with new addresses, and later with each other's.",
		Expected: "The voters find each other at the addresses in their configuration files, and the cluster continues.",
		Source: Source{"KIP-1347: Overriding voter set on storage formatting",
			"https://cwiki.apache.org/confluence/display/KAFKA/KIP-1347%3A+Overriding+voter+set+on+storage+formatting",
			"Controllers read their peers' old host names from the metadata log, and need a quorum to update them."},
	},
	{
		Name: "store-outage", Title: "an object store that fails in every way",
		Happens: "The object store of tiered topics fails in several ways. It responds after a fetch has timed out, becomes unreachable, " +
			"hangs, rejects requests, applies them late, and corrupts downloads. " +
			"Meanwhile leaders change, a node is wiped, and a consumer keeps re-reading old records.",
		Expected: "Producers continue, and the consumer advances whenever the store responds. A record leaves the local disks only " +
			"after its upload, or when retention expires it. Afterwards uploads catch up, and no unused object remains.",
		Source: Source{"KAFKA-17062: avoid deleting segments early when copy operation is failing", "https://github.com/apache/kafka/pull/16681",
			"Segments whose upload had failed counted toward a partition's size, so retention deleted records too early."},
	},
	{
		Name: "restore-cluster", Title: "all nodes lost, and a restore from the object store",
		Happens: "A backup is taken under load while the store is unreliable. Seconds later, with transactions open, every node is wiped. " +
			"The store loses some objects of one topic. A new cluster is then restored from the store, with three interruptions.",
		Expected: "Every record that the store still has is restored at its old offset. Within a partition, a transaction is " +
			"visible completely or not at all, except where the store has lost its records. " +
			"Groups resume within the restored records, a copier before all input whose output is lost, and the new cluster accepts writes.",
		Source: Source{"Disaster recovery (etcd)", "https://etcd.io/docs/current/op-guide/recovery/",
			"A cluster that has permanently lost its quorum is recreated from a snapshot, which may lack the latest writes."},
	},
}

// Names lists the names, in the order of [All].
func Names() []string {
	names := make([]string, len(All))
	for i, s := range All {
		names[i] = s.Name
	}
	return names
}

// Find returns the scenario with the given name. The error lists the valid names.
func Find(name string) (Scenario, error) {
	i := slices.IndexFunc(All, func(s Scenario) bool { return s.Name == name })
	if i < 0 {
		return Scenario{}, fmt.Errorf("unknown scenario %q; the scenarios are %s", name, strings.Join(Names(), ", "))
	}
	return All[i], nil
}

// Plan returns the scenario's plan with the given seed.
func (s Scenario) Plan(seed uint64) chaos.Plan {
	text, err := plans.ReadFile("plans/" + s.Name + ".json")
	if err != nil {
		panic(err) // the tests read every plan
	}
	plan, err := chaos.ReadPlan(bytes.NewReader(text))
	if err != nil {
		panic(fmt.Errorf("scenario %s: %w", s.Name, err))
	}
	plan.Seed = seed
	return plan
}
