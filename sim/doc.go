// Package sim runs a simulation. It builds the cluster and the clients of a plan (package chaos) as
// guests on a simulated kernel (package host), injects the plan's faults, and checks the result.
// docs/development.md has an overview.
//
// Its subpackages:
//
//	check          checks of metadata, logs, disks and processes
//	check/answers  checks of every broker response
//	faults         fault injection into the simulated cluster
//	internal/parts the parts of a plan that have machines or checks of their own, such as an app
//	campaign       runs many seeds; distributed does so on several machines
//	host           the simulated kernel, with netsim, disksim, clock and trace
//	guest          the interface between the simulation and its guests
//	explore        searches for rare states
//	shrink         reduces failing plans
//	mutants        known bugs that test the simulator
//	regressions    plans for the bugs that the simulator has found
//	coverage       which broker code simulations reach, and which correlates with failures
//	page           the HTML report
//	requests       the log of all requests and responses
//	vectors        scripted requests, with the responses that Kafka gave
//	summary, why   explain a run, and find the moment that caused its failure
//	services       a user's services file, with appbuild, compose and incidents
//	durability     the checklist for a user's own cluster
//	app            assertions for a user's program in a simulation
//	simtest        runs simulations of a user's program from a Go test
//
// # Phases
//
// The brokers start immediately, together with a guest that creates the topics. The other clients
// start once the topics exist. When the fault phase ends, every fault is undone and every broker is
// started. When the heal phase ends, the producers stop, and the run waits for the partitions to
// recover and the readers to catch up. In plans with a succession, each replica then becomes leader
// in turn, and must have everything that was committed. Finally, one guest reads every partition from
// the start, and the run waits for the brokers' background work. It lasts longer than its plan if
// work is still pending then (settle.go).
//
// # Checks
//
// The table in package chaos/oracle defines every check, and docs/checks.md lists them.
// Package chaos/apps/findings also reports warnings, which do not fail a run (docs/services.md).
//
// Some faults can make the quorum lose committed metadata (chaos.Plan.MetadataRollback). From the
// first such fault until five seconds after the fault phase, the metadata of different processes is
// not compared, and a broker may exit because its metadata was superseded. After that, the current
// metadata of all nodes must agree, and at the end so must their quorum logs, including those of
// observers.
//
// A simulation in which no record was acknowledged, or none was read, cannot pass. Without a
// violation, its verdict is unknown.
//
// Brokers also report the rare states that they reach (chaos.Probes), which can trigger faults
// (chaos.Trigger). A campaign lists the probes that no simulation reached, and a large campaign
// fails if a required probe is among them.
//
// The clients of a plan send only valid requests, so each simulation also plays some scripts of
// package vectors, against a separate node without faults. Any 28 consecutive seeds play all
// scripts.
//
// # Progress
//
// After the faults, the run waits for these in turn: elections, replication and reassignments; the
// requests of producers and operators; consumers, groups and mirrors; the final read; and
// transactions, repairs, retention, compaction and uploads.
//
// Each piece of pending work has a time limit of six seconds (40 on real processes), plus any delay
// that the cluster's settings allow. In plans without extreme settings or quotas, the work must
// finish within that limit. In the others, it must advance within the limit, and finish within two
// minutes. So must the backlogs of a consumer, of the log cleaner and of a throttled move between
// directories, in every plan.
//
// When work misses its limit, the run looks for an excuse. For example, a partition may stay
// offline after some faults. The run then requests an unclean election, as an operator would, and
// requires the partition to recover. An excuse covers only the affected partition or client.
//
// # What is not checked
//
// A consumer may see the high watermark decrease when the leader changes, because replicas learn it
// at different times. Without a canary, progress of writes is checked per topic, not per partition;
// progress of reads is checked for both. Brokers report only the state of partitions; their
// registrations and configurations are compared as entries of the metadata log.
//
// Retention and compaction need not finish in plans with wrong clocks. If a topic's settings
// change, the last ones that the brokers report decide. The writes of different transactions may
// interleave, and share groups may repeat and reorder records, because Kafka allows both.
//
// # The engine
//
// Guests run on wazero, which compiles them to machine code once per build. Each process reserves 8
// GiB of address space. Package reloop, which rewrites a guest's control flow, and the patches in
// engine each make guests about twice as fast, without changing a run.
//
// A guest runs through more machine code than a core's cache holds, so its speed depends on the
// size of the code, on taken jumps, and on the work per message. No function dominates. Settings of
// the garbage collector, huge pages and profile-guided optimization make no measurable difference.
// To profile guests, use `perf record` with wazero's symbols (`go build -tags perfmap`). To compare
// two builds, run them at the same time with `--jobs 1` each.
package sim
