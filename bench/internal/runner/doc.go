//go:build linux

// Command runner runs the benchmarks that have rounds and a report. Its argument is the name of a
// make target, such as bench-peer, and it reads that target's variables from the environment. It
// needs Linux, and runs from the root of the repository. docs/development.md describes its method.
//
// Each target is a suite, which has a table of rows. A row is an experiment, which is measured in
// rounds on several sides: odradek, another build, Kafka, or a bare process. To add a row, add an
// entry to the table in its suite's file.
//
// # Variables
//
// `make` lists each target's own variables. These are common to all, unless a target rejects one
// that it can't honour:
//
//	ROWS        the rows to measure; an unknown name, as in ROWS=list, prints all names
//	SIDES       the sides to measure; SIDES=odradek needs no Java
//	PROGRAM     the build to measure (bin/odradek)
//	BASELINE    another build to compare it with
//	ROUNDS      rounds per row (usually 3); long experiments have only one
//	SCALE       a factor for sizes, rates and durations, for a quick trial
//	WARMUP      the least seconds of a new cluster's warm-up (5 to 180 for Kafka, 0 for others)
//	WARMUP_MAX  seconds after which a warm-up ends, even if it has not settled (usually 300)
//	TRIES       attempts at a round that is disturbed (3)
//	TIMEOUT     the time after which a round fails (usually 1h)
//	KEEP        a directory that keeps the results, so that later runs add to them
//	AGAIN       the sides whose kept results are measured again
//	PUBLISH     the report's Markdown file, next to which go its JSON and HTML
//	PORT        the start of 130 ports on loopback
//	CLUSTERS    the sides that already run; see below
//
// A kept result is reused only if the build, the machine and the variables are the same. Rows with
// the same cluster settings share their clusters, so a later row's warm-up can be short. Before it
// measures a workload, the runner writes its brokers' files to disk and evicts them from the page
// cache.
//
// bench-volume needs root, cgroup v1, strace and 42 GB of disk space. lasting-faults needs root,
// and the row first-record_rf1 needs Python's venv. A short bench-soak fails even without a leak,
// because the heap always grows at first. It then grows slowly for hours, until the history of
// changes is full.
//
// # Clusters on other machines
//
// With CLUSTERS, the runner starts no broker, and runs only the rows that need nothing but an
// address:
//
//	make bench-traffic CLUSTERS="odradek=a1:9092,http://a1:9100/metrics,http://a2:9100/metrics kafka=b1:9092"
//
// The listeners must be plaintext, and a cluster needs as many nodes as a row has replicas. odradek
// keeps deleted topics for an hour, so set log.segment.delete.delay.ms=1000, or its disks may fill
// up. The runner identifies a cluster only by its address: after you change it, set AGAIN to its
// side.
//
// Each URL is the metrics page of one node, and must report process_cpu_seconds_total. Without
// URLs, the runner warms the side up for WARMUP seconds, and reports no ratio. It can't observe the
// JIT compiler, the disks or other load on those machines.
//
// # What limits each figure
//
// The rows limit_1KB and limit-latency_1KB of bench-peer compare odradek with a bare process, which
// only moves the same bytes between a connection and a file.
//
//   - Produce: the kernel copies each batch from the connection and into the page cache. With three
//     replicas, each byte is written three times and sent twice. With logs larger than memory, the
//     kernel also charges each eviction to the writer.
//   - Small requests and latency: system calls and thread wake-ups. With three replicas and a
//     consumer, a single record takes eight messages, three file writes and three reads.
//   - Consume: odradek and Kafka both use sendfile, and reach similar rates once Kafka is warm.
//   - Durable produce: the disk's fsync rate. odradek syncs the batches that arrive during an fsync
//     together, while Kafka syncs each. Keyed writes need an fsync for each replica of each
//     partition in a request.
//   - Transactions: six round trips between nodes until consumers see the records. 2.5 add the
//     partitions, 1 replicates the records, 1 commits, and 1.5 write the markers, for which the
//     producer does not wait.
//   - Memory: most of an idle node's resident memory are pages of the executable.
//   - Rebalances: members learn of a change from their next heartbeat.
//
// These costs still grow with the size of a cluster:
//
//   - Assigning a replica to a follower restarts its fetch session with that leader.
//   - A ShareFetch request, and the first fetch after any ACL change, visit the session's
//     partitions.
//   - The high watermark checkpoint has all of the node's partitions.
//   - Recovery after a kill reads the logs that had new records.
//   - A metrics scrape, ListGroups and loading a coordinator visit the groups and their offsets.
package main
