// Package proc runs a [chaos.Plan] on real processes. It injects the plan's faults in real time
// into a cluster of brokers on this machine, and those of the simulator's checks that need only the
// clients' view determine the verdict. This shows whether production behaves like the simulation.
// [Offer] states which parts of a plan it runs; a plan with any other part is rejected.
//
// Process faults are signals. Every connection passes through a relay (relay.go), which identifies
// its owner and cuts, slows or resets it. Alternatively, each node has its own network namespace,
// and the kernel drops the packets of a cut link (hosts.go). Disks are slowed by the broker's env
// layer, which reads commands from standard input (broker/env/slowenv). [Kinds] lists the supported
// kinds of fault; a plan with any other kind is rejected.
//
// With [Options.Driver], an external command starts the nodes, which may be those of another broker
// such as Apache Kafka (driven.go). A private mount namespace (mounts.go) gives such a node a file
// system that can be frozen, and gives any node its own name server (nameserver.go).
//
// [RunApp] replaces the plan's clients with a user's programs, in any language. The relays then also
// record what happens to the programs' records (tap.go). The programs may have dependencies such as
// a database (dependency.go), write to sinks (sinks.go), receive HTTP requests (requests.go),
// and use TLS (security.go) and fixed host names (clusterhosts.go). Programs and dependencies may be
// images (containers.go).
//
// Two runs of a seed have the same faults at the same times, but their results may differ, because
// the kernel schedules the processes.
package proc
