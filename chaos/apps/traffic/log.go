// Package traffic records what happens to the records of a user's program, as seen on the network.
// It decodes the requests of clients and of followers, so it works with any client library and needs
// nothing from the program. Simulations and real clusters fill the same [Log], from which checks,
// the story of a record and the report are derived.
package traffic

import (
	"cmp"
	"fmt"
	"time"
)

// A Log is the timeline of a run. Times count from the start of the run, and each list is in time
// order. Machines have the names that the user sees, such as "billing-2" for an instance.
type Log struct {
	Produces         []Produce
	Fetches          []Fetch
	Truncations      []Truncation
	Commits          []Commit
	Acknowledgements []Acknowledgement
	Assignments      []Assignment
	Leaders          []Leader
	Processes        []Process
	Faults           []Fault
	// Sinks and Sources are the ends of pipelines that are not topics.
	Sinks   []Sink
	Sources []Source
	// Lines is the output of the instances, up to a size limit. Checks do not depend on it.
	Lines []Line
	// Final holds each partition of the program's topics at the end of the run. It is nil if the run
	// ended early.
	Final map[Partition]Contents
	// Incomplete lists the reasons why events are missing, such as a size limit or an undecodable
	// batch. The absence of an event then proves nothing.
	Incomplete []string
	// Unserved holds the first request of each API that the brokers rejected for its version.
	Unserved []Unserved
	// Stopped is when the program was told to stop at the end of the run; 0 if that is not known.
	Stopped time.Duration
	// Software identifies the client library on each machine: the software name of its ApiVersions
	// requests, or else a client ID. Every client that has sent a request has an entry.
	Software map[string]string
	// Polls holds the last fetch, join or heartbeat of each instance before Stopped.
	Polls map[string]Poll
	Skips []Skip
	// Ending is nil unless the faults of an incident are over.
	Ending *Ending
	// Weaknesses lists what the harness has noticed that makes a pass of an incident weak.
	Weaknesses []string
}

// A Poll is a request of a consumer. Session is the longest session timeout that was known by then.
type Poll struct {
	At, Session time.Duration
	Joining     bool // it is a JoinGroup request, which waits for the other members
}

// InputClient is the name of the client that produces the input records for the program.
const InputClient = "input"

// A Partition identifies a partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

// String returns the partition's name, such as "orders-0".
func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Compare orders partitions by topic and index.
func (p Partition) Compare(other Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Index, other.Index))
}

// A Record is a decompressed record. Offset is -1 in a Produce request.
type Record struct {
	Offset     int64
	Timestamp  int64 // in milliseconds since the Unix epoch
	Key, Value []byte
	Headers    Headers
	Decoded    Decoded
	URL        string // the path and query of an HTTP request, as they were sent
}

// A Produce is one attempt to append a batch.
type Produce struct {
	Client, Broker string
	ClientID       string        // from the request header
	Sent           time.Duration // when the client sent the request
	Answered       time.Duration // when the broker sent the response; 0 if it never did
	Partition      Partition
	Acks           int16
	ProducerID     int64 // -1 without idempotence
	ProducerEpoch  int16
	BaseSequence   int32
	Transactional  bool
	Committed      bool // a broker has confirmed the commit of its transaction
	Records        []Record
	Error          int16 // Kafka's error code; valid if Answered is set
	BaseOffset     int64 // -1 unless the response has one
}

// A Fetch is a response that contained records of a partition. Empty responses are not recorded.
type Fetch struct {
	Client, Broker string
	Follower       bool // Client is a broker that replicates the partition
	Share          bool // a ShareFetch request
	ReadCommitted  bool
	Sent, Answered time.Duration
	Partition      Partition
	Offset         int64 // the requested offset; -1 for a ShareFetch request
	HighWatermark  int64 // -1 for a ShareFetch request
	// Records are those that the client passes on to the program: at or above the requested offset,
	// without transaction markers, and without aborted records if ReadCommitted is set. For a
	// ShareFetch request, they are the acquired records. Fetches of the same batch share their keys
	// and values.
	Records []Record
}

// A Truncation is the removal of a replica's records from Offset on, because its leader does not
// have them or because a fault destroyed them. At is the time of the replica's next fetch request.
type Truncation struct {
	At        time.Duration
	Broker    string
	Partition Partition
	Offset    int64
}

// A Commit is one attempt to commit a group's offset.
type Commit struct {
	Client, Group  string
	Sent, Answered time.Duration
	Partition      Partition
	Offset         int64 // the next offset to consume
	Error          int16 // valid if Answered is set
	// Transactional is set for an offset that is committed in a transaction, and Aborted unless that
	// transaction is known to have been committed.
	Transactional, Aborted bool
	// InDoubt is set, along with Aborted, if the client requested the transaction's commit and no
	// broker confirmed it. The offset may then have been committed.
	InDoubt bool
}

// An Assignment is the complete set of partitions that a client owns in a group from At on. It is
// empty when the client leaves the group or its process ends.
type Assignment struct {
	At            time.Duration
	Client, Group string
	Partitions    []Partition
}

// A Leader is a change of a partition's leader. Broker is empty if the partition has none.
type Leader struct {
	At        time.Duration
	Partition Partition
	Broker    string
	Epoch     int32
}

// A Process is the lifetime of one process of an instance.
type Process struct {
	Service, Instance string
	From, To          time.Duration // To is 0 while the process runs
	End               string        // for example "killed", "lost power" or "exited with code 1"
	// Finished is set if the process exited with code 0 by itself, and so was not restarted. LastError
	// is then the last line of its output that looks like an error, if there is one.
	Finished  bool
	LastError string
}

// LostPower is the End of a process whose machine lost its unsynced writes.
const LostPower = "lost power"

// A Line is the start of a line that an instance wrote to its standard output or standard error.
type Line struct {
	At             time.Duration
	Instance, Text string
}

// A Fault is a fault of the cluster or the network, or the kill of an instance.
type Fault struct {
	From, To time.Duration // equal if the fault has no duration
	Kind     string        // a short label, such as "kill" or "isolate"
	Machines []string      // the machines that it affects
	Text     string
	// BeyondCluster is set if the fault affects the links of Machines[0] to something other than brokers.
	BeyondCluster bool
	// Aimed is set if a request of the program has triggered the fault.
	Aimed bool
}

// String describes a fault that has a duration in one line.
func (f Fault) String() string {
	return fmt.Sprintf("%v %s for %v", f.From.Round(time.Millisecond), f.Text, (f.To - f.From).Round(time.Millisecond))
}

// Contents are the records of a partition at the end of the run.
type Contents struct {
	StartOffset, EndOffset int64
	Compacted              bool
	Records                []Record // what a read_committed consumer receives once no transaction is open
	Aborted                []Record // records of aborted or still open transactions
}
