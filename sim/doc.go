// Package sim runs a simulation. It builds the cluster and the clients of a plan (package chaos) as
// guests on a simulated kernel (package host), injects the plan's faults, and checks the result.
// docs/simulator.md has an overview and a glossary.
//
// Its subpackages:
//
//	result         the result of a simulation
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
// Package chaos/apps/findings also reports warnings, which do not fail a run (docs/findings.md).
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
// # What is not checked
//
// A consumer may see the high watermark decrease when the leader changes, because replicas learn it
// at different times. Without a canary, progress of writes is checked per topic, not per partition;
// progress of reads is checked for both. Brokers report only the state of partitions; their
// registrations and configurations are compared as entries of the metadata log.
package sim
