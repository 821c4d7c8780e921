package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// topicReports holds the filters of --describe. The zero value shows everything.
type topicReports struct {
	underReplicated, unavailable, underMinISR, atMinISR bool // filter partitions
	overridden                                          bool // filters topics
}

// describedTopic is the output of --describe for one topic. In JSON, the fields of TopicDetail are
// inlined.
type describedTopic struct {
	kadm.TopicDetail
	Partitions        map[int32]describedPartition
	ReplicationFactor int
	Configs           map[string]string // overrides, and inherited values that differ from the default
	minISR            int               // 0 if unknown
	overridden        bool
}

type describedPartition struct {
	kadm.PartitionDetail
	AddingReplicas, RemovingReplicas []int32
	EligibleLeaders, LastKnownLeader []int32 // nil when not known (KIP-966)
	// These are set only for a tiered partition, and only if they are known. LocalStartOffset is the
	// first offset on the leader's disk.
	TieredBytes, LocalStartOffset *int64 `json:",omitempty"`
	sizeUnknown                   bool   // the partition is tiered, and no replica has reported its size
}

// replicationFactor leaves out replicas that a reassignment adds.
func (p describedPartition) replicationFactor() int { return len(p.Replicas) - len(p.AddingReplicas) }

func (r topicReports) includes(p describedPartition, minISR int, brokers kadm.BrokerDetails) bool {
	runs := slices.ContainsFunc(brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == p.Leader })
	return r == topicReports{} ||
		r.underReplicated && len(p.ISR) < p.replicationFactor() ||
		r.unavailable && !runs ||
		r.underMinISR && (p.Leader < 0 || len(p.ISR) < minISR) ||
		r.atMinISR && len(p.ISR) == minISR
}

// show prints the topics in the columns of kafka-topics.
func (o topicOptions) show(ctx context.Context, client *kgo.Client, found kadm.Metadata, out io.Writer) error {
	topics, err := o.describeTopics(ctx, client, found)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(topics)
	}
	for _, t := range topics {
		if o.reports == (topicReports{}) || o.reports.overridden {
			fmt.Fprintf(out, "Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
				t.Topic, cmdutil.FormatUUID(t.ID), len(t.TopicDetail.Partitions), t.ReplicationFactor, joinedConfigs(t.Configs))
		}
		for _, index := range slices.Sorted(maps.Keys(t.Partitions)) {
			fmt.Fprintln(out, t.Partitions[index].line())
		}
	}
	return nil
}

func joinedConfigs(configs map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		pairs = append(pairs, key+"="+configs[key])
	}
	return strings.Join(pairs, ",")
}

func (p describedPartition) line() string {
	leader := "none"
	if p.Leader >= 0 {
		leader = strconv.Itoa(int(p.Leader))
	}
	line := fmt.Sprintf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", p.Topic, p.Partition, leader, cmdutil.JoinIDs(p.Replicas), cmdutil.JoinIDs(p.ISR))
	if len(p.AddingReplicas)+len(p.RemovingReplicas) > 0 {
		line += fmt.Sprintf("\tAdding Replicas: %s\tRemoving Replicas: %s", cmdutil.JoinIDs(p.AddingReplicas), cmdutil.JoinIDs(p.RemovingReplicas))
	}
	if p.EligibleLeaders == nil {
		line += "\tElr: N/A\tLastKnownElr: N/A"
	} else {
		line += fmt.Sprintf("\tElr: %s\tLastKnownElr: %s", cmdutil.JoinIDs(p.EligibleLeaders), cmdutil.JoinIDs(p.LastKnownLeader))
	}
	if p.TieredBytes != nil {
		line += fmt.Sprintf("\tTieredBytes: %d", *p.TieredBytes)
	} else if p.sizeUnknown {
		line += "\tTieredBytes: N/A"
	}
	if p.LocalStartOffset != nil {
		line += fmt.Sprintf("\tLocalStartOffset: %d", *p.LocalStartOffset)
	}
	return line
}

// describeTopics collects the output for the topics that pass the filters.
func (o topicOptions) describeTopics(ctx context.Context, client *kgo.Client, found kadm.Metadata) ([]describedTopic, error) {
	topics := []describedTopic{}
	names := found.Topics.Names()
	if len(names) == 0 {
		return topics, nil
	}
	configs, err := describeConfigs(ctx, client, kmsg.ConfigResourceTypeTopic, names...)
	if err != nil {
		return nil, err
	}
	moves, err := listReassignments(ctx, client)
	// A user may be allowed to describe topics, but not reassignments.
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, err
	}
	moving, leaders := movesByPartition(moves), o.eligibleLeaders(ctx, client, names)
	for _, detail := range found.Topics.Sorted() {
		t := describedTopic{TopicDetail: detail, Partitions: map[int32]describedPartition{}}
		if err := t.addConfigs(configs[detail.Topic]); err != nil && (o.reports.underMinISR || o.reports.atMinISR || o.reports.overridden) {
			return nil, remote.TopicError(t.Topic, err)
		}
		for index, partition := range detail.Partitions {
			id := remote.Partition{Topic: t.Topic, Index: index}
			p := describedPartition{PartitionDetail: partition, AddingReplicas: moving[id].AddingReplicas, RemovingReplicas: moving[id].RemovingReplicas}
			p.EligibleLeaders, p.LastKnownLeader = leaders[id].EligibleLeaderReplicas, leaders[id].LastKnownELR
			if t.ReplicationFactor = p.replicationFactor(); o.reports.includes(p, t.minISR, found.Brokers) {
				t.Partitions[index] = p
			}
		}
		if len(t.Partitions) > 0 || o.reports.overridden && t.overridden {
			topics = append(topics, t)
		}
	}
	addTiers(ctx, client, topics)
	return topics, nil
}

// addTiers fills in the state of tiered partitions. It omits what it can't query, and the offsets
// of topics with a leaderless partition, for which the client would wait.
func addTiers(ctx context.Context, client *kgo.Client, topics []describedTopic) {
	var tiered kadm.TopicsSet
	var online []string
	for _, t := range topics {
		if !strings.EqualFold(t.Configs[config.RemoteStorage], "true") {
			continue
		}
		tiered.Add(t.Topic, slices.Collect(maps.Keys(t.Partitions))...)
		if !slices.ContainsFunc(t.TopicDetail.Partitions.Sorted(), func(p kadm.PartitionDetail) bool { return p.Leader < 0 }) {
			online = append(online, t.Topic)
		}
	}
	if len(tiered) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	var starts kadm.ListedOffsets
	if len(online) > 0 {
		starts, _ = kadm.NewClient(client).ListLocalLogStartOffsets(ctx, online...)
	}
	sizes := operate.PartitionSizes(ctx, client, tiered)
	for _, t := range topics {
		for index, p := range t.Partitions {
			size, known := sizes[t.Topic][index]
			p.TieredBytes, p.sizeUnknown = size.Tiered, !known && tiered.Lookup(t.Topic, index)
			if start, ok := starts.Lookup(t.Topic, index); ok && start.Err == nil {
				p.LocalStartOffset = &start.Offset
			}
			t.Partitions[index] = p
		}
	}
}

// addConfigs fills in the topic's configuration. It can fail, because a user may be allowed to
// describe a topic but not its configuration.
func (t *describedTopic) addConfigs(resource kmsg.DescribeConfigsResponseResource) error {
	t.Configs = map[string]string{}
	for _, c := range resource.Configs {
		own := c.Source == kmsg.ConfigSourceDynamicTopicConfig
		if c.Name == remote.MinISRKey {
			t.minISR, _ = strconv.Atoi(cmdutil.Deref(c.Value)) // An invalid number counts as unknown.
		}
		if own || isInherited(c) {
			t.Configs[c.Name] = cmdutil.Deref(c.Value)
		}
		t.overridden = t.overridden || own
	}
	return remote.WithMessage(kerr.ErrorForCode(resource.ErrorCode), cmdutil.Deref(resource.ErrorMessage))
}

// isInherited reports whether a topic inherits a value from the brokers that differs from Kafka's
// default.
func isInherited(c kmsg.DescribeConfigsResponseResourceConfig) bool {
	if c.Source == kmsg.ConfigSourceDefaultConfig {
		return false
	}
	return !slices.ContainsFunc(c.ConfigSynonyms, func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
		return s.Source == kmsg.ConfigSourceDefaultConfig && cmdutil.Deref(s.Value) == cmdutil.Deref(c.Value)
	})
}

// eligibleLeaders queries the eligible leader replicas (ELR) of the topics' partitions. It returns
// nil if the request fails, as it does with brokers before Kafka 3.7.
func (o topicOptions) eligibleLeaders(ctx context.Context, client *kgo.Client, names []string) map[remote.Partition]kmsg.DescribeTopicPartitionsResponseTopicPartition {
	found := map[remote.Partition]kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = o.pageSize
	for _, name := range names {
		topic := kmsg.NewDescribeTopicPartitionsRequestTopic()
		topic.Topic = name
		req.Topics = append(req.Topics, topic)
	}
	for {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return nil
		}
		for _, topic := range resp.Topics {
			for _, partition := range topic.Partitions {
				found[remote.Partition{Topic: cmdutil.Deref(topic.Topic), Index: partition.Partition}] = partition
			}
		}
		if resp.NextCursor == nil {
			return found
		}
		cursor := kmsg.NewDescribeTopicPartitionsRequestCursor()
		cursor.Topic, cursor.Partition = resp.NextCursor.Topic, resp.NextCursor.Partition
		req.Cursor = &cursor
	}
}
