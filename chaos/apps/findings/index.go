package findings

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos/apps/traffic"
)

// An index links the events of a log to the records that they concern.
type index struct {
	log          *traffic.Log
	end          time.Duration // the time of the last event
	topics       map[string]*topic
	sortedTopics []*topic
	partitions   map[traffic.Partition]*partition
	processes    map[string][]*traffic.Process // by instance
	rebalances   map[string][]time.Duration    // when each client's assignment changed
	scratch      []byte
}

type topic struct {
	name       string
	partitions []*partition // sorted
	sends      []*send      // in time order
	contents   map[string]*content
	// One of these is set for an end of a pipeline that is not a Kafka topic.
	sink   *traffic.Sink
	source *traffic.Source
}

type partition struct {
	traffic.Partition
	topic       *topic
	final       *traffic.Contents // nil if the partition does not exist at the end
	committed   []*stored         // in offset order
	aborted     []*stored
	at          map[int64]*stored
	fetches     []*traffic.Fetch
	commits     []*traffic.Commit
	truncations []*traffic.Truncation
	leaders     []*traffic.Leader
	// damaged is set if the cluster lost a record that was acknowledged with acks=all or was delivered
	// to a consumer. No setting of the program prevents the consequences.
	damaged bool
}

// A content is a distinct pair of key and value in a topic. Timestamps do not identify a record,
// because sarama and kafka-go assign a new one to each attempt. Neither do headers, which may hold
// the trace of an attempt.
type content struct {
	key, value []byte
	sends      []*send
	stored     []*stored
	// deliberate is set if the program sends this content repeatedly without a reason such as an error
	// or a restart. Its equal records are then different records, like heartbeats.
	deliberate bool
	poison     bool // see isPoison
}

// A send is one attempt to produce one record.
type send struct {
	*traffic.Produce
	content   *content
	partition *partition
	process   *traffic.Process // nil if the client is not an instance
	headers   traffic.Headers
	decoded   traffic.Decoded
	timestamp int64
	offset    int64   // -1 if unknown
	stored    *stored // nil if this attempt left no record in the final log
	first     *send   // the first attempt, which may be this one
	retry     *send   // the next attempt, or nil
}

// A stored is a record in the final log.
type stored struct {
	content   *content
	partition *partition
	headers   traffic.Headers
	decoded   traffic.Decoded
	offset    int64
	timestamp int64
	aborted   bool
	origin    *send            // nil if it was not observed
	fetches   []*traffic.Fetch // by consumers
	// A record of a sink or an HTTP source has no origin, but a time, and a call unless it is a row.
	at   time.Duration
	call *traffic.Call
}

func (s *send) record() traffic.Record {
	return traffic.Record{Key: s.content.key, Value: s.content.value, Headers: s.headers, Decoded: s.decoded}
}

func (r *stored) record() traffic.Record {
	if r.call != nil {
		return r.call.Record
	}
	return traffic.Record{Key: r.content.key, Value: r.content.value, Headers: r.headers, Decoded: r.decoded}
}

func newIndex(log *traffic.Log) *index {
	x := &index{
		log: log, end: log.Stopped, topics: map[string]*topic{}, partitions: map[traffic.Partition]*partition{},
		processes: map[string][]*traffic.Process{}, rebalances: map[string][]time.Duration{},
	}
	x.addEvents()
	x.addFinal()
	x.addSends()
	x.sortedTopics = slices.SortedFunc(maps.Values(x.topics), func(a, b *topic) int { return cmp.Compare(a.name, b.name) })
	for _, t := range x.sortedTopics {
		slices.SortFunc(t.partitions, func(a, b *partition) int { return cmp.Compare(a.Index, b.Index) })
		t.placeUnconfirmed()
		x.linkRetries(t)
		for _, p := range t.partitions {
			p.linkFetches()
		}
		for _, s := range t.sends {
			s.partition.damaged = s.partition.damaged || s.Acks == acksAll && s.lost() && s.sequenceOwner() == nil
		}
	}
	return x
}

func (x *index) partition(id traffic.Partition) *partition {
	p := x.partitions[id]
	if p == nil {
		t := x.topics[id.Topic]
		if t == nil {
			t = &topic{name: id.Topic, contents: map[string]*content{}}
			x.topics[id.Topic] = t
		}
		p = &partition{Partition: id, topic: t, at: map[int64]*stored{}}
		x.partitions[id], t.partitions = p, append(t.partitions, p)
	}
	return p
}

// content returns the content of a record, and adds it to the topic if it is new.
func (x *index) content(t *topic, r traffic.Record) *content {
	x.scratch = append(append(binary.AppendUvarint(x.scratch[:0], uint64(len(r.Key))), r.Key...), r.Value...)
	c := t.contents[string(x.scratch)]
	if c == nil {
		c = &content{key: r.Key, value: r.Value, poison: isPoison(x.log, r)}
		t.contents[string(x.scratch)] = c
	}
	return c
}

func (c *content) matches(r traffic.Record) bool {
	return bytes.Equal(c.key, r.Key) && bytes.Equal(c.value, r.Value)
}

func (x *index) addEvents() {
	log := x.log
	for i := range log.Fetches {
		f := &log.Fetches[i]
		p := x.partition(f.Partition)
		p.fetches, x.end = append(p.fetches, f), max(x.end, f.Answered)
	}
	for i := range log.Commits {
		c := &log.Commits[i]
		p := x.partition(c.Partition)
		p.commits, x.end = append(p.commits, c), max(x.end, c.Sent, c.Answered)
	}
	for i := range log.Truncations {
		t := &log.Truncations[i]
		p := x.partition(t.Partition)
		p.truncations, x.end = append(p.truncations, t), max(x.end, t.At)
	}
	for i := range log.Leaders {
		l := &log.Leaders[i]
		p := x.partition(l.Partition)
		p.leaders, x.end = append(p.leaders, l), max(x.end, l.At)
	}
	for i := range log.Processes {
		p := &log.Processes[i]
		x.processes[p.Instance], x.end = append(x.processes[p.Instance], p), max(x.end, p.From, p.To)
	}
	for _, a := range log.Assignments {
		x.rebalances[a.Client] = append(x.rebalances[a.Client], a.At)
	}
}

func (x *index) addFinal() {
	ids := slices.SortedFunc(maps.Keys(x.log.Final), func(a, b traffic.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	for _, id := range ids {
		p, final := x.partition(id), x.log.Final[id]
		add := func(records []traffic.Record, aborted bool) (added []*stored) {
			for _, r := range records {
				s := &stored{content: x.content(p.topic, r), partition: p, headers: r.Headers, decoded: r.Decoded, offset: r.Offset, timestamp: r.Timestamp, aborted: aborted}
				p.at[r.Offset], s.content.stored, added = s, append(s.content.stored, s), append(added, s)
			}
			return added
		}
		p.final, p.committed, p.aborted = &final, add(final.Records, false), add(final.Aborted, true)
	}
}

func (x *index) addSends() {
	for i := range x.log.Produces {
		produce := &x.log.Produces[i]
		p, process := x.partition(produce.Partition), x.processAt(produce.Client, produce.Sent)
		x.end = max(x.end, produce.Sent, produce.Answered)
		for n, r := range produce.Records {
			s := &send{Produce: produce, content: x.content(p.topic, r), partition: p, process: process, headers: r.Headers, decoded: r.Decoded, timestamp: r.Timestamp, offset: -1}
			s.first = s
			if s.acknowledged() && produce.BaseOffset >= 0 {
				s.offset = produce.BaseOffset + int64(n)
				if r := p.at[s.offset]; r != nil && r.content == s.content {
					s.stored, r.origin = r, cmp.Or(r.origin, s)
				}
			}
			p.topic.sends, s.content.sends = append(p.topic.sends, s), append(s.content.sends, s)
		}
	}
}

// placeUnconfirmed assigns the stored records that no response accounts for to the attempts that
// have no offset. It prefers attempts that were not rejected, and then equal timestamps.
func (t *topic) placeUnconfirmed() {
	type match struct {
		content   *content
		partition *partition
		timestamp int64
	}
	for _, pass := range []struct{ rejected, timed bool }{{false, true}, {false, false}, {true, true}, {true, false}} {
		matchOf := func(c *content, p *partition, timestamp int64) match {
			if !pass.timed {
				timestamp = 0
			}
			return match{c, p, timestamp}
		}
		waiting := map[match][]*send{}
		for _, s := range t.sends {
			if s.offset < 0 && s.rejected() == pass.rejected {
				m := matchOf(s.content, s.partition, s.timestamp)
				waiting[m] = append(waiting[m], s)
			}
		}
		for _, p := range t.partitions {
			for _, r := range slices.Concat(p.committed, p.aborted) {
				if m := matchOf(r.content, p, r.timestamp); r.origin == nil && len(waiting[m]) > 0 {
					r.origin, waiting[m] = waiting[m][0], waiting[m][1:]
					r.origin.stored, r.origin.offset = r, r.offset
				}
			}
		}
	}
}

// linkFetches lists the consumers' fetches of each stored record.
func (p *partition) linkFetches() {
	for _, f := range p.fetches {
		if f.Follower {
			continue
		}
		for _, r := range f.Records {
			if s := p.at[r.Offset]; s != nil && s.content.matches(r) {
				s.fetches = append(s.fetches, f)
			} else if p.lacks(r.Offset) {
				p.damaged = true
			}
		}
	}
}

// lacks reports whether a record that was once at an offset, and is not there at the end, must have
// been lost. Retention, DeleteRecords and compaction remove records too, but never reuse an offset.
func (p *partition) lacks(offset int64) bool {
	if p.final == nil || offset < p.final.StartOffset {
		return false
	}
	return p.at[offset] != nil || offset >= p.final.EndOffset || !p.final.Compacted
}

// processAt returns the latest process of an instance that had started at a time, or nil.
func (x *index) processAt(client string, at time.Duration) *traffic.Process {
	processes := x.processes[client]
	if i := sort.Search(len(processes), func(i int) bool { return processes[i].From > at }); i > 0 {
		return processes[i-1]
	}
	return nil
}

// rebalanced reports whether a client's assignment changed between two times.
func (x *index) rebalanced(client string, from, to time.Duration) bool {
	i, _ := slices.BinarySearch(x.rebalances[client], from)
	return i < len(x.rebalances[client]) && x.rebalances[client][i] <= to
}

const acksAll = -1

func (s *send) acknowledged() bool { return s.Answered > 0 && s.Error == 0 }

// accepted reports whether the client library reports the attempt as a success.
func (s *send) accepted() bool { return s.acknowledged() || s.Acks == 0 }

// rejected reports whether the response is an error that usually precedes the append.
func (s *send) rejected() bool {
	return s.Answered > 0 && s.Error != 0 && s.Error != kerr.RequestTimedOut.Code && s.Error != kerr.NotEnoughReplicasAfterAppend.Code
}

// lost reports whether the attempt was accepted, and its record is provably gone.
func (s *send) lost() bool {
	switch p := s.partition; {
	case !s.accepted() || s.stored != nil:
		return false
	case s.offset >= 0:
		return p.lacks(s.offset)
	default:
		return s.Acks == 0 && p.final != nil && p.final.StartOffset == 0 && !p.final.Compacted
	}
}

// removed reports whether the attempt was accepted, and retention or compaction may have removed its
// record.
func (s *send) removed() bool { return s.accepted() && s.stored == nil && !s.lost() }

// producedAt returns when the record was sent, or 0 if that was not observed.
func (r *stored) producedAt() time.Duration {
	if r.origin == nil {
		return r.at
	}
	return r.origin.Sent
}

// attempts returns all attempts to produce the content. If that is repeated deliberately, it
// returns only the attempts that belong to s.
func (s *send) attempts() []*send {
	if !s.content.deliberate {
		return s.content.sends
	}
	var chain []*send
	for s = s.first; s != nil; s = s.retry {
		chain = append(chain, s)
	}
	return chain
}

// succeeded reports whether a commit is known to have taken effect.
func succeeded(c *traffic.Commit) bool { return c.Answered > 0 && c.Error == 0 && !c.Aborted }

// commitPast returns the first successful commit beyond a record that satisfies a condition, or nil.
func (r *stored) commitPast(condition func(*traffic.Commit) bool) *traffic.Commit {
	for _, c := range r.partition.commits {
		if succeeded(c) && c.Offset > r.offset && condition(c) {
			return c
		}
	}
	return nil
}
