package answers

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/requests"
)

// latest is the ListOffsets timestamp that requests the latest offset.
const latest = -1

const readCommitted = 1

// offsets checks the offsets that leaders and followers return for their logs.
//
// Within a leader epoch, a node's high watermark, last stable offset and log start offset never
// decrease. A new leader may start with a lower high watermark and log start offset than its
// predecessor had. Across epochs, Kafka therefore guarantees only that the latest offset in a
// ListOffsets response is not below any offset returned in the same or an earlier epoch (KIP-207).
// A leader that cannot ensure this yet returns OFFSET_NOT_AVAILABLE. The guarantee across epochs is
// not checked if elections may be unclean, or if a fault may destroy records.
type offsets struct {
	*Answers
	sessions map[sessionKey]*fetchState
	byEpoch  map[partitionID][]*epochOffsets
	mayLose  map[string]bool // topics
	// fetchedAt holds when a consumer last sent a fetch that returned the log start offset.
	fetchedAt map[partitionID]int64
}

type sessionKey struct {
	node string
	id   int32
}

// fetchState is what a fetcher has requested, in its session or in a single request.
type fetchState struct {
	replica   bool
	repair    bool // from a node, with the private tag that restricts it to the local log
	maxBytes  int
	positions map[partitionID]fetchPosition
}

type fetchPosition struct {
	epoch  int32
	offset int64
}

// partitions returns the requested partitions in a fixed order.
func (f *fetchState) partitions() []partitionID {
	return slices.SortedFunc(maps.Keys(f.positions), func(a, b partitionID) int {
		return cmp.Or(bytes.Compare(a.topic[:], b.topic[:]), cmp.Compare(a.index, b.index))
	})
}

// epochOffsets holds the offsets that one process has returned in one leader epoch.
type epochOffsets struct {
	node               string
	process            int
	epoch              int32
	start, stable, end maxHistory
	// localStart is the log start offset that followers get for a tiered partition.
	localStart maxHistory
}

func newOffsets(a *Answers) offsets {
	o := offsets{Answers: a, sessions: map[sessionKey]*fetchState{}, byEpoch: map[partitionID][]*epochOffsets{}, mayLose: map[string]bool{}, fetchedAt: map[partitionID]int64{}}
	for _, topic := range a.Plan.Promises().MayLoseAcksAll {
		o.mayLose[topic] = true
	}
	return o
}

// LogStart returns the highest log start offset that any node has returned for a partition, or 0.
func (a *Answers) LogStart(p history.Partition) (highest int64) {
	return a.offsets.logStart(partitionID{a.ids[p.Topic], p.Index})
}

func (o *offsets) logStart(p partitionID) (highest int64) {
	for _, r := range o.byEpoch[p] {
		if n := len(r.start); n > 0 {
			highest = max(highest, r.start[n-1].value)
		}
	}
	return highest
}

// HighWatermark returns the highest high watermark that a node's current process has returned for a
// partition in a leader epoch.
func (a *Answers) HighWatermark(node string, topic [16]byte, index, epoch int32) (offset int64, known bool) {
	for _, r := range a.offsets.byEpoch[partitionID{topic, index}] {
		if r.node == node && r.process == a.processes[node] && r.epoch == epoch && len(r.end) > 0 {
			return r.end[len(r.end)-1].value, true
		}
	}
	return 0, false
}

// knownEnd returns the highest high watermark that a node had returned before the given time, in
// the latest epoch in which it had returned any.
func (o *offsets) knownEnd(node string, p partitionID, at int64) int64 {
	for _, r := range slices.Backward(o.byEpoch[p]) {
		if was, ok := r.end.before(at); ok && r.node == node {
			return was.value
		}
	}
	return 0
}

// onFetchRequest records the positions that a fetcher sends, for its session or for this
// request alone.
func (o *offsets) onFetchRequest(e *requests.Exchange, req *kmsg.FetchRequest) {
	const newSession, noSession = 0, -1
	key := sessionKey{e.Server.Host, req.SessionID}
	requested := o.sessions[key]
	if requested == nil || req.SessionID == 0 || req.SessionEpoch == newSession || req.SessionEpoch == noSession {
		requested = &fetchState{positions: map[partitionID]fetchPosition{}}
	}
	requested.replica = req.ReplicaID >= 0 || req.ReplicaState.ID >= 0
	requested.repair = result.IsNode(e.Client.Host) && req.UnknownTags.Len() > 0
	requested.maxBytes = int(req.MaxBytes)
	for i := range req.Topics {
		t := &req.Topics[i]
		id, known := o.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			if known {
				requested.positions[partitionID{id, t.Partitions[j].Partition}] = fetchPosition{t.Partitions[j].CurrentLeaderEpoch, t.Partitions[j].FetchOffset}
			}
		}
	}
	for _, t := range req.ForgottenTopics {
		id, _ := o.topic(t.Topic, t.TopicID)
		for _, index := range t.Partitions {
			delete(requested.positions, partitionID{id, index})
		}
	}
	e.Kept = requested
}

func (o *offsets) onFetchResponse(e *requests.Exchange, resp *kmsg.FetchResponse) {
	requested := e.Kept.(*fetchState)
	if resp.ErrorCode != 0 {
		return
	}
	if resp.SessionID != 0 {
		o.sessions[sessionKey{e.Server.Host, resp.SessionID}] = requested
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := o.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			part := &t.Partitions[j]
			if !known || part.ErrorCode != 0 || part.HighWatermark < 0 {
				continue
			}
			at := partitionID{id, part.Partition}
			if part.LogStartOffset > part.HighWatermark || part.LastStableOffset > part.HighWatermark {
				o.violate("offsets-disagree", e.Answered, "%s responded to %s that %s has log start offset %d, last stable offset %d and high watermark %d",
					e.Server.Host, e.Client.Host, o.String(at), part.LogStartOffset, part.LastStableOffset, part.HighWatermark)
			}
			position, named := requested.positions[at]
			if !named || position.epoch < 0 || t.TopicID == (topicID{}) && o.isAmbiguous(e, t.Topic) {
				continue
			}
			r := o.offsetsInEpoch(e, at, position.epoch)
			start := &r.start
			if name := o.names[id]; requested.replica && o.Plan.Cluster.ObjectStore && (name == "" || o.Plan.Tiers(name)) {
				start = &r.localStart
			}
			if !requested.replica && part.LogStartOffset >= 0 {
				o.fetchedAt[at] = e.Sent
			}
			o.checkMonotonic(e, at, r, "a log start offset", start, part.LogStartOffset)
			o.checkMonotonic(e, at, r, "a last stable offset", &r.stable, part.LastStableOffset)
			o.checkMonotonic(e, at, r, "a high watermark", &r.end, part.HighWatermark)
		}
	}
}

// offsetsInEpoch returns the entry for the server's current process, and creates it if necessary.
func (o *offsets) offsetsInEpoch(e *requests.Exchange, at partitionID, epoch int32) *epochOffsets {
	node, process := e.Server.Host, o.processes[e.Server.Host]
	for _, r := range slices.Backward(o.byEpoch[at]) {
		if r.node == node && r.process == process && r.epoch == epoch {
			return r
		}
	}
	r := &epochOffsets{node: node, process: process, epoch: epoch}
	o.byEpoch[at] = append(o.byEpoch[at], r)
	return r
}

// checkMonotonic compares a value with those that the same process returned in the same epoch.
func (o *offsets) checkMonotonic(e *requests.Exchange, at partitionID, r *epochOffsets, what string, before *maxHistory, value int64) {
	if value < 0 {
		return
	}
	if was, ok := before.before(e.Sent); ok && value < was.value {
		o.violate("offset-went-back", e.Answered, "%s sent %s %s of %d in leader epoch %d of %s, but had returned %d at %v",
			r.node, e.Client.Host, what, value, r.epoch, o.String(at), was.value, sinceStart(was.at))
	}
	before.add(e.Answered, value)
}

func (o *offsets) onListOffsetsResponse(e *requests.Exchange, resp *kmsg.ListOffsetsResponse) {
	req := e.Kept.(*kmsg.ListOffsetsRequest)
	if req.ReplicaID >= 0 || e.Version < 4 { // followers get the log end offset; old versions have no epoch
		return
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := o.ids[t.Topic]
		if o.isAmbiguous(e, t.Topic) {
			continue
		}
		for j := range t.Partitions {
			part := &t.Partitions[j]
			at, query := partitionID{id, part.Partition}, offsetQuery(req, t.Topic, part.Partition)
			if !known || part.ErrorCode != 0 || part.LeaderEpoch < 0 || query == nil {
				continue
			}
			if query.Timestamp >= 0 && query.CurrentLeaderEpoch >= 0 && req.IsolationLevel == readCommitted {
				// The record that a search finds must be below the last stable offset.
				o.offsetsInEpoch(e, at, query.CurrentLeaderEpoch).stable.add(e.Answered, part.Offset+1)
			}
			if query.Timestamp != latest {
				continue
			}
			if !o.mayLose[t.Topic] {
				o.checkLatest(e, at, req.IsolationLevel == readCommitted, part.LeaderEpoch, part.Offset)
			}
			r := o.offsetsInEpoch(e, at, part.LeaderEpoch)
			r.end.add(e.Answered, part.Offset)
			if req.IsolationLevel == readCommitted {
				r.stable.add(e.Answered, part.Offset)
			}
		}
	}
}

// isAmbiguous reports whether the server may resolve a name to another topic than the checks do. If
// the plan re-creates the topic, that may be an ID that has not appeared in any response yet.
func (o *offsets) isAmbiguous(e *requests.Exchange, topic string) bool {
	resolved, known := o.resolvedIDs[nodeTopic{e.Server.Host, topic}]
	return known && resolved != o.ids[topic] || o.Plan.Activity.Renewals(topic) > 0 ||
		slices.ContainsFunc(o.Plan.Side.Renewers, func(r chaos.Renewer) bool { return r.Topic.Name == topic })
}

// checkLatest compares a latest offset with all offsets returned in the same or an earlier epoch.
func (o *offsets) checkLatest(e *requests.Exchange, at partitionID, committed bool, epoch int32, offset int64) {
	for _, r := range o.byEpoch[at] {
		before := r.end
		if committed {
			before = r.stable
		}
		if was, ok := before.before(e.Sent); ok && r.epoch <= epoch && offset < was.value {
			if start, ok := r.start.before(e.Sent); ok && committed && r.node != e.Server.Host && offset < start.value {
				o.View.Ledger.Excuse("offset-went-back", oracle.DeletedTransaction, o.String(at))
				continue
			}
			o.violate("offset-went-back", e.Answered, "%s responded to %s that %s ends at offset %d in leader epoch %d, but %s had returned %d at %v in epoch %d",
				e.Server.Host, e.Client.Host, o.String(at), offset, epoch, r.node, was.value, sinceStart(was.at), r.epoch)
			return
		}
	}
}

// offsetQuery returns a partition's entry in the request, or nil.
func offsetQuery(req *kmsg.ListOffsetsRequest, topic string, index int32) *kmsg.ListOffsetsRequestTopicPartition {
	for _, t := range req.Topics {
		for i := range t.Partitions {
			if t.Topic == topic && t.Partitions[i].Partition == index {
				return &t.Partitions[i]
			}
		}
	}
	return nil
}
