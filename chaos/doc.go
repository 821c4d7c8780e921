// Package chaos describes cluster tests as data. A [Plan] specifies the cluster, its clients, the
// length of the run, and a [Schedule] of timed faults. [Draw] generates a plan from a seed, and
// [ReadPlan] reads one from a file.
//
// The package depends on neither the simulator nor the broker. The simulator and the harness for
// real processes (package proc) implement [Target], and a [Runner] executes the schedule on them.
// The table in kinds.go defines all kinds of fault. The one in parts.go lists the parts of a plan, and
// what each needs from a runner. The one in mix.go decides which kind of plan a seed generates.
//
// The generators are in the files named generate*.go, one per subsystem. All other files define the
// plan model, its validation and the runner, and do not depend on the generators. keys.json lists
// the broker's configuration keys for the generators, and a test keeps it current.
//
// # Plan files
//
// The format is JSON, version 1. The error for an unknown field or an invalid value lists the valid
// ones. docs/faults.md lists the kinds of fault, with their parameters.
//
//	{
//	  "odradek_plan": 1,
//	  "seed": 7,
//	  "phases": {"calm": "5s", "faults": "35s", "heal": "10s", "read": "10s"},
//	  "cluster": {
//	    "nodes": 3,
//	    "config": {"broker.session.timeout.ms": "3000"},
//	    "topics": [{"name": "t0", "partitions": 2, "replication_factor": 3, "config": {"min.insync.replicas": "2"}}]
//	  },
//	  "producers": [{"topics": ["t0"], "acks": "all", "idempotent": true, "linger": "5ms", "batch_bytes": 16384,
//	                 "records_per_second": 20, "value_bytes": 100, "keys": 0, "max_in_flight": 5}],
//	  "consumers": [{"topics": ["t0"], "max_bytes": 65536, "max_wait": "500ms"}],
//	  "side": {"waiters": [{"topic": "t0", "wait": "5s"}]},
//	  "activity": {"topics": [{"name": "m0", "partitions": 1, "replication_factor": 3}], "steps": [
//	    {"at": "6s", "for": "9s", "do": "produce", "topics": ["m0"], "pause": "100ms"},
//	    {"at": "8s", "for": "1s", "do": "recreate", "topics": ["m0"]}
//	  ]},
//	  "schedule": [
//	    {"at": "7.5s", "for": "3s", "kind": "isolate", "target": "leader/t0/1", "params": {"clients": true}},
//	    {"at": "12s", "for": "2s", "kind": "crash", "target": "node/2"},
//	    {"at": "14s", "kind": "reset", "target": "all"},
//	    {"at": "15s", "for": "1s", "kind": "crash", "target": "all", "after": {"probe": "truncated", "within": "20s", "delay": "50ms", "times": 2}},
//	    {"at": "39s", "stays": true, "kind": "crash", "target": "node/3"}
//	  ],
//	  "reassignments": [{"at": "9s", "topic": "t0", "partition": 1, "replicas": [3, 1]}, {"at": "10s", "topic": "t0", "partition": 1}],
//	  "operations": [{"at": "8s", "do": "drain", "node": 2}, {"at": "20s", "do": "balance"}],
//	  "rights": [{"at": "6s", "acl": {"operation": "read", "topic": "t0"}}, {"at": "9s", "acl": {"deny": true, "operation": "all", "topic": "t", "prefixed": true}}]
//	}
//
// Durations use Go's notation ("1.5s", "20ms"). Nodes are numbered from 1, like node.id. The keys
// under "config" are Kafka's, and are passed to the broker unchanged; this package only reads those
// on which the plan's guarantees depend.
//
// "core", such as "25s", is the last part of the fault phase, in which the nodes without a fault must
// serve; see core.go. A fault with "stays" is permanent. "rights" lists ACL changes; see [RightsChange].
// "voter_changes", which cannot be combined with "operations", lists values of [VoterChange].
//
// "group_config" in the cluster holds group keys by group name. "extremes" marks the settings that
// were generated from the keys' declared ranges; settings.go explains which checks they affect.
//
// "object_store": true in the cluster adds a store for topics with remote.storage.enable=true, and
// allows the faults of store.go. "restore", such as {"backup_at": "20s"}, ends the run with the loss
// of all nodes; see [ClusterRestore].
//
// "branch", such as {"at": "12.5s", "number": 3}, makes a simulation diverge at that time; see
// [Branch].
//
// "side" holds clients with behaviours that the main clients lack: "waiters", "transactors",
// "keepers", "strangers", "renewers", "monitors", "idlers" and "topic_changes". See [SideClients].
//
// "age" in the cluster, such as {"headroom": 5}, makes a minute cover months; see [Age].
//
// # Generated plans
//
// Kinds of plan, and their variants, take turns, so that 100 consecutive seeds have almost every
// kind of fault, operation and client. Most plans set some configuration keys to extreme values. At
// least a quarter keep the default timeouts and election rules, with three replicas and
// min.insync.replicas=2.
//
//   - An [Activity] finds the bugs that need two features at once. Its cluster, faults and steps
//     are chosen independently. The members that its steps start are not in the history, so only
//     the checks of responses judge them.
//   - A mixed plan enables a random subset of the kinds of fault and client (swarm testing).
//   - A plan with a focus combines the clients, buggify points and faults that one subsystem needs.
//     It restarts no node while its other faults are active, because a restart would hide a bug
//     that leaves the subsystem stuck.
//   - A plan from the directory corpus repeats the faults of a stored plan that sets up one rare
//     situation, and adds other clients, settings and faults.
//   - A migration plan switches the clients to a second cluster, whose only faults are crashes, and
//     to which only the checks of the switch apply.
//   - Most of the plans with ACLs have a second tenant, which sends requests with extreme
//     values to every API. No check is relaxed for them.
//
// Tests of a user's program, runs on real processes and explorations never get a focus, operator
// faults or extreme settings. Aging does not cover the epochs of groups and of fetch sessions, and
// delegation tokens are not simulated.
//
// "disk" in the cluster, such as {"cache_bytes": 524288, "read_latency": "1ms"}, limits each
// broker's page cache. A read that misses it blocks only its own goroutine. A power loss empties
// the cache, but a crash does not. Its "queue" makes syncs compete with each other and with writes
// ([DiskQueue]). Only plans with [DiskBounds] check how much a broker reads and how long a write
// takes, because compaction and elections would fail such checks in others.
//
// To run a shrunk plan on Kafka, remove the parts that `odradek chaos --control` rejects, and the
// segment.bytes keys of the cluster: with segments that small, Kafka does not create the topics of
// its coordinators.
//
// # Phases
//
// In the calm phase, the cluster forms, topics are created and clients start. In the fault phase,
// the schedule runs; at its end, all faults are undone except permanent ones (downnodes.go). In the
// heal phase, producers continue, and the cluster must recover. In the read phase, producers have
// stopped, and a final reader reads each partition from start to end.
//
// # Schedules
//
// Any subset of a valid schedule is valid, so shrinking may try any subset.
//
// A fault with "after" is a triggered fault: it waits for a broker to reach a rare state, and then
// hits that node. The one in the example crashes any node that truncates a log between 15s and 35s,
// 50ms later, and at most twice. "probe" is one of [Probes], or "any"; "target" selects the nodes
// that can trigger the fault. With a delay of 0, the fault hits at the very step at which the
// process reports the state. With "fixed_end": true, it ends as late as if it had fired at the end of
// "within". Only simulated brokers report states, so `odradek chaos` skips
// triggered faults.
//
// A schedule that destroys every copy of a record proves nothing about the broker. durability.go
// defines the limits: [Draw] stays within them, and if a plan from a file does not, [Plan.Promises]
// tells the checks what may be lost. recovery.go defines the limits for operator faults, such as
// restoring a backup.
package chaos
