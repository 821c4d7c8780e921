package metadata

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// ErrStale means that a batch was computed from a different version than the image it is applied
// to. The image is unchanged, and the proposer must compute the batch again.
var ErrStale = errors.New("metadata: batch was computed from another version")

// ErrInconsistent means that a record contradicts the image, for example a partition of an unknown
// topic. The whole batch is rejected.
var ErrInconsistent = errors.New("metadata: record contradicts the image")

// Apply applies a batch, and returns the new image and the delta between the two images. The
// receiver is not modified, and shares its unchanged parts with the new image. Apply returns
// ErrStale or ErrInconsistent.
func (i *Image) Apply(batch Batch) (*Image, *Delta, error) {
	if batch.BaseVersion != i.Version {
		return nil, nil, fmt.Errorf("%w: batch is based on version %d, image has version %d", ErrStale, batch.BaseVersion, i.Version)
	}
	b := NewBuilder(i)
	for n, record := range batch.Records {
		if err := b.Apply(record); err != nil {
			return nil, nil, fmt.Errorf("record %d of %d: %w", n, len(batch.Records), err)
		}
	}
	image := b.finish(i.Version + 1)
	return image, b.delta.finish(image.Version, false), nil
}

// Builder applies records one by one to a private copy of an image. It copies only what a record
// changes. Image.Apply uses a Builder. The active controller uses one too, so that each request in
// a batch sees the effects of the earlier requests.
type Builder struct {
	image Image
	index *index // points to image.index
	delta deltaBuilder

	// These fields record which brokers, topics and configs the builder has already copied from the
	// base image. Further records modify those copies in place.
	ownsBrokers bool
	ownTopics   map[UUID]bool
	ownConfigs  map[ConfigResource]bool
}

// NewBuilder returns a Builder that starts from base and never changes it.
func NewBuilder(base *Image) *Builder {
	b := &Builder{
		image:      *base,
		delta:      newDeltaBuilder(),
		ownTopics:  map[UUID]bool{},
		ownConfigs: map[ConfigResource]bool{},
	}
	b.index = &b.image.index
	return b
}

// Image returns the image with all records applied so far. It has the same Version as the base
// image. It is valid until the next call of Apply.
func (b *Builder) Image() *Image { return &b.image }

// Apply applies one record. After an error (ErrInconsistent), the image is unchanged.
func (b *Builder) Apply(record Record) error { return record.apply(b) }

// finish returns the result as an image that does not keep the builder alive.
func (b *Builder) finish(version uint64) *Image {
	image := b.image
	image.Version = version
	return &image
}

func (b *Builder) brokers() map[int32]*Broker {
	if !b.ownsBrokers {
		b.image.Brokers = maps.Clone(b.image.Brokers)
		b.ownsBrokers = true
	}
	return b.image.Brokers
}

// topic returns a private copy of a topic, whose Partitions may be replaced.
func (b *Builder) topic(id UUID) *Topic {
	t := b.image.TopicByID(id)
	if !b.ownTopics[id] {
		t = &Topic{ID: t.ID, Name: t.Name, Partitions: slices.Clone(t.Partitions)}
		b.index.setTopic(t)
		b.ownTopics[id] = true
	}
	return t
}

func (b *Builder) removeConfig(resource ConfigResource) {
	b.index.configs = b.index.configs.Without(resource)
	delete(b.ownConfigs, resource)
}

func (r *ClusterRecord) apply(b *Builder) error {
	if r.ClusterID == "" || (b.image.ClusterID != "" && b.image.ClusterID != r.ClusterID) {
		return fmt.Errorf("%w: cannot set the cluster ID to %q, it is %q", ErrInconsistent, r.ClusterID, b.image.ClusterID)
	}
	b.image.ClusterID = r.ClusterID
	b.delta.cluster = true
	return nil
}

func (r *BrokerRecord) apply(b *Builder) error {
	if old := b.image.Brokers[r.Broker.ID]; old != nil && r.Broker.Epoch < old.Epoch {
		return fmt.Errorf("%w: node %d registered with epoch %d after %d", ErrInconsistent, r.Broker.ID, r.Broker.Epoch, old.Epoch)
	}
	broker := r.Broker
	b.brokers()[broker.ID] = &broker
	b.delta.broker(broker.ID)
	return nil
}

// registration returns the broker with an ID, which must have the given epoch.
func (b *Builder) registration(id int32, epoch int64) (*Broker, error) {
	old := b.image.Brokers[id]
	if old == nil {
		return nil, fmt.Errorf("%w: node %d is not registered", ErrInconsistent, id)
	}
	if old.Epoch != epoch {
		return nil, fmt.Errorf("%w: node %d has epoch %d, not %d", ErrInconsistent, id, old.Epoch, epoch)
	}
	return old, nil
}

func (r *BrokerStateRecord) apply(b *Builder) error {
	old, err := b.registration(r.ID, r.Epoch)
	if err != nil {
		return err
	}
	changed := *old
	changed.Fenced, changed.ShuttingDown = r.Fenced, r.ShuttingDown
	b.brokers()[r.ID] = &changed
	b.delta.broker(r.ID)
	return nil
}

func (r *CordonRecord) apply(b *Builder) error {
	old, err := b.registration(r.ID, r.Epoch)
	if err != nil {
		return err
	}
	changed := *old
	changed.Cordoned = r.Cordoned
	b.brokers()[r.ID] = &changed
	b.delta.broker(r.ID)
	return nil
}

func (r *RemoveBrokerRecord) apply(b *Builder) error {
	if _, err := b.registration(r.ID, r.Epoch); err != nil {
		return err
	}
	delete(b.brokers(), r.ID)
	b.delta.broker(r.ID)
	return nil
}

func (r *TopicRecord) apply(b *Builder) error {
	if r.Name == "" || b.image.Topic(r.Name) != nil || b.image.TopicByID(r.ID) != nil || b.index.tombstones.Has(r.ID) {
		return fmt.Errorf("%w: topic %q (%s) has no name, already exists or has a tombstone", ErrInconsistent, r.Name, r.ID)
	}
	t := &Topic{ID: r.ID, Name: r.Name}
	b.index.setTopic(t)
	b.ownTopics[r.ID] = true
	b.delta.create(t)
	return nil
}

func (r *RemoveTopicRecord) apply(b *Builder) error {
	t := b.image.TopicByID(r.ID)
	if t == nil {
		return fmt.Errorf("%w: unknown topic %s", ErrInconsistent, r.ID)
	}
	b.index.removeTopic(t)
	b.removeTiers(t.ID)
	delete(b.ownTopics, r.ID)
	b.delta.topic(t).Deleted = true
	resource := ConfigResource{Type: ResourceTopic, Name: t.Name}
	if b.image.Config(resource) != nil {
		b.removeConfig(resource)
		b.delta.config(resource)
	}
	return nil
}

func (r *PartitionRecord) apply(b *Builder) error {
	t := b.image.TopicByID(r.TopicID)
	if t == nil {
		return fmt.Errorf("%w: partition of unknown topic %s", ErrInconsistent, r.TopicID)
	}
	if r.Index < 0 || int(r.Index) > len(t.Partitions) {
		return fmt.Errorf("%w: partition %d is out of range for topic %q with %d partitions", ErrInconsistent, r.Index, t.Name, len(t.Partitions))
	}
	if old := t.Partition(r.Index); old != nil && (r.Partition.LeaderEpoch < old.LeaderEpoch || r.Partition.PartitionEpoch < old.PartitionEpoch) {
		return fmt.Errorf("%w: an epoch of partition %s-%d decreases", ErrInconsistent, t.Name, r.Index)
	}
	t = b.topic(r.TopicID)
	partition := r.Partition
	if int(r.Index) == len(t.Partitions) {
		t.Partitions = append(t.Partitions, &partition)
	} else {
		t.Partitions[r.Index] = &partition
	}
	b.delta.partition(t, r.Index)
	return nil
}

func (r *ConfigRecord) apply(b *Builder) error {
	set := b.image.Config(r.Resource)
	if !b.ownConfigs[r.Resource] {
		if set = maps.Clone(set); set == nil {
			set = map[string]string{}
		}
		b.index.configs = b.index.configs.With(r.Resource, set)
		b.ownConfigs[r.Resource] = true
	}
	if r.Remove {
		delete(set, r.Key)
	} else {
		set[r.Key] = r.Value
	}
	if len(set) == 0 {
		b.removeConfig(r.Resource)
	}
	b.delta.config(r.Resource)
	return nil
}

func (r *ProducerIDsRecord) apply(b *Builder) error {
	if r.Next < b.image.NextProducerID {
		return fmt.Errorf("%w: the next producer ID decreases from %d to %d", ErrInconsistent, b.image.NextProducerID, r.Next)
	}
	b.image.NextProducerID = r.Next
	return nil
}
