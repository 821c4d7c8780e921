package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
)

// tierDefect returns the rule that a partition's Tier breaks, or "".
func tierDefect(t metadata.Tier) string {
	switch {
	case min(t.Version, t.Start, t.End, t.Bytes) < 0:
		return "a version, an offset or the size is negative"
	case !t.Active && t != metadata.Tier{Version: t.Version}:
		return "an inactive tier has offsets or a manifest"
	case t.Manifest == "" && (t.End != 0 || t.Bytes != 0):
		return "there are records without a manifest"
	case len(t.Manifest) > manifestNameMax || strings.Contains(t.Manifest, "/"):
		return "the manifest's name is too long, or contains a slash"
	}
	return ""
}

// tierTransitionDefect returns the rule that a tier record breaks, or "". tiered is the topic's
// remote.storage.enable.
func tierTransitionDefect(old, next metadata.Tier, tiered bool) string {
	replaced := next.Manifest != old.Manifest || next.End != old.End || next.LastEpoch != old.LastEpoch || next.Bytes != old.Bytes
	switch {
	case next.Active != tiered:
		return "the tier contradicts remote.storage.enable"
	case (replaced || !next.Active) && next.Version <= old.Version:
		return "the version does not increase"
	case next.Active && (next.Start < old.Start || next.End < old.End):
		return "an offset decreases"
	}
	return tierDefect(next)
}

// tierChange checks that only the current leader changes a tier, and that the response reports
// whether the change has taken effect.
func (e effect) tierChange(req *TierRequest, resp *TierResponse) string {
	if req.Commit == nil {
		old, next := e.before.DeletedTopic(req.Forget), e.after.DeletedTopic(req.Forget)
		if resp.ErrorCode == 0 && next != nil || resp.ErrorCode != 0 && (old == nil) != (next == nil) {
			return fmt.Sprintf("error code %d changes the tombstone %+v to %+v", resp.ErrorCode, old, next)
		}
		return ""
	}
	c := *req.Commit
	old, next := e.before.Tier(c.TopicID, c.Index), e.after.Tier(c.TopicID, c.Index)
	partition := e.before.TopicByID(c.TopicID).Partition(c.Index)
	correct := next == old
	if resp.ErrorCode == 0 {
		correct = partition != nil && partition.Leader == req.BrokerID && partition.LeaderEpoch == c.LeaderEpoch &&
			e.isCurrent(req.BrokerID, req.BrokerEpoch) && next.Start == max(old.Start, c.Start) &&
			(c.Manifest == "" || next.Manifest == c.Manifest) && (next.Manifest == old.Manifest || c.Predecessor == old.Version)
	}
	if !correct {
		return fmt.Sprintf("%+v from node %d gets error code %d, and changes %+v to %+v; the partition is %+v", c, req.BrokerID, resp.ErrorCode, old, next, partition)
	}
	return ""
}

// restoredAsRequested checks the initial state of restored topics, and that only they raise the next
// producer ID.
func (e effect) restoredAsRequested(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) string {
	nextProducerID := e.before.NextProducerID
	for _, want := range req.Topics {
		state, _ := restored.TopicOf(&want)
		created := slices.ContainsFunc(resp.Topics, func(r kmsg.CreateTopicsResponseTopic) bool { return r.Topic == want.Topic && r.ErrorCode == 0 })
		if state == nil || !created || req.ValidateOnly || e.before.Topic(want.Topic) != nil {
			continue
		}
		nextProducerID = max(nextProducerID, state.NextProducerID)
		for index, wanted := range state.Partitions {
			partition, tier := e.after.TopicByID(state.ID).Partition(int32(index)), e.after.Tier(state.ID, int32(index))
			if partition == nil || partition.LeaderEpoch < wanted.LeaderEpoch || tier != wanted.Tier {
				return fmt.Sprintf("%s-%d is restored as %+v with %+v, want %+v", want.Topic, index, partition, tier, wanted)
			}
		}
	}
	if e.after.NextProducerID != nextProducerID {
		return fmt.Sprintf("the next producer ID is %d, want %d", e.after.NextProducerID, nextProducerID)
	}
	return ""
}
