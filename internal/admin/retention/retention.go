// Package retention predicts how many records a change of settings deletes. It uses only Kafka's
// protocol.
package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/protocol/paging"
	"odradek/broker/protocol/tiersize"
)

// keys are the topic settings that config.Topic.Shortens compares.
var keys = []string{"cleanup.policy", "retention.ms", "retention.bytes", config.RemoteStorage}

// Affects reports whether a topic or broker key determines which records are kept.
func Affects(key string) bool { return slices.Contains(keys, strings.TrimPrefix(key, "log.")) }

// timeout limits a preview, so that an unavailable partition does not hold up the change.
const timeout = 5 * time.Second

// Preview returns a sentence for each topic that keeps fewer records after a change of a topic's or
// the brokers' settings. A failure to count is part of the sentence, because it must not prevent the
// change: shorter retention is the cure for a full disk. A nil value resets its key.
func Preview(ctx context.Context, brokers kmsg.Requestor, kind kmsg.ConfigResourceType, name string, values map[string]*string) (warnings []string) {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(values)), Affects) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	partitions, described, err := describe(ctx, brokers, kind, name)
	if err != nil {
		return []string{"This change may delete records. Counting them failed: " + err.Error()}
	}
	for _, r := range described {
		old, next := resolve(r, kind, name, values)
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			warnings = append(warnings, fmt.Sprintf("This change may delete records of topic %s. Reading its settings failed: %v", r.ResourceName, err))
		} else if key := next.Shortens(old); key != "" && err == nil {
			warnings = append(warnings, topic{brokers, r.ResourceName, partitions[r.ResourceName]}.explain(ctx, key, old, next))
		}
	}
	return warnings
}

// describe returns the partition counts and the settings of the topics that a change can affect.
func describe(ctx context.Context, brokers kmsg.Requestor, kind kmsg.ConfigResourceType, name string) (map[string]int32, []kmsg.DescribeConfigsResponseResource, error) {
	list := kmsg.NewPtrMetadataRequest()
	if kind == kmsg.ConfigResourceTypeTopic {
		list.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	}
	listed, err := list.RequestWith(ctx, brokers)
	if err != nil {
		return nil, nil, err
	}
	partitions := map[string]int32{}
	for _, t := range listed.Topics {
		if t.Topic != nil && len(t.Partitions) > 0 {
			partitions[*t.Topic] = int32(len(t.Partitions))
		}
	}
	if len(partitions) == 0 {
		return nil, nil, nil
	}
	req := &kmsg.DescribeConfigsRequest{IncludeSynonyms: true}
	for _, name := range slices.Sorted(maps.Keys(partitions)) {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: keys})
	}
	resp, err := paging.DescribeConfigs(ctx, brokers, req)
	if err != nil {
		return nil, nil, err
	}
	return partitions, resp.Resources, nil
}

// resolve returns a topic's effective settings before and after a change.
func resolve(r kmsg.DescribeConfigsResponseResource, kind kmsg.ConfigResourceType, name string, values map[string]*string) (old, next config.Topic) {
	own, l := map[string]string{}, config.Layers{Broker: map[string]string{}, Cluster: map[string]string{}, Static: map[string]string{}}
	layers := map[kmsg.ConfigSource]map[string]string{
		kmsg.ConfigSourceDynamicTopicConfig: own, kmsg.ConfigSourceDynamicBrokerConfig: l.Broker,
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: l.Cluster, kmsg.ConfigSourceStaticBrokerConfig: l.Static,
	}
	for _, c := range r.Configs {
		if c.Source == kmsg.ConfigSourceDefaultConfig && c.Value != nil {
			l.Static["log."+c.Name] = *c.Value // log.retention.hours is not listed as a synonym
		}
		for _, s := range c.ConfigSynonyms {
			if layer := layers[s.Source]; layer != nil && s.Value != nil {
				layer[s.Name] = *s.Value
			}
		}
	}
	old, changed := l.Topic(own), l.Broker
	if kind == kmsg.ConfigResourceTypeTopic {
		changed = own
	} else if name == "" {
		changed = l.Cluster
	}
	for key, value := range values {
		if delete(changed, key); value != nil {
			changed[key] = *value
		}
	}
	return old, l.Topic(own)
}

type topic struct {
	brokers    kmsg.Requestor
	name       string
	partitions int32
}

func (t topic) explain(ctx context.Context, key string, old, next config.Topic) string {
	subject := "The new " + key
	switch {
	case next.Compact && !old.Compact:
		return fmt.Sprintf("Compaction deletes all but the last record of each key in topic %s.", t.name)
	case key == "retention.ms":
		subject = "A retention of " + Duration(next.RetentionMs)
	}
	deleted, total, err := t.count(ctx, old, next)
	switch {
	case err != nil:
		return fmt.Sprintf("%s may delete records of topic %s. Counting them failed: %v", subject, t.name, err)
	case deleted == 0:
		return fmt.Sprintf("%s deletes none of the %d records of topic %s yet.", subject, total, t.name)
	}
	return fmt.Sprintf("%s deletes up to %d of the %d records of topic %s, which can't be restored.", subject, deleted, total, t.name)
}

// The special timestamps of ListOffsets.
const latest, earliest, earliestLocal = -1, -2, -4

// count counts the offsets beyond the new limits. Fewer records are deleted at first, because
// retention deletes whole segments. For a size limit, it assumes records of equal size.
func (t topic) count(ctx context.Context, old, next config.Topic) (deleted, total int64, err error) {
	offsets := func(applies bool, timestamp int64) (found map[int32]int64) {
		if applies && err == nil {
			found, err = t.offsets(ctx, timestamp)
		}
		return found
	}
	starts, ends, local := offsets(true, earliest), offsets(true, latest), offsets(old.Tiered && !next.Tiered, earliestLocal)
	recent := offsets(next.Delete && next.RetentionMs >= 0, max(time.Now().UnixMilli()-next.RetentionMs, 0))
	var sizes map[int32]int64
	if next.Delete && next.RetentionBytes >= 0 && err == nil {
		sizes, err = Sizes(ctx, t.brokers, t.name, t.partitions)
	}
	for index, end := range ends {
		start := starts[index]
		kept := end - max(start, local[index], recent[index])
		if recent[index] < 0 {
			kept = 0
		} else if size := sizes[index]; size > max(next.RetentionBytes, 0) {
			kept = min(kept, int64(float64(end-start)*float64(next.RetentionBytes)/float64(size)))
		}
		deleted, total = deleted+end-start-max(kept, 0), total+end-start
	}
	return deleted, total, err
}

func (t topic) offsets(ctx context.Context, timestamp int64) (map[int32]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name}}
	for index := range t.partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = index, timestamp
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, t.brokers)
	if err != nil {
		return nil, err
	}
	found := map[int32]int64{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			found[p.Partition], err = p.Offset, cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return found, err
}

// Sizes returns the size of each of a topic's partitions, locally or in the object store, whichever
// is larger.
func Sizes(ctx context.Context, brokers kmsg.Requestor, name string, partitions int32) (map[int32]int64, error) {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: name}}}
	for index := range partitions {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, index)
	}
	resp, err := req.RequestWith(ctx, brokers)
	if resp == nil {
		return nil, err
	}
	sizes := map[int32]int64{}
	for _, dir := range resp.Dirs {
		for _, topic := range dir.Topics {
			for _, p := range topic.Partitions {
				tiered, _ := tiersize.Attached(&p)
				sizes[p.Partition] = max(sizes[p.Partition], p.Size, tiered)
			}
		}
	}
	if len(sizes) < int(partitions) { // otherwise a replica that is down does not matter
		return nil, cmp.Or(err, fmt.Errorf("the size of topic %s is unknown; it needs Describe on the cluster", name))
	}
	return sizes, nil
}
