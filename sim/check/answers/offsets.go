package answers

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/requests"
)

// Times of ListOffsets that are none.
const latest = -1

const readCommitted = 1

// offsets checks what leaders and followers say of their logs.
//
// Within a leader epoch, a node's high watermark, last stable offset and log start only rise. In the next epoch, the high watermark that a leader
// knows may be less than the one before had told, and the log may start earlier, so Kafka promises less: the latest offset that a leader lists is not
// before what was told in its epoch and in those before (KIP-207). A leader that doesn't know yet answers OFFSET_NOT_AVAILABLE. Where elections may
// be unclean, or a fault may take records away, this is not judged.
type offsets struct {
	*Answers
	sessions map[sessionKey]map[place]int32 // of fetchers: the leader epoch of each partition, as the fetcher knows it
	reigns   map[place][]*reign
	mayLose  map[string]bool // topics
}

type sessionKey struct {
	node string
	id   int32
}

// reign is what a process has told in a leader epoch.
type reign struct {
	node               string
	process            int
	epoch              int32
	start, stable, end told
}

func newOffsets(a *Answers) offsets {
	o := offsets{Answers: a, sessions: map[sessionKey]map[place]int32{}, reigns: map[place][]*reign{}, mayLose: map[string]bool{}}
	for _, topic := range a.Plan.Promises().MayLoseAcksAll {
		o.mayLose[topic] = true
	}
	return o
}

// LogStart returns the highest log start that any node has told of a partition; 0 if none has.
func (a *Answers) LogStart(p history.Partition) (highest int64) {
	for _, r := range a.offsets.reigns[place{a.ids[p.Topic], p.Index}] {
		if n := len(r.start); n > 0 {
			highest = max(highest, r.start[n-1].value)
		}
	}
	return highest
}

// fetches notes the leader epochs with which a fetcher asks, in its session or in this request alone.
func (o *offsets) fetches(e *requests.Exchange, req *kmsg.FetchRequest) {
	const noSession = -1
	key := sessionKey{e.Server.Host, req.SessionID}
	asked := o.sessions[key]
	if asked == nil || req.SessionID == 0 || req.SessionEpoch == noSession {
		asked = map[place]int32{}
	}
	for i := range req.Topics {
		t := &req.Topics[i]
		id, known := o.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			if known {
				asked[place{id, t.Partitions[j].Partition}] = t.Partitions[j].CurrentLeaderEpoch
			}
		}
	}
	for _, t := range req.ForgottenTopics {
		id, _ := o.topic(t.Topic, t.TopicID)
		for _, index := range t.Partitions {
			delete(asked, place{id, index})
		}
	}
	e.Kept = asked
}

func (o *offsets) fetched(e *requests.Exchange, resp *kmsg.FetchResponse) {
	asked := e.Kept.(map[place]int32)
	if resp.ErrorCode != 0 {
		return
	}
	if resp.SessionID != 0 {
		o.sessions[sessionKey{e.Server.Host, resp.SessionID}] = asked
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := o.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			part := &t.Partitions[j]
			if !known || part.ErrorCode != 0 || part.HighWatermark < 0 {
				continue
			}
			at := place{id, part.Partition}
			if part.LogStartOffset > part.HighWatermark || part.LastStableOffset > part.HighWatermark {
				o.violate("offsets-disagree", e.Answered, "%s told %s that %s starts at offset %d, is stable up to %d, and has the high watermark %d",
					e.Server.Host, e.Client.Host, o.String(at), part.LogStartOffset, part.LastStableOffset, part.HighWatermark)
			}
			epoch, named := asked[at]
			if !named || epoch < 0 {
				continue
			}
			r := o.reign(e, at, epoch)
			o.rises(e, at, r, "a log start", &r.start, part.LogStartOffset)
			o.rises(e, at, r, "a last stable offset", &r.stable, part.LastStableOffset)
			o.rises(e, at, r, "a high watermark", &r.end, part.HighWatermark)
		}
	}
}

// reign is that of the server's present process.
func (o *offsets) reign(e *requests.Exchange, at place, epoch int32) *reign {
	node, process := e.Server.Host, o.processes[e.Server.Host]
	for _, r := range slices.Backward(o.reigns[at]) {
		if r.node == node && r.process == process && r.epoch == epoch {
			return r
		}
	}
	r := &reign{node: node, process: process, epoch: epoch}
	o.reigns[at] = append(o.reigns[at], r)
	return r
}

// rises compares a value with what the same process told in the same epoch.
func (o *offsets) rises(e *requests.Exchange, at place, r *reign, what string, before *told, value int64) {
	if value < 0 {
		return
	}
	if was, ok := before.before(e.Sent); ok && value < was.value {
		o.violate("offset-went-back", e.Answered, "%s told %s %s of %d in leader epoch %d of %s, and had told %d at %v",
			r.node, e.Client.Host, what, value, r.epoch, o.String(at), was.value, moment(was.at))
	}
	before.add(e.Answered, value)
}

func (o *offsets) listed(e *requests.Exchange, resp *kmsg.ListOffsetsResponse) {
	req := e.Kept.(*kmsg.ListOffsetsRequest)
	if req.ReplicaID >= 0 || e.Version < 4 { // a follower asks for the log's end; old versions don't tell the epoch
		return
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := o.ids[t.Topic]
		if meant, told := o.meant[naming{e.Server.Host, t.Topic}]; told && meant != id || o.renewed(t.Topic) {
			continue
		}
		for j := range t.Partitions {
			part := &t.Partitions[j]
			if !known || part.ErrorCode != 0 || part.LeaderEpoch < 0 || !asksForLatest(req, t.Topic, part.Partition) {
				continue
			}
			at := place{id, part.Partition}
			if !o.mayLose[t.Topic] {
				o.reaches(e, at, req.IsolationLevel == readCommitted, part.LeaderEpoch, part.Offset)
			}
			r := o.reign(e, at, part.LeaderEpoch)
			r.end.add(e.Answered, part.Offset)
			if req.IsolationLevel == readCommitted {
				r.stable.add(e.Answered, part.Offset)
			}
		}
	}
}

// renewed says that a topic is deleted and created anew: its name may mean one whose id no answer has had yet.
func (o *offsets) renewed(topic string) bool {
	return slices.ContainsFunc(o.Plan.Side.Renewers, func(r chaos.Renewer) bool { return r.Topic.Name == topic })
}

// reaches compares a latest offset with all that was told in its epoch and before.
func (o *offsets) reaches(e *requests.Exchange, at place, committed bool, epoch int32, offset int64) {
	for _, r := range o.reigns[at] {
		before := r.end
		if committed {
			before = r.stable
		}
		if was, ok := before.before(e.Sent); ok && r.epoch <= epoch && offset < was.value {
			o.violate("offset-went-back", e.Answered, "%s told %s that %s ends at offset %d, in leader epoch %d; %s had told %d at %v, in epoch %d",
				e.Server.Host, e.Client.Host, o.String(at), offset, epoch, r.node, was.value, moment(was.at), r.epoch)
			return
		}
	}
}

func asksForLatest(req *kmsg.ListOffsetsRequest, topic string, index int32) bool {
	for _, t := range req.Topics {
		for _, part := range t.Partitions {
			if t.Topic == topic && part.Partition == index {
				return part.Timestamp == latest
			}
		}
	}
	return false
}
