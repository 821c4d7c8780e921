package broker

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/api"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/kept"
	"odradek/broker/protocol/link"
	"odradek/broker/protocol/private"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
	"odradek/broker/share"
	"odradek/broker/share/state"
)

// shares holds this node's components for share groups:
//   - states is the share coordinator: the shards of the share state topic that this node leads.
//   - partitions manages the share-partitions of the partitions that this node leads.
//   - persister sends their state to their coordinators.
//   - letters has separate connections for dead letters, because a quota may throttle those.
type shares struct {
	states     *coord.Runtime[*state.Machine]
	persister  *persister
	letters    *persister
	partitions *share.Manager
}

func (b *Broker) openShares() {
	c := b.node.Shares
	b.shares = &shares{states: coord.New(coord.Config[*state.Machine]{
		NodeID: b.node.ID, Topic: api.ShareTopic,
		Partition: func(topicID metadata.UUID, index int32) (coord.Partition, error) {
			return b.replicas.Partition(topicID, index)
		},
		New:       func() *state.Machine { return state.New(b.controller.Image) },
		LoadBytes: int(c.LoadBytes), CommitTimeout: c.WriteTimeout, Codec: record.Codec(c.TopicCodec),
		Logger: b.loggers.Logger("shares"),
	})}
	b.shares.persister = &persister{
		links: &link.Pool{Net: b.nodesNet, ClientID: private.ShareState.ClientID(b.node.ID), DialTimeout: c.WriteTimeout},
		image: b.controller.Image, create: func() { b.handler.EnsureTopic(api.ShareTopic) },
	}
	b.shares.letters = &persister{links: &link.Pool{Net: b.nodesNet, ClientID: "dead-letters", DialTimeout: c.WriteTimeout}}
	b.shares.partitions = share.NewManager(share.Config{
		NodeID: b.node.ID, Persister: b.shares.persister, Limits: b.shareLimits, Timeout: c.WriteTimeout, Logger: b.loggers.Logger("shares"),
		WriteLetters: b.newLetterWriter().Write,
	})
}

// shareGroup returns a share group's configuration.
func (b *Broker) shareGroup(id string) config.ShareGroup {
	img := b.controller.Image()
	return b.layers(img).ShareGroup(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}))
}

func (b *Broker) shareLimits(id string) config.ShareLimits {
	limits := b.shareGroup(id).ShareLimits
	limits.DeadLetters = limits.DeadLetters && b.controller.Image().FeatureLevel(metadata.ShareVersion) >= metadata.DeadLetterLevel
	return limits
}

func (b *Broker) shareTimes(id string) config.ConsumerTimes { return b.shareGroup(id).ConsumerTimes }

// givenUpProblems returns a problem for each share-partition whose records have recently reached the
// delivery limit.
func (b *Broker) givenUpProblems() (found []problem.Problem) {
	img := b.controller.Image()
	for key, lost := range b.shares.partitions.GivenUp() {
		if topic := img.TopicByID(key.Topic); topic != nil {
			found = append(found, problem.Problem{
				Kind: problem.RecordsGivenUp, Topic: topic.Name, Partition: key.Partition, StartOffset: lost.First, EndOffset: lost.Last + 1,
				Detail: fmt.Sprintf("group %q: %d of them", key.Group, lost.Records),
			})
		}
	}
	slices.SortFunc(found, compareProblems)
	return found
}

func (b *Broker) measureGivenUp(m *metrics.Measures) {
	img := b.controller.Image()
	for key, lost := range b.shares.partitions.GivenUp() {
		if topic := img.TopicByID(key.Topic); topic != nil {
			m.Add(metrics.ShareGivenUp, float64(lost.Records), key.Group, topic.Name)
		}
	}
}

// Close stops all components.
func (s *shares) Close() {
	s.partitions.Close()
	s.persister.Close()
	s.letters.Close()
	s.states.Close()
}

// Apply applies a metadata change. It follows changes of leadership, and removes the state of
// deleted topics that are not kept.
func (s *shares) Apply(img *metadata.Image, delta *metadata.Delta) {
	s.states.Apply(img, delta)
	s.partitions.Apply(img, delta)
	deleted := kept.Changed(delta)
	for _, topic := range delta.Topics {
		if topic.Deleted && !slices.Contains(deleted, topic.ID) {
			deleted = append(deleted, topic.ID)
		}
	}
	deleted = slices.DeleteFunc(deleted, func(id metadata.UUID) bool { return img.TopicByID(id) != nil || kept.Find(img, id).IsKept() })
	if len(deleted) > 0 {
		s.states.Background(func(m *state.Machine, _ time.Time) coord.Effects { return m.TopicsDeleted(deleted) })
	}
}
