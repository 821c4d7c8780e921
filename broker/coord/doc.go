// Package coord runs coordinators: state machines whose state is stored in the partitions of an
// internal topic, such as groups in __consumer_offsets and transactions in __transaction_state. The
// leader of a partition runs the coordinator for that partition, which is called a shard.
//
// # Requests
//
//  1. The shard's state machine handles the request and returns [Effects]: records and replies.
//  2. The records are appended in a single write.
//  3. The machine applies the appended records (Replay).
//  4. The replies are sent once all records that the machine had applied are below the high
//     watermark. A client therefore never sees state that a leader election could revert.
//
// The machine does no I/O and reads no clock. It is called by one goroutine at a time, which holds
// the shard's lock and no other.
//
// # Shards
//
// When this node is elected leader, it replays the partition's log in chunks of bounded size and
// waits until the whole log is committed. Until then, requests fail with
// COORDINATOR_LOAD_IN_PROGRESS, except that they wait briefly for a node's first load (start.go).
// When the node loses leadership, the machine is discarded and pending requests fail with
// NOT_COORDINATOR.
//
// # Violated invariants
//
// A machine may implement [Checker]. If an invariant does not hold, the shard appends nothing more,
// fails its requests with NOT_COORDINATOR, and is loaded again from its log after a delay.
//
// # Alternatives
//
// Kafka serves reads from snapshots of the committed state. Waiting for the high watermark instead
// needs no second copy of the state. Reads see the latest write, and wait no longer than that write
// does. Records are applied after the append, not before, so that a rejected append leaves nothing
// to undo.
package coord
