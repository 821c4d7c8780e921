package api

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
	"odradek/broker/replica"
	"odradek/broker/share"
	"odradek/broker/share/state"
)

// shareRun is the state of one ShareFetch or ShareAcknowledge request in progress.
type shareRun struct {
	h   *Handler
	c   call
	id  shareMember
	img *metadata.Image
	// acked holds the result of each partition's acknowledgements. order lists those partitions in
	// request order.
	acked map[sharePart]*kerr.Error
	order []sharePart
}

func (h *Handler) newShareRun(c call, group, member *string) *shareRun {
	r := &shareRun{h: h, c: c, img: h.Controller.Image(), acked: map[sharePart]*kerr.Error{}}
	if group != nil {
		r.id.group = *group
	}
	if group != nil && member != nil {
		r.id.member = *member
	}
	return r
}

// check returns the error that rejects the whole request, if any.
func (r *shareRun) check() *kerr.Error {
	switch err := r.h.checkGroupWrite(r.c, r.id.group); {
	case r.img.FeatureLevel(metadata.ShareVersion) < 1:
		return kerr.UnsupportedVersion
	case err != nil:
		return err
	case r.id.member == "":
		return kerr.InvalidRequest
	}
	return nil
}

// leaderReplica returns the partition's replica if this node leads it and the client may read it.
func (r *shareRun) leaderReplica(part sharePart) (Partition, *metadata.Partition, *kerr.Error) {
	topic, err := r.h.topicFor(r.c, OpRead, r.img, true, part.topic, "")
	if err != nil {
		return nil, nil, toKafkaError(err)
	}
	registered := topic.Partition(part.index)
	switch {
	case registered == nil:
		return nil, nil, kerr.UnknownTopicOrPartition
	case registered.Leader != r.h.NodeID:
		return nil, registered, kerr.NotLeaderForPartition
	}
	partition, err := r.h.partitionOf(topic, part.index)
	if err != nil {
		return nil, registered, toKafkaError(err)
	}
	return partition, registered, nil
}

func toKafkaError(err error) *kerr.Error {
	if code, ok := err.(*kerr.Error); ok {
		return code
	}
	return kerr.UnknownServerError
}

func (r *shareRun) key(part sharePart) state.Key {
	return state.Key{Group: r.id.group, Topic: part.topic, Partition: part.index}
}

// enterSharePartition registers the fetch with a share-partition, and initializes the
// share-partition if necessary.
func (r *shareRun) enterSharePartition(part sharePart, partition Partition, registered *metadata.Partition, wake chan struct{}) (*share.Partition, *kerr.Error) {
	begin := r.h.shareGroup(r.img, r.id.group).Origin
	origin := func() (int64, error) {
		from := int64(replica.TimestampLatest)
		switch {
		case begin.Earliest:
			from = replica.TimestampEarliest
		case begin.Ago > 0:
			from = max(time.Now().Add(-begin.Ago).UnixMilli(), 0)
		}
		at, err := partition.ListOffset(-1, replica.HighWatermark, from)
		if err == nil && at.Offset < 0 { // no record is that recent
			at, err = partition.ListOffset(-1, replica.HighWatermark, replica.TimestampLatest)
		}
		return at.Offset, err
	}
	return r.h.Shares.Enter(r.key(part), registered.LeaderEpoch, origin, wake)
}

// renewalsOff is the error for a lock renewal in a group that has renewals disabled.
var renewalsOff = &kerr.Error{
	Message: kerr.InvalidRecordState.Message, Code: kerr.InvalidRecordState.Code, Description: "Renewing acquisition locks is not enabled for the group.",
}

// acknowledge applies the acknowledgements and waits until they are persisted.
func (r *shareRun) acknowledge(parts []sharePart, acks map[sharePart][]share.Ack, renewable bool) {
	mayRenew := r.h.shareGroup(r.img, r.id.group).Renewable
	var mu sync.Mutex // one partition may complete while the next is being submitted
	var all sync.WaitGroup
	setResult := func(part sharePart, err *kerr.Error) {
		mu.Lock()
		r.acked[part] = err
		mu.Unlock()
	}
	seen := make(map[sharePart]bool, len(acks))
	for _, part := range parts {
		if len(acks[part]) == 0 || seen[part] {
			continue
		}
		seen[part] = true
		r.order = append(r.order, part)
		_, _, err := r.leaderReplica(part)
		known := r.h.Shares.Known(r.key(part))
		if err == nil && !validAcks(acks[part], renewable) {
			err = kerr.InvalidRequest
		}
		if err == nil && !mayRenew && renews(acks[part]) {
			err = renewalsOff
		}
		if err == nil && known == nil {
			err = kerr.InvalidRecordState // this node has no record of what the member acquired
		}
		if err != nil {
			setResult(part, err)
			continue
		}
		all.Add(1)
		known.Acknowledge(r.id.member, acks[part], func(err *kerr.Error) {
			setResult(part, err)
			all.Done()
		})
	}
	all.Wait()
}

// releaseSession releases the records that a closed share session had acquired in the partitions
// ended. left is set if the session was the group's last on this node; the group's share-partitions
// on this node are then discarded too.
func (r *shareRun) releaseSession(ended []sharePart, left bool) {
	for _, part := range ended {
		if known := r.h.Shares.Known(r.key(part)); known != nil {
			known.Release(r.id.member)
		}
	}
	if left {
		r.h.shareSessions.ifNoSessions(r.id.group, func() { r.h.Shares.EndGroup(r.id.group) })
	}
}
