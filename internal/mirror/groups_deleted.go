package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

// This file handles committed offsets that were copied and have since disappeared from the source.
// Such an offset was either deleted, to reprocess the topic, or has expired. No request
// distinguishes the two cases, and on the source both have the same effect, so the mirror deletes
// the copy too. The exception is a group that is in use on the target: its offsets expire on the
// source precisely because its consumers have moved.

// deletedPosition is a position that was copied, and that the source no longer has.
type deletedPosition struct {
	follow.Partition
	got int64 // the target's offset, or -1
	// kept is set if the group is in use on the target.
	kept bool
}

// copiedPartitions returns, for each selected group, the partitions of the given topics for which a
// mirror has copied the group's offset. Mirrors in both directions count.
func (l *Link) copiedPartitions(topics map[string]bool) map[string][]follow.Partition {
	keys := slices.Concat(l.store.Keys(positionKeyPrefix), l.reverse.Keys(positionKeyPrefix))
	slices.Sort(keys)
	copied := map[string][]follow.Partition{}
	for _, key := range slices.Compact(keys) {
		topic, rest, _ := strings.Cut(strings.TrimPrefix(key, positionKeyPrefix), "/")
		number, group, _ := strings.Cut(rest, "/")
		if index, err := strconv.ParseInt(number, 10, 32); err == nil && topics[topic] && l.options.Selection.Group(group) {
			copied[group] = append(copied[group], follow.Partition{Topic: topic, Index: int32(index)})
		}
	}
	return copied
}

// offsetIn returns a group's offset in a partition, or -1 if the coordinator reports that it has
// none.
func offsetIn(responses kadm.FetchOffsetsResponses, group string, p follow.Partition) (int64, error) {
	response, ok := responses[group]
	at, found := response.Fetched.Lookup(p.Topic, p.Index)
	switch err := errors.Join(response.Err, at.Err); {
	case !ok:
		return -1, errors.New("the coordinator's response omits the group")
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return -1, err
	case !found && len(response.Fetched[""]) > 0:
		return -1, kerr.UnknownTopicID // The client could not resolve a topic ID, which may be this topic's.
	case !found:
		return -1, nil
	}
	return max(at.At, -1), nil
}

// findDeleted fills v.deleted with the copied offsets that the source no longer has. theirs and
// ours are the offsets fetched from the source and the target for the groups in copied.
func (l *Link) findDeleted(ctx context.Context, v *groupView, topics map[string]bool, copied map[string][]follow.Partition, theirs, ours kadm.FetchOffsetsResponses) error {
	opposite := sync.OnceValues(func() (*switchHistory, error) {
		h, err := switchLog{client: l.targetClient}.read(ctx)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return newHistory(), nil
		}
		return h, err
	})
	for _, group := range slices.Sorted(maps.Keys(copied)) {
		inUse := sync.OnceValue(func() bool { return l.usesTarget(group, topics, ours[group].Fetched) })
		for _, p := range copied[group] {
			source, sourceErr := offsetIn(theirs, group, p)
			got, targetErr := offsetIn(ours, group, p)
			if source >= 0 {
				continue
			}
			if err := errors.Join(sourceErr, targetErr); err != nil {
				if got >= 0 || targetErr != nil {
					v.failed[group] = err
				}
				continue
			}
			known := l.store.Get(positionKey(group, p), new(copiedPosition))
			deleted := deletedPosition{Partition: p, got: got, kept: got >= 0 && inUse()}
			if !known && got >= 0 && !deleted.kept {
				// Only the mirror in the opposite direction recorded this offset, so the target has
				// the original. Keep it, unless a finished switch proves that the source once had a
				// copy.
				h, err := opposite()
				if err != nil {
					return fmt.Errorf("target: %w", err)
				}
				c, ok := h.moved[p.Topic]
				deleted.kept = !ok || c.owner.Phase != finished || c.owner.Target != l.sourceID
			}
			if known || got >= 0 {
				v.deleted[group] = append(v.deleted[group], deleted)
			}
		}
	}
	return nil
}

// usesTarget reports whether a group is in use on the target. That is so if the group was seen with
// members there, or if it has an offset in one of the topics that no mirror has copied.
func (l *Link) usesTarget(group string, topics map[string]bool, offsets kadm.OffsetResponses) bool {
	return slices.ContainsFunc(offsets.Sorted(), func(at kadm.OffsetResponse) bool {
		var last, opposite copiedPosition
		key := positionKey(group, follow.Partition{Topic: at.Topic, Index: at.Partition})
		copied := l.store.Get(key, &last) && (at.At == last.Target || at.At == last.Previous)
		unchanged := l.reverse.Get(key, &opposite) && at.At == opposite.Source
		return topics[at.Topic] && at.At >= 0 && (last.Kept || !copied && !unchanged)
	})
}

// deletePositions deletes the offsets in v.deleted from the target. It removes an offset's entry
// from the state topic once the target no longer has the offset.
func (l *Link) deletePositions(ctx context.Context, v groupView) error {
	state, mirrored := map[string]any{}, sync.OnceValues(func() (map[string]bool, error) { return l.stillMirrored(ctx) })
	for _, group := range slices.Sorted(maps.Keys(v.deleted)) {
		var obsolete kadm.TopicsSet
		for _, p := range v.deleted[group] {
			if p.got < 0 {
				state[positionKey(group, p.Partition)] = nil
			} else if !p.kept {
				topics, err := mirrored()
				if err != nil {
					return err
				}
				if topics[p.Topic] {
					obsolete.Add(p.Topic, p.Index)
				}
			}
		}
		responses, failure := groups.ClearOffsets(ctx, l.targetClient, v.groups[group], obsolete)
		for _, p := range v.deleted[group] {
			if !obsolete.Lookup(p.Topic, p.Index) {
				continue
			}
			err, _ := responses.Lookup(p.Topic, p.Index)
			switch err = errors.Join(failure, err); {
			case errors.Is(err, kerr.GroupSubscribedToTopic), errors.Is(err, kerr.NonEmptyGroup):
				state[positionKey(group, p.Partition)] = copiedPosition{Source: -1, Target: p.got, Previous: -1, Kept: true, Share: v.groups[group].Type == groups.Share}
			case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
				v.failed[group] = fmt.Errorf("delete the positions that the source no longer has: %w", err)
			}
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return l.saveState(ctx, state)
}

// stillMirrored reports which topics of the current sync round still exist and have not been handed
// over. It must be called after the group offsets were fetched, because the source also omits the
// offsets of a topic that was deleted or that the user may no longer describe.
func (l *Link) stillMirrored(ctx context.Context) (map[string]bool, error) {
	filter := nameFilter(l.Topics()...)
	source, err := listTopics(ctx, l.sourceClient, filter)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	target, err := describeTopics(ctx, l.targetClient, filter, config.MirrorSource)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	details := kadm.TopicDetails{}
	for name, info := range source {
		details[name] = kadm.TopicDetail{Topic: name, ID: info.id}
	}
	handedOver, err := l.finishedTopics(ctx, details)
	mirrored := map[string]bool{}
	for name, info := range source {
		mirrored[name] = info.id == l.followed[name].ID && !handedOver[name] &&
			(!l.sameOffsets || target[name].mirrorSource() == SourceOf(l.sourceID, info.id))
	}
	return mirrored, err
}
