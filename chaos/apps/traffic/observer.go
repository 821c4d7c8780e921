package traffic

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Config describes the cluster that an [Observer] watches.
type Config struct {
	// Brokers holds the brokers' machine names. Brokers[i] has node ID i+1.
	Brokers []string
	// Settings are the brokers' settings that differ from the defaults.
	Settings map[string]string
	// SASL is set if the instances can authenticate.
	SASL bool
	// BytesMax limits the approximate memory use of the events, and separately that of Log.Final.
	// It defaults to 256 MiB.
	BytesMax int
	// Count, if not nil, is called with the number of records that a client has produced or fetched.
	// Records are produced when a broker acknowledges them, or when they are sent with acks=0. It is
	// also called after the Log has reached its size limit.
	Count func(at time.Duration, client string, produced, fetched int)
}

const (
	defaultBytesMax = 256 << 20
	// eventBytes and recordBytes are the approximate sizes of an event and of a Record.
	eventBytes  = 192
	recordBytes = 88
	// incompleteMax limits the number of reasons in Log.Incomplete.
	incompleteMax = 20
	// lineBytesMax limits the length of a Line, and outputBytesMax the size of all of them.
	lineBytesMax   = 240
	outputBytesMax = 16 << 20
)

// An Observer fills a [Log] from the bytes on the connections to a cluster's brokers, and from the
// events that the harness reports. It does no I/O. Neither it nor its connections are safe for
// concurrent use, and the times that they are given must not decrease.
type Observer struct {
	config    Config
	log       Log
	events    budget
	final     budget
	output    budget
	decoded   map[batchDigest][]Record // the records of each batch, with relative offsets
	processes map[string]*process      // the current process of each machine
	topics    topics
	logEnds   map[replica]int64 // the lowest possible log end offset of each replica
	timeouts  timeouts
	onEvent   func(Event)
	scheduled map[int]int // maps an index in the plan's schedule to one in Log.Faults

	shareFetched map[string]map[int32]bool // the fetched partitions of each topic of a share group
}

// A process holds the state that ends with a machine's process.
type process struct {
	instance     bool // it runs the user's program
	ended        bool
	sessions     map[sessionKey]fetchOffsets
	groups       map[string]*membership
	transactions map[transactionKey]*transaction
}

// NewObserver returns an observer with an empty log.
func NewObserver(config Config) *Observer {
	if config.BytesMax == 0 {
		config.BytesMax = defaultBytesMax
	}
	return &Observer{
		config: config, log: Log{Software: map[string]string{}, Polls: map[string]Poll{}},
		events: budget{config.BytesMax}, final: budget{config.BytesMax}, output: budget{outputBytesMax},
		decoded: map[batchDigest][]Record{}, processes: map[string]*process{}, topics: newTopics(), logEnds: map[replica]int64{},
		scheduled: map[int]int{}, shareFetched: map[string]map[int32]bool{},
	}
}

// Log returns the log, which the observer keeps filling.
func (o *Observer) Log() *Log { return &o.log }

// MarkIncomplete adds a reason to Log.Incomplete, unless it is already there.
func (o *Observer) MarkIncomplete(reason string) {
	if len(o.log.Incomplete) < incompleteMax && !slices.Contains(o.log.Incomplete, reason) {
		o.log.Incomplete = append(o.log.Incomplete, reason)
	}
}

// Started records the start of an instance's process.
func (o *Observer) Started(at time.Duration, service, instance string) {
	o.process(instance).instance = true
	if o.reserve(at, eventBytes) {
		o.log.Processes = append(o.log.Processes, Process{Service: service, Instance: instance, From: at})
	}
}

// Ended records that the process of a machine has ended, whether it is an instance, another client
// or a broker. how becomes Process.End. The process loses its partitions. Later responses on its
// connections still show the outcome of its produce and commit requests, but deliver nothing to it.
func (o *Observer) Ended(at time.Duration, machine, how string) {
	if p := o.processes[machine]; p != nil {
		for _, group := range slices.Sorted(maps.Keys(p.groups)) {
			clear(p.groups[group].members)
			o.recordAssignment(at, machine, group, p.groups[group])
		}
		p.ended = true
		delete(o.processes, machine)
	}
	for i := len(o.log.Processes) - 1; i >= 0; i-- {
		if p := &o.log.Processes[i]; p.Instance == machine && p.To == 0 {
			p.To, p.End = at, how
			return
		}
	}
}

// Finished records that the latest process of an instance, which has ended, is not restarted.
func (o *Observer) Finished(instance, lastError string) {
	for i := len(o.log.Processes) - 1; i >= 0; i-- {
		if p := &o.log.Processes[i]; p.Instance == instance {
			p.Finished, p.LastError = true, lastError
			return
		}
	}
}

// Logged records a line of an instance's output.
func (o *Observer) Logged(at time.Duration, instance string, line []byte) {
	if line = line[:min(len(line), lineBytesMax)]; o.output.spend(recordBytes + len(line)) {
		o.log.Lines = append(o.log.Lines, Line{At: at, Instance: instance, Text: string(line)})
	}
}

// AddFault records a fault when it starts, and returns its index for EndFault.
func (o *Observer) AddFault(f Fault) int {
	f.To = max(f.To, f.From)
	o.log.Faults = append(o.log.Faults, f) // bounded by the plan
	return len(o.log.Faults) - 1
}

// EndFault sets the end of a fault.
func (o *Observer) EndFault(index int, at time.Duration) { o.log.Faults[index].To = at }

// process returns the current process of a machine.
func (o *Observer) process(machine string) *process {
	p := o.processes[machine]
	if p == nil {
		p = &process{sessions: map[sessionKey]fetchOffsets{}, groups: map[string]*membership{}, transactions: map[transactionKey]*transaction{}}
		o.processes[machine] = p
	}
	return p
}

func (o *Observer) count(at time.Duration, client string, produced, fetched int) {
	if o.config.Count != nil && produced+fetched > 0 {
		o.config.Count(at, client, produced, fetched)
	}
}

// A budget is the number of bytes that may still be allocated.
type budget struct{ left int }

// spend reports whether there is space for size more bytes. After the first failure there never is,
// so a log that is too large is cut off instead of having holes.
func (b *budget) spend(size int) bool {
	if !b.exhausted() {
		b.left -= size
	}
	return !b.exhausted()
}

func (b *budget) exhausted() bool { return b.left < 0 }

// reserve reports whether the log has space for size more bytes.
func (o *Observer) reserve(at time.Duration, size int) bool {
	if o.events.exhausted() {
		return false
	}
	if o.events.spend(size) {
		return true
	}
	// This reason is added even if the list is full.
	o.log.Incomplete = append(o.log.Incomplete, fmt.Sprintf("events after %v are missing: the timeline reached its limit of %d bytes", at, o.config.BytesMax))
	return false
}
