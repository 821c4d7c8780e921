// Package chaos describes tests of a cluster as data. A [Plan] has the cluster, its clients, how long the run takes, and
// a [Schedule] of timed faults. [Draw] draws a plan from a seed, and [ReadPlan] reads one from a file.
//
// The package depends neither on the simulator nor on the broker. The simulator and the harness for real processes
// (package proc) implement [Target], and a [Runner] takes them through the schedule. All kinds of fault are in the table
// in kinds.go.
//
// # A plan as a file
//
// The format is JSON, version 1. For an unknown field or a value out of range, the error says what is allowed.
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
//	  "schedule": [
//	    {"at": "7.5s", "for": "3s", "kind": "isolate", "target": "leader/t0/1", "params": {"clients": true}},
//	    {"at": "12s", "for": "2s", "kind": "crash", "target": "node/2"},
//	    {"at": "14s", "kind": "reset", "target": "all"},
//	    {"at": "15s", "for": "1s", "kind": "crash", "target": "all", "after": {"probe": "truncated", "within": "20s", "delay": "50ms", "times": 2}},
//	    {"at": "39s", "stays": true, "kind": "crash", "target": "node/3"}
//	  ],
//	  "reassignments": [{"at": "9s", "topic": "t0", "partition": 1, "replicas": [3, 1]}, {"at": "10s", "topic": "t0", "partition": 1}],
//	  "operations": [{"at": "8s", "do": "drain", "node": 2}, {"at": "20s", "do": "balance"}],
//	  "rights": [{"at": "6s", "acl": {"operation": "read", "topic": "t0"}}, {"at": "9s", "acl": {"deny": true, "operation": "all", "topic": "t", "prefixed": true}}],
//	  "voter_changes": [{"at": "8s", "node": 2, "remove": true}, {"at": "20s", "node": 2}]
//	}
//
// Durations are written as in Go ("1.5s", "20ms"). Nodes are numbered from 1, as node.id is. Keys under "config" are
// Kafka's, and the broker gets them unchanged; this package reads only those on which the plan's promises depend.
//
// "side" has clients with habits that the others don't have: "waiters", "transactors", "keepers", "strangers", "renewers", "monitors" and "topic_changes". [SideClients] describes them, and
// the fields of each.
//
// # Phases
//
// In the calm phase, the cluster forms, topics are created and clients start. In the fault phase, the schedule acts; at
// its end, every fault is undone except those that stay (core.go). In the heal phase, producers continue, and the
// cluster has to recover. In the read phase, producers have stopped, and a final reader reads each partition from its
// beginning to its end.
//
// # Schedules
//
// Any subset of a valid schedule is a valid schedule, so that a search for a smaller one can try any.
//
// A fault with "after" waits for a rare state of a broker, and then acts on the node that is in it: here, on any node that
// has truncated a log between 15s and 35s, 50ms later, and at most twice. "probe" is one of [Probes], or "any"; "target"
// says whose states count. A delay of 0 hits the process at the very step at which it reports the state. Only
// simulated brokers report theirs, so `odradek chaos` skips such faults.
//
// A schedule that destroys every copy of a record proves nothing about the broker. durability.go has the limits: [Draw]
// stays within them, and [Plan.Promises] tells the checks what may be lost if a plan from a file doesn't.
// recovery.go has the limits for operator faults, such as a restored backup.
package chaos
