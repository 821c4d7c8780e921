package findings

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos/apps/traffic"
)

// A run builds a log event by event. Each event takes 100 ms.
type run struct {
	traffic.Log
	now time.Duration
}

var (
	orders0, orders1     = traffic.Partition{Topic: "orders"}, traffic.Partition{Topic: "orders", Index: 1}
	payments0, payments1 = traffic.Partition{Topic: "payments"}, traffic.Partition{Topic: "payments", Index: 1}
	invoices0            = traffic.Partition{Topic: "invoices"}
)

func newRun() *run {
	r := &run{now: time.Second}
	r.Final = map[traffic.Partition]traffic.Contents{orders0: {}, orders1: {}, payments0: {}, payments1: {}, invoices0: {}}
	r.Processes = []traffic.Process{{Instance: "app-1"}, {Instance: "app-2"}}
	return r
}

func (r *run) tick() time.Duration {
	r.now += 100 * time.Millisecond
	return r.now
}

// finish ends the run a minute after its last event, unless Stopped is set.
func (r *run) finish() *traffic.Log {
	if r.Stopped == 0 {
		r.Stopped = r.now + time.Minute
	}
	return &r.Log
}

// An attempt is a produce request with its fate. By default, it is acknowledged with acks=all.
type attempt struct {
	traffic.Produce
	kept, aborted bool
}

type option func(*attempt)

func acks1(a *attempt)      { a.Acks = 1 }
func acks0(a *attempt)      { a.Acks = 0; unanswered(a) }
func unanswered(a *attempt) { a.Answered, a.BaseOffset = 0, -1 }
func timedOut(a *attempt)   { a.Error, a.BaseOffset = kerr.RequestTimedOut.Code, -1 }
func notLeader(a *attempt) {
	a.Error, a.BaseOffset, a.kept = kerr.NotLeaderForPartition.Code, -1, false
}
func gone(a *attempt)       { a.kept = false }
func idempotent(a *attempt) { a.ProducerID, a.BaseSequence = 7, int32(a.Sent/time.Millisecond) }
func inTxn(a *attempt)      { idempotent(a); a.Transactional = true }
func aborted(a *attempt)    { inTxn(a); a.aborted = true }

func value(text string) option { return func(a *attempt) { a.Records[0].Value = []byte(text) } }

func (r *run) produce(client string, p traffic.Partition, key string, options ...option) {
	final, at := r.Final[p], r.tick()
	a := attempt{kept: true, Produce: traffic.Produce{
		Client: client, Broker: "node-1", Sent: at, Answered: at + time.Millisecond, Partition: p, Acks: acksAll, ProducerID: -1,
		BaseOffset: final.EndOffset, Records: []traffic.Record{{Offset: -1, Timestamp: at.Milliseconds(), Key: []byte(key), Value: []byte("v")}},
	}}
	for _, apply := range options {
		apply(&a)
	}
	r.Produces = append(r.Produces, a.Produce)
	if !a.kept {
		return
	}
	record := a.Records[0]
	record.Offset = final.EndOffset
	if final.EndOffset++; a.aborted {
		final.Aborted = append(final.Aborted, record)
	} else {
		final.Records = append(final.Records, record)
	}
	r.Final[p] = final
}

// input produces one record per key to orders/0.
func (r *run) input(keys ...string) {
	for _, key := range keys {
		r.produce(traffic.InputClient, orders0, key, idempotent)
	}
}

// output produces one record per key to payments/0.
func (r *run) output(client string, keys ...string) {
	for _, key := range keys {
		r.produce(client, payments0, key)
	}
}

// fetch delivers the records from one offset up to, and excluding, another.
func (r *run) fetch(client string, p traffic.Partition, from, to int64) *traffic.Fetch {
	at := r.tick()
	records := slices.DeleteFunc(slices.Concat(r.Final[p].Records, r.Final[p].Aborted), func(record traffic.Record) bool {
		return record.Offset < from || record.Offset >= to
	})
	slices.SortFunc(records, func(a, b traffic.Record) int { return int(a.Offset - b.Offset) })
	r.Fetches = append(r.Fetches, traffic.Fetch{Client: client, Broker: "node-1", Sent: at, Answered: at, Partition: p, Records: records})
	return &r.Fetches[len(r.Fetches)-1]
}

func (r *run) commit(client string, p traffic.Partition, offset int64) *traffic.Commit {
	at := r.tick()
	r.Commits = append(r.Commits, traffic.Commit{Client: client, Group: "billing", Sent: at, Answered: at + time.Millisecond, Partition: p, Offset: offset})
	return &r.Commits[len(r.Commits)-1]
}

func (r *run) assign(client string, partitions ...traffic.Partition) {
	r.Assignments = append(r.Assignments, traffic.Assignment{At: r.tick(), Client: client, Group: "billing", Partitions: partitions})
}

// kill ends an instance's process and starts the next.
func (r *run) kill(instance string) {
	at := r.tick()
	for i := range r.Processes {
		if p := &r.Processes[i]; p.Instance == instance && p.To == 0 {
			p.To, p.End = at, "killed"
		}
	}
	r.Faults = append(r.Faults, traffic.Fault{From: at, To: r.tick(), Machines: []string{instance}, Text: "kill " + instance})
	r.Processes = append(r.Processes, traffic.Process{Instance: instance, From: r.now})
}

// isolate adds a fault that lasts for the next second.
func (r *run) isolate(machine string) {
	r.Faults = append(r.Faults, traffic.Fault{From: r.tick(), To: r.now + time.Second, Machines: []string{machine}, Text: "isolate " + machine})
}

// remove takes the first records out of a partition, as retention or compaction does.
func (r *run) remove(p traffic.Partition, count int, compacted bool) {
	final := r.Final[p]
	final.Records, final.StartOffset, final.Compacted = final.Records[count:], int64(count), compacted
	r.Final[p] = final
}
