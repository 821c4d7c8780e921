package api

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// changeHold holds or releases a topic's producers. It needs Delete, which could stop them too.
func (h *Handler) changeHold(ctx context.Context, c call, target changes.Target) error {
	switch {
	case target.Name == "" || !slices.Contains([]changes.Hold{changes.HoldStart, changes.HoldRenew, changes.HoldRelease}, target.Hold):
		return callErrorf(kerr.InvalidRequest, "a hold needs a topic's name, and start, renew or release")
	case !h.authorize(c, OpDelete, ResourceCluster, clusterName, acl.Tried) && !h.authorizeTopic(c, OpDelete, target.Name):
		return callErrorf(kerr.TopicAuthorizationFailed, "holding the producers needs the permission Delete on topic %s", target.Name)
	}
	return h.sendHistory(ctx, &history.Request{Hold: target.Hold, HeldName: target.Name, ValidateOnly: target.ValidateOnly})
}

// describeDestination describes the topic that an append writes to. It may still be deleted, so that
// a plan can check the records before it changes anything.
func (h *Handler) describeDestination(c call, img *metadata.Image, target changes.Target) (d changes.Destination, err error) {
	id, _ := metadata.ParseID(target.TopicID)
	t, live := kept.Find(img, id), img.TopicByID(id)
	name, configs, partitions := t.Name(), t.Configs(), int(t.Partitions())
	if live != nil {
		name, configs, partitions = live.Name, img.TopicConfig(live.Name), len(live.Partitions)
	}
	switch {
	case !h.authorizeTopic(c, OpWrite, target.Name):
		return d, callErrorf(kerr.TopicAuthorizationFailed, "appending needs the permission Write on topic %s", target.Name)
	case name == "" || name != target.Name && (t.Name() != target.Name || !h.authorizeTopic(c, OpDescribe, name)):
		return d, callErrorf(kerr.UnknownTopicID, "the topic does not have the name %s, or you may not see it", target.Name)
	}
	s := h.layers(img).Topic(configs)
	d = changes.Destination{
		Partitions: partitions, Compacted: s.Compact, Mirror: s.MirrorSource != "", LogAppendTime: s.LogAppendTime,
		Compresses:   s.Compression != "producer" && s.Compression != "uncompressed",
		MessageBytes: int64(s.MessageBytesMax), SegmentBytes: int64(s.SegmentBytes),
		BeforeMs: s.TimestampBeforeMaxMs, AfterMs: s.TimestampAfterMaxMs, InSyncMin: int(s.MinInsyncReplicas),
	}
	for index := range t.Partitions() {
		last := t.Partition(index)
		d.LastEpochs, d.LastLeaders = append(d.LastEpochs, last.LeaderEpoch), append(d.LastLeaders, last.LastKnownLeader)
	}
	if h.FailedWrites != nil {
		d.FailedWrites = h.FailedWrites(id)
	}
	for _, key := range []string{config.KeySchemaValidation, config.ValueSchemaValidation} {
		if strings.EqualFold(configs[key], "true") {
			d.Validations = append(d.Validations, key)
		}
	}
	return d, nil
}
