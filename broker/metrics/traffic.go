package metrics

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Traffic counts the bytes and records that topics receive and send. A limited number of topics
// have their own counters, and all further topics share one set. Deleting a topic frees its slot
// for a new topic. A topic keeps its counters when its partitions move to other nodes, because a
// counter that decreased would look like a reset. A nil Traffic counts nothing.
type Traffic struct {
	replicationReceived, replicationSent atomic.Uint64 // in bytes

	max    int
	mu     sync.Mutex
	topics map[string]*TopicTraffic
	rest   TopicTraffic
	// deleted holds the final counts of deleted topics, so that the node's totals never decrease.
	deleted volume
}

// volume is a snapshot of the bytes and records of one or more topics.
type volume struct{ received, records, sent uint64 }

func (v *volume) add(topic *TopicTraffic) {
	v.received += topic.received.Load()
	v.records += topic.records.Load()
	v.sent += topic.sent.Load()
}

// TopicTraffic counts the traffic of one topic, or of all topics without their own counters. It is
// safe for concurrent use, and takes no lock. A nil TopicTraffic counts nothing.
type TopicTraffic struct {
	received, records, sent atomic.Uint64
	appends, failedAppends  atomic.Uint64
	reads, failedReads      atomic.Uint64
	all                     *Traffic
}

// NewTraffic returns a Traffic in which at most topicsMax topics have their own counters.
func NewTraffic(topicsMax int) *Traffic {
	t := &Traffic{max: topicsMax, topics: map[string]*TopicTraffic{}}
	t.rest.all = t
	return t
}

// Of returns a topic's counters.
func (t *Traffic) Of(topic string) *TopicTraffic {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.topics[topic]
	switch {
	case known != nil:
		return known
	case len(t.topics) >= t.max:
		return &t.rest
	}
	own := &TopicTraffic{all: t}
	t.topics[topic] = own
	return own
}

// Forget drops the counters of a deleted topic.
func (t *Traffic) Forget(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.topics[topic]; known != nil {
		t.deleted.add(known)
	}
	delete(t.topics, topic)
}

// Received counts records that were appended.
func (t *TopicTraffic) Received(bytes int, records int64) {
	if t != nil {
		t.received.Add(uint64(bytes))
		t.records.Add(uint64(records))
	}
}

// CountAppend counts an attempt to append to one of the topic's partitions.
func (t *TopicTraffic) CountAppend(failed bool) {
	if t == nil {
		return
	}
	t.appends.Add(1)
	if failed {
		t.failedAppends.Add(1)
	}
}

// CountRead counts an attempt to read from one of the topic's partitions.
func (t *TopicTraffic) CountRead(failed bool) {
	if t == nil {
		return
	}
	t.reads.Add(1)
	if failed {
		t.failedReads.Add(1)
	}
}

// Sent counts the record bytes in a response to a consumer or a follower.
func (t *TopicTraffic) Sent(bytes int, toFollower bool) {
	switch {
	case t == nil:
	case toFollower:
		t.all.replicationSent.Add(uint64(bytes))
	default:
		t.sent.Add(uint64(bytes))
	}
}

// Copied counts bytes that were fetched from a leader.
func (t *TopicTraffic) Copied(bytes int) {
	if t != nil {
		t.all.replicationReceived.Add(uint64(bytes))
	}
}

// Measure adds the current values of the counters to the measurements that are being collected.
func (t *Traffic) Measure(to *Measures) {
	t.mu.Lock()
	topics, total := maps.Clone(t.topics), t.deleted
	total.add(&t.rest)
	for _, topic := range topics {
		total.add(topic)
	}
	t.mu.Unlock()
	add := func(name string, topic *TopicTraffic) {
		to.Add(TopicReceived, float64(topic.received.Load()), name)
		to.Add(TopicRecords, float64(topic.records.Load()), name)
		to.Add(TopicSent, float64(topic.sent.Load()), name)
		to.Add(TopicAppends, float64(topic.appends.Load()), name)
		to.Add(TopicAppendsFailed, float64(topic.failedAppends.Load()), name)
		to.Add(TopicReads, float64(topic.reads.Load()), name)
		to.Add(TopicReadsFailed, float64(topic.failedReads.Load()), name)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		add(name, topics[name])
	}
	if t.rest.received.Load()+t.rest.sent.Load()+t.rest.appends.Load()+t.rest.reads.Load() > 0 {
		add(Other, &t.rest)
	}
	to.Add(NodeReceived, float64(total.received))
	to.Add(NodeRecords, float64(total.records))
	to.Add(NodeSent, float64(total.sent))
	to.Add(ReplicationReceived, float64(t.replicationReceived.Load()))
	to.Add(ReplicationSent, float64(t.replicationSent.Load()))
}
