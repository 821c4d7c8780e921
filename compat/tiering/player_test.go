package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

// patience bounds each wait. Kafka needs long to start its topic of remote log metadata on a busy
// machine.
const patience = 3 * time.Minute

// player sends a situation's requests and writes its transcript. A situation has one topic, and
// works on one of its partitions at a time.
type player struct {
	t       *testing.T
	ctx     context.Context
	cluster cluster
	client  *kgo.Client
	admin   *kadm.Client

	topic     string
	partition int32
	// baseMs is the time from which the transcript counts timestamps.
	baseMs int64
	// produced counts the batches that were sent to each partition.
	produced   map[int32]int64
	transcript []string
}

func newPlayer(t *testing.T, c cluster, name string) *player {
	client, err := kgo.NewClient(append(c.client, kgo.MetadataMinAge(10*time.Millisecond), kgo.RequestTimeoutOverhead(time.Minute))...)
	testutil.Must(t, err)
	now := time.Now()
	return &player{
		t: t, ctx: t.Context(), cluster: c, client: client, admin: kadm.NewClient(client),
		topic: fmt.Sprintf("%s-%d", name, now.Unix()), baseMs: now.Add(-time.Hour).UnixMilli(), produced: map[int32]int64{},
	}
}

func (p *player) close() {
	p.client.Close()
	if p.t.Failed() {
		p.t.Logf("transcript:\n%s", strings.Join(p.transcript, "\n"))
	}
}

// note adds a line to the transcript.
func (p *player) note(format string, args ...any) {
	p.transcript = append(p.transcript, strings.ReplaceAll(fmt.Sprintf(format, args...), p.topic, "TOPIC"))
}

// retry repeats an attempt until it succeeds.
func (p *player) retry(what string, attempt func() error) {
	p.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("%s: no success within %v: %v", what, patience, err)
		}
	}
}

// transient returns the error for a code if a client would retry the request, and otherwise nil.
func transient(code int16) error {
	// Kafka reports an unknown error for remote data whose metadata it has not loaded yet.
	if err := kerr.ErrorForCode(code); kerr.IsRetriable(err) || errors.Is(err, kerr.UnknownServerError) {
		return err
	}
	return nil
}

// outcome names the result of a request in the transcript. The wording of error messages is not
// compared.
func outcome(err error) string {
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Message
	}
	if err != nil {
		return err.Error()
	}
	return "ok"
}

// describe returns the topic's ID and the current partition.
func (p *player) describe() ([16]byte, kmsg.MetadataResponseTopicPartition, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.topic}}
	resp, err := req.RequestWith(p.ctx, p.client)
	if err == nil {
		for _, partition := range resp.Topics[0].Partitions {
			if partition.Partition == p.partition && partition.Leader > 0 {
				return resp.Topics[0].TopicID, partition, nil
			}
		}
	}
	return [16]byte{}, kmsg.MetadataResponseTopicPartition{}, cmp.Or(err, error(kerr.LeaderNotAvailable))
}

// atLeader retries an exchange with the partition's leader until it succeeds.
func (p *player) atLeader(what string, exchange func(leader *kgo.Broker, topicID [16]byte) error) {
	p.t.Helper()
	p.retry(what, func() error {
		id, partition, err := p.describe()
		if err != nil {
			return err
		}
		return exchange(p.client.Broker(int(partition.Leader)), id)
	})
}

func (p *player) topicsSet() kadm.TopicsSet {
	var set kadm.TopicsSet
	set.Add(p.topic, p.partition)
	return set
}

// tiered are the settings of a topic that keeps only its active segment locally.
var tiered = []string{"remote.storage.enable=true", "local.retention.bytes=1"}

// create creates the topic with one partition, and segments that hold two batches.
func (p *player) create(replicas []int32, settings ...string) {
	p.t.Helper()
	topic := admintest.AssignedTopic(p.topic, [][]int32{replicas}, append([]string{"segment.bytes=1048576"}, settings...)...)
	p.retry("create the topic", func() error { return admintest.CreateTopic(p.ctx, p.client, topic) })
	clear(p.produced)
	p.note("create on %v with %v", replicas, settings)
}

func (p *player) tryValidate(settings []string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = append(req.Topics, admintest.AssignedTopic(p.topic, [][]int32{{1}}, settings...)), true
	resp, err := req.RequestWith(p.ctx, p.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// validate notes whether a topic could be created with the given settings.
func (p *player) validate(settings ...string) {
	p.note("validate %v: %s", settings, outcome(p.tryValidate(settings)))
}

// alter changes the topic's settings and notes the result. A key without a value is deleted. An
// accepted change is visible on both nodes when alter returns.
func (p *player) alter(settings ...string) {
	p.t.Helper()
	var changes []kadm.AlterConfig
	for _, setting := range settings {
		change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: setting}
		if key, value, ok := strings.Cut(setting, "="); ok {
			change = kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value}
		}
		changes = append(changes, change)
	}
	var result kadm.AlterConfigsResponse
	p.retry("alter the topic", func() error {
		results, err := p.admin.AlterTopicConfigs(p.ctx, changes, p.topic)
		if err != nil {
			return err
		}
		if result = results[0]; kerr.IsRetriable(result.Err) {
			return result.Err
		}
		return nil
	})
	p.note("alter %v: %s", settings, outcome(result.Err))
	if result.Err == nil {
		p.retry("see the settings", func() error { return cmp.Or(p.checkSettings(1, changes), p.checkSettings(2, changes)) })
	}
}

func (p *player) checkSettings(node int, changes []kadm.AlterConfig) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: p.topic}}
	resp, err := req.RequestWith(p.ctx, p.client.Broker(node))
	if err != nil {
		return err
	}
	for _, change := range changes {
		isSet := slices.ContainsFunc(resp.Resources[0].Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
			return c.Name == change.Name && c.Source == kmsg.ConfigSourceDynamicTopicConfig && (change.Value == nil || *c.Value == *change.Value)
		})
		if isSet != (change.Op == kadm.SetConfig) {
			return fmt.Errorf("node %d has not applied the change of %s", node, change.Name)
		}
	}
	return nil
}

// reassign gives the partition other replicas, and waits until the first one leads it and all are in
// sync.
func (p *player) reassign(replicas ...int32) {
	p.t.Helper()
	p.retry("start the reassignment", func() error {
		var req kadm.AlterPartitionAssignmentsReq
		req.Assign(p.topic, p.partition, replicas)
		results, err := p.admin.AlterPartitionAssignments(p.ctx, req)
		return cmp.Or(err, results.Error())
	})
	p.retry("finish the reassignment", func() error {
		_, partition, err := p.describe()
		switch {
		case err != nil:
			return err
		case !slices.Equal(partition.Replicas, replicas) || len(partition.ISR) != len(replicas):
			return fmt.Errorf("the replicas are %v with ISR %v", partition.Replicas, partition.ISR)
		case partition.Leader != replicas[0]:
			_, err = p.admin.ElectLeaders(p.ctx, kadm.ElectPreferredReplica, p.topicsSet())
			return cmp.Or(err, fmt.Errorf("the leader is node %d", partition.Leader))
		}
		return nil
	})
	// Both nodes have to know the new leader, or the next request might reach the old one.
	for node := 1; node <= 2; node++ {
		p.retry("see the new leader", func() error {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.topic}}
			resp, err := req.RequestWith(p.ctx, p.client.Broker(node))
			if err == nil && !slices.ContainsFunc(resp.Topics[0].Partitions, func(each kmsg.MetadataResponseTopicPartition) bool {
				return each.Partition == p.partition && each.Leader == replicas[0] && slices.Equal(each.Replicas, replicas)
			}) {
				err = fmt.Errorf("node %d has outdated metadata", node)
			}
			return err
		})
	}
	p.note("reassign to %v", replicas)
}

// moveToOtherDirectory moves a node's replica to its other log directory.
func (p *player) moveToOtherDirectory(node int32) {
	p.t.Helper()
	// without returns the directories that don't hold the replica or a future one.
	without := func() (dirs []string, count int) {
		described, err := p.admin.DescribeBrokerLogDirs(p.ctx, node, p.topicsSet())
		testutil.Must(p.t, err)
		for _, dir := range described.Sorted() {
			if _, ok := dir.Topics.Lookup(p.topic, p.partition); !ok {
				dirs = append(dirs, dir.Dir)
			}
		}
		return dirs, len(described)
	}
	free, count := without()
	if count != 2 {
		p.t.Skipf("node %d has %d log directories, and this situation needs 2", node, count)
	}
	results, err := p.admin.AlterBrokerReplicaLogDirs(p.ctx, node, kadm.AlterReplicaLogDirsReq{free[0]: p.topicsSet()})
	testutil.Must(p.t, err)
	p.note("move the replica of node %d: %s", node, outcome(results[p.topic][p.partition].Err))
	p.retry("finish the move", func() error {
		if now, _ := without(); len(now) != 1 || now[0] == free[0] {
			return fmt.Errorf("the directories without the replica are %v", now)
		}
		return nil
	})
}

// deleteRecords deletes the records before an offset.
func (p *player) deleteRecords(before int64) {
	p.t.Helper()
	p.atLeader("delete records", func(leader *kgo.Broker, _ [16]byte) error {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.TimeoutMillis = 30_000
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: p.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.partition, Offset: before}}}}
		resp, err := req.RequestWith(p.ctx, leader)
		if err != nil {
			return err
		}
		result := resp.Topics[0].Partitions[0]
		if err := transient(result.ErrorCode); err != nil {
			return err
		}
		p.note("delete records before %d: %s, low watermark %d", before, outcome(kerr.ErrorForCode(result.ErrorCode)), result.LowWatermark)
		return nil
	})
}
