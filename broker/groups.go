package broker

import (
	"log/slog"
	"time"
	"uuid"

	"odradek/broker/api"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/record"
)

// groups is the group coordinator: the shards of the offsets topic that this node leads.
type groups struct {
	*coord.Runtime[*group.Machine]
	// sizes holds the partition count of each topic as of the last image.
	sizes map[metadata.UUID]int
	// offsetsMissing wakes resolveMissingOffsets.
	offsetsMissing chan struct{}
}

// updateSize records a topic's partition count, and reports whether it has changed.
func (g *groups) updateSize(id metadata.UUID, img *metadata.Image) bool {
	before, known := g.sizes[id]
	topic := img.TopicByID(id)
	if topic == nil {
		delete(g.sizes, id)
		return known
	}
	g.sizes[id] = len(topic.Partitions)
	return len(topic.Partitions) != before
}

func (b *Broker) openGroups() {
	c := b.node.Groups
	cfg := group.ConfigOf(c)
	cfg.NewID, cfg.Image, cfg.Consumer.Times = func() string { return uuid.New().String() }, b.controller.Image, b.consumerTimes
	cfg.Share = group.ShareConfig{SizeMax: int(b.node.Shares.GroupSizeMax), Times: b.shareTimes}
	cfg.Streams = group.StreamsConfig{SizeMax: int(b.node.StreamsSizeMax), Times: b.streamsTimes}
	cfg.Report = groupReporter(b.loggers.Logger("groups"))
	offsetsMissing := make(chan struct{}, 1)
	cfg.OffsetsMissing = func() {
		select {
		case offsetsMissing <- struct{}{}:
		default:
		}
	}
	b.groups = &groups{sizes: map[metadata.UUID]int{}, offsetsMissing: offsetsMissing, Runtime: coord.New(coord.Config[*group.Machine]{
		NodeID: b.node.ID, Topic: api.GroupTopic,
		Partition: func(topicID metadata.UUID, index int32) (coord.Partition, error) {
			return b.replicas.Partition(topicID, index)
		},
		New:       func() *group.Machine { return group.New(cfg) },
		LoadBytes: int(c.LoadBytes), CommitTimeout: c.CommitTimeout, Codec: record.Codec(c.TopicCodec),
		Logger: b.loggers.Logger("groups"),
	})}
}

// groupReporter returns a group.Config.Report that logs at a limited rate. The groups are spread
// over several limits, so that one that rebalances constantly hides few others.
func groupReporter(logger *slog.Logger) func(id, message string, args ...any) {
	var limits [32]loggers.Limiter
	return func(id, message string, args ...any) {
		limits[coord.PartitionFor(id, int32(len(limits)))].Log(logger, slog.LevelInfo, message, append([]any{"group", id}, args...)...)
	}
}

// consumerTimes returns the timeouts of a consumer group (KIP-848), with the broker's values as
// defaults.
func (b *Broker) consumerTimes(id string) config.ConsumerTimes {
	img := b.controller.Image()
	return b.layers(img).ConsumerTimes(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}))
}

// streamsTimes returns the timeouts of a streams group (KIP-1071), with the broker's values as
// defaults.
func (b *Broker) streamsTimes(id string) config.StreamsGroup {
	img := b.controller.Image()
	return b.layers(img).StreamsGroup(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}))
}

// Apply applies a metadata change. It loads and unloads shards as their leaders change, removes the
// offsets of deleted topics, and notifies groups of changed topics and ACLs.
func (g *groups) Apply(img *metadata.Image, delta *metadata.Delta) {
	g.Runtime.Apply(img, delta)
	var created, deleted, changed []string
	for _, topic := range delta.Topics {
		if g.updateSize(topic.ID, img) || topic.Created || topic.Deleted {
			changed = append(changed, topic.Name)
		}
		if topic.Created {
			created = append(created, topic.Name)
		}
		if topic.Deleted && img.Topic(topic.Name) == nil {
			deleted = append(deleted, topic.Name)
		}
	}
	if len(deleted)+len(kept.Changed(delta)) > 0 {
		g.Background(func(m *group.Machine, now time.Time) coord.Effects { return m.KeepOffsets(deleted, now) })
	}
	if len(created) > 0 {
		g.Background(func(m *group.Machine, now time.Time) coord.Effects { return m.TopicsCreated(created, now) })
	}
	switch {
	case delta.Full:
		// A full delta skips metadata versions. A group may have seen a topic that existed only in
		// the skipped versions, which the delta doesn't list, so recheck all topics.
		g.Background(func(m *group.Machine, _ time.Time) coord.Effects { return m.TopicsChanged() })
	case len(changed) > 0:
		g.Background(func(m *group.Machine, _ time.Time) coord.Effects { return m.TopicsUpdated(changed) })
	}
	if delta.ACLs {
		// The authorizer subscribed first, so it already uses the new ACLs.
		g.Background(func(m *group.Machine, _ time.Time) coord.Effects { return m.ACLsChanged() })
	}
}
