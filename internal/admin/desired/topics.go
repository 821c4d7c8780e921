package desired

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/protocol/configrpc"
	"odradek/broker/protocol/errorcode"
	"odradek/broker/protocol/paging"
	"odradek/broker/protocol/permission"
	"odradek/internal/admin/retention"
	"odradek/internal/admin/topicinfo"
	"odradek/internal/mirror"
)

type topic struct {
	// In a file, 0 means the cluster's default for a new topic, and any number for an existing one.
	partitions, replicas int
	config               map[string]string // the topic's own keys
	isMirror             bool
	denied               error // set if the user may not read its configuration
}

// isInternal also covers names that other systems reserve, which start with two underscores.
func isInternal(name string) bool { return topicinfo.IsInternal(name, strings.HasPrefix(name, "__")) }

// isOperational reports whether a key holds the state of a reassignment, a mirror or the broker.
func isOperational(key string) bool {
	return strings.HasPrefix(key, "internal.") || strings.HasPrefix(key, "mirror.") || strings.HasSuffix(key, ".replication.throttled.replicas")
}

func (c Cluster) readTopics(ctx context.Context, selected func(name string) bool) (map[string]topic, error) {
	listed, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Brokers)
	if err != nil {
		return nil, err
	}
	topics, req := map[string]topic{}, kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range listed.Topics {
		if t.Topic == nil || t.IsInternal || isInternal(*t.Topic) || !selected(*t.Topic) {
			continue
		}
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, fmt.Errorf("topic %s: %w", *t.Topic, err)
		}
		replicas := math.MaxInt16
		for _, partition := range t.Partitions {
			replicas = min(replicas, len(partition.Replicas))
		}
		topics[*t.Topic] = topic{partitions: len(t.Partitions), replicas: replicas}
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic})
	}
	if len(topics) == 0 {
		return topics, nil
	}
	if err := c.readConfigs(ctx, req, topics); err != nil {
		return nil, err
	}
	return topics, c.discountMoves(ctx, topics)
}

func (c Cluster) readConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest, topics map[string]topic) error {
	resp, err := paging.DescribeConfigs(ctx, c.Brokers, req)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		t := topics[r.ResourceName]
		if err := errorcode.Err(r.ErrorCode, r.ErrorMessage); err != nil {
			if !isDenied(err) {
				return fmt.Errorf("configuration of topic %s: %w", r.ResourceName, err)
			}
			t.denied = permission.Missing(permission.OnTopic(r.ResourceName, permission.DescribeConfigs))
		}
		t.config = map[string]string{}
		for _, key := range r.Configs {
			switch {
			case key.Source != kmsg.ConfigSourceDynamicTopicConfig || key.Value == nil:
			case key.Name == config.MirrorSource:
				t.isMirror = *key.Value != ""
			case !isOperational(key.Name):
				t.config[key.Name] = *key.Value
			}
		}
		topics[r.ResourceName] = t
	}
	return nil
}

// discountMoves corrects the replication factors, because a partition lists both its old and its new
// replicas while it moves. For a user who may not list the moves, the response has none.
func (c Cluster) discountMoves(ctx context.Context, topics map[string]topic) error {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, c.Brokers)
	if err != nil {
		return err
	}
	for _, moving := range resp.Topics {
		if t, ok := topics[moving.Topic]; ok {
			for _, partition := range moving.Partitions {
				t.replicas = min(t.replicas, len(partition.Replicas)-len(partition.RemovingReplicas))
			}
			topics[moving.Topic] = t
		}
	}
	return nil
}

// coversTopic leaves out the receipts of dead letters, which a file may still list.
func (c Cluster) coversTopic(name string) bool {
	return c.covers(name) && !strings.HasSuffix(name, topicinfo.ReceiptsSuffix)
}

func (c Cluster) exportTopics(ctx context.Context, s *State) (err error) {
	s.topics, err = c.readTopics(ctx, c.coversTopic)
	for _, name := range sortedKeys(s.topics) {
		if s.topics[name].denied != nil {
			delete(s.topics, name)
			s.Denied = append(s.Denied, "topic "+name)
		}
	}
	return err
}

// topicMatches reports whether a topic is as the file wants it, or absent if the file omits it.
func (p *planner) topicMatches(ctx context.Context, o object) bool {
	have, err := p.readTopics(ctx, func(name string) bool { return name == o.name })
	want, isListed := p.want.topics[o.name]
	check := planner{want: p.want, Options: p.Options}
	check.updateTopic(o, have[o.name], want, nil)
	return err == nil && (len(have) > 0) == isListed && len(check.plan.Changes)+len(check.plan.Problems) == 0
}

func (p *planner) planTopics(ctx context.Context) error {
	isListed := func(name string) bool { _, ok := p.want.topics[name]; return ok }
	have, err := p.readTopics(ctx, func(name string) bool { return isListed(name) || p.prunes(Topics) && p.coversTopic(name) })
	if err != nil {
		return err
	}
	for _, name := range sortedKeys(p.want.topics) {
		if old, exists := have[name]; old.denied != nil {
			return old.denied
		} else if exists {
			preview := func(changes map[string]*string) []string {
				return retention.Preview(ctx, p.Brokers, kmsg.ConfigResourceTypeTopic, name, changes)
			}
			p.updateTopic(object{"topic", name}, old, p.want.topics[name], preview)
		} else {
			p.createTopic(object{"topic", name}, p.want.topics[name])
		}
	}
	// This follows the listing, so that it covers a topic that got its name just before that.
	var spared map[string]string
	if p.Spared != nil && slices.ContainsFunc(sortedKeys(have), func(name string) bool { return !isListed(name) }) {
		if spared, err = p.Spared(ctx); err != nil {
			return err
		}
	}
	for _, name := range sortedKeys(have) {
		switch o := (object{"topic", name}); {
		case isListed(name):
		case spared[name] != "":
			p.note(o, "not deleted, because %s", spared[name])
		case have[name].denied != nil:
			p.note(o, "not deleted, because this user may not read its settings, which needs DescribeConfigs")
		case have[name].isMirror:
			p.note(o, "not deleted, because it is a mirror topic")
		case config.IsProtected(have[name].config):
			p.problem(o, "it is protected by %s; add it to the file, or remove that setting first", config.DeletionProtection)
		default:
			p.deleteTopic(o)
		}
	}
	return nil
}

func (p *planner) createTopic(o object, want topic) {
	// A topic that the user may not describe only seems to be missing.
	p.need(permission.OnTopic(o.name, permission.Create, permission.Describe))
	t := kmsg.CreateTopicsRequestTopic{Topic: o.name, NumPartitions: -1, ReplicationFactor: -1}
	var details []string
	if want.partitions > 0 {
		t.NumPartitions, details = int32(want.partitions), append(details, fmt.Sprint("partitions: ", want.partitions))
	}
	if want.replicas > 0 {
		t.ReplicationFactor, details = int16(want.replicas), append(details, fmt.Sprint("replication-factor: ", want.replicas))
	}
	changes, keys := p.diffConfig(o, nil, want.config)
	for _, key := range sortedKeys(changes) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: changes[key]})
	}
	p.addValidated("create", o, append(details, keys...), func(ctx context.Context, validateOnly bool) error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics, req.ValidateOnly = append(req.Topics, t), validateOnly
		resp, err := req.RequestWith(ctx, p.Brokers)
		if err != nil || len(resp.Topics) == 0 {
			return cmp.Or(err, errNoResult)
		}
		return errorcode.Err(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	})
}

var errNoResult = errors.New("the broker's response has no result")

// updateTopic plans the changes of an existing topic. preview, if set, describes the records that new
// settings delete.
func (p *planner) updateTopic(o object, have, want topic, preview func(map[string]*string) []string) {
	if want.replicas > 0 && want.replicas != have.replicas {
		p.problem(o, "its replication factor is %d, not %d; change it with odradek reassign, or correct the file", have.replicas, want.replicas)
	}
	if want.partitions > 0 && want.partitions < have.partitions {
		p.problem(o, "it has %d partitions, which cannot be reduced to %d; correct the file", have.partitions, want.partitions)
	}
	const minInsync = "min.insync.replicas"
	if have.replicas == 2 && have.config[minInsync] == "1" && want.config[minInsync] == "" {
		have.config = maps.Clone(have.config)
		delete(have.config, minInsync) // It is the default for two replicas, which the controller sets.
	}
	changes, details := p.diffConfig(o, have.config, want.config)
	grows := want.partitions > have.partitions
	if have.isMirror && (grows || slices.ContainsFunc(sortedKeys(changes), mirror.CopiesKey)) {
		p.problem(o, "a mirror topic gets its partitions and settings from its source; change them there")
		return
	}
	if len(changes) > 0 {
		if preview != nil {
			details = append(details, preview(changes)...)
		}
		p.configureTopic(o, changes, details)
	}
	if grows {
		p.addPartitions(o, have.partitions, want.partitions)
	}
}

func (p *planner) configureTopic(o object, changes map[string]*string, details []string) {
	p.need(permission.OnTopic(o.name, permission.AlterConfigs))
	p.addValidated("update", o, details, func(ctx context.Context, validateOnly bool) error {
		return configrpc.Alter(ctx, p.Brokers, kmsg.ConfigResourceTypeTopic, o.name, changes, validateOnly)
	})
}

func (p *planner) addPartitions(o object, from, to int) {
	p.need(permission.OnTopic(o.name, permission.Alter))
	detail := fmt.Sprintf("partitions: %d -> %d (keys will map to other partitions)", from, to)
	p.addValidated("update", o, []string{detail}, func(ctx context.Context, validateOnly bool) error {
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.Topics, req.ValidateOnly = []kmsg.CreatePartitionsRequestTopic{{Topic: o.name, Count: int32(to)}}, validateOnly
		resp, err := req.RequestWith(ctx, p.Brokers)
		if err != nil || len(resp.Topics) == 0 {
			return cmp.Or(err, errNoResult)
		}
		return errorcode.Err(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	})
}

func (p *planner) deleteTopic(o object) {
	p.need(permission.OnTopic(o.name, permission.Delete))
	p.add("delete", o, []string{"all its records are deleted"}, func(ctx context.Context) error {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.TopicNames, req.Topics = []string{o.name}, []kmsg.DeleteTopicsRequestTopic{{Topic: &o.name}}
		resp, err := req.RequestWith(ctx, p.Brokers)
		if err != nil || len(resp.Topics) == 0 {
			return cmp.Or(err, errNoResult)
		}
		return errorcode.Err(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	})
}
