package broker

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/protocol/admintest"
)

// cordon sets cordoned.log.dirs for a node, or for the cluster if resource is empty. It returns the
// error in the response.
func cordon(ctx context.Context, t *testing.T, client *kgo.Client, resource, dirs string) string {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r, c := kmsg.NewIncrementalAlterConfigsRequestResource(), kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, resource
	c.Name, c.Value = "cordoned.log.dirs", &dirs
	r.Configs = append(r.Configs, c)
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(ctx, client.Broker(1))
	if err != nil {
		t.Fatal(err)
	}
	if result := resp.Resources[0]; result.ErrorCode != 0 {
		return kerr.ErrorForCode(result.ErrorCode).(*kerr.Error).Message + ": " + *result.ErrorMessage
	}
	return ""
}

// inDirs counts node 1's partitions by directory, and returns which directories are cordoned.
func inDirs(ctx context.Context, t *testing.T, client *kgo.Client) (partitions map[string]int, cordoned map[string]bool) {
	t.Helper()
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, client.Broker(1))
	if err != nil {
		t.Fatal(err)
	}
	partitions, cordoned = map[string]int{}, map[string]bool{}
	for _, dir := range resp.Dirs {
		cordoned[dir.Dir] = dir.IsCordoned
		for _, topic := range dir.Topics {
			partitions[dir.Dir] += len(topic.Partitions)
		}
	}
	return partitions, cordoned
}

// This test covers KIP-1066, which lets an operator take a disk or a node out of service. The error
// codes and messages are those that Kafka 4.3.1 returned for the same requests.
func TestCordonedDirectoriesAcceptNoNewReplicas(t *testing.T) {
	c := startCluster(t, 2, config.Property{Key: "log.dirs", Value: "a,b"})
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client()

	for _, invalid := range []struct{ resource, dirs, why string }{
		{"1", "nowhere", "INVALID_REQUEST: requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : nowhere"},
		{"1", "*,a", "INVALID_REQUEST: requirement failed: When cordoned.log.dirs is set to *, it must not contain other values"},
		{"", "*", "INVALID_REQUEST: Cannot update these configs at default cluster level, broker id must be specified: [cordoned.log.dirs]"},
	} {
		if why := cordon(ctx, t, client, invalid.resource, invalid.dirs); why != invalid.why {
			t.Errorf("cordoning %q for resource %q: got %s, want %s", invalid.dirs, invalid.resource, why, invalid.why)
		}
	}

	if why := cordon(ctx, t, client, "1", "a"); why != "" {
		t.Fatal(why)
	}
	for _, topic := range []string{"t1", "t2", "t3", "t4"} {
		create(ctx, t, client, topic, []int32{1})
	}
	eventually(t, "all four partitions are in b", func() bool {
		partitions, cordoned := inDirs(ctx, t, client)
		return partitions["a"] == 0 && partitions["b"] == 4 && cordoned["a"] && !cordoned["b"]
	})
	move := kmsg.NewPtrAlterReplicaLogDirsRequest()
	dir, topic := kmsg.NewAlterReplicaLogDirsRequestDir(), kmsg.NewAlterReplicaLogDirsRequestDirTopic()
	topic.Topic, topic.Partitions = "t1", []int32{0}
	dir.Dir, dir.Topics = "a", append(dir.Topics, topic)
	move.Dirs = append(move.Dirs, dir)
	moved, err := move.RequestWith(ctx, client.Broker(1))
	if err != nil || moved.Topics[0].Partitions[0].ErrorCode != kerr.InvalidReplicaAssignment.Code {
		t.Errorf("move to a cordoned directory: got %+v and error %v, want INVALID_REPLICA_ASSIGNMENT", moved, err)
	}

	if why := cordon(ctx, t, client, "1", "*"); why != "" {
		t.Fatal(why)
	}
	eventually(t, "the controller knows that node 1 is cordoned", func() bool {
		return c.brokers[2].controller.Image().Brokers[1].Cordoned
	})
	testutil.Must(t, admintest.CreateTopic(ctx, client, admintest.Topic("elsewhere", 5, 1)))
	eventually(t, "the topic is known", func() bool { return c.brokers[2].controller.Image().Topic("elsewhere") != nil })
	for _, p := range c.brokers[2].controller.Image().Topic("elsewhere").Partitions {
		if p.Replicas[0] != 2 {
			t.Errorf("replicas = %v, want node 2 because node 1 is cordoned", p.Replicas)
		}
	}
	if resp, err := kadm.NewClient(client).CreateTopic(ctx, 1, 2, nil, "both"); !errors.Is(err, kerr.InvalidReplicationFactor) || !strings.Contains(resp.ErrMessage, "cordoned") {
		t.Errorf("two replicas with one uncordoned node: got %v %s, want INVALID_REPLICATION_FACTOR", err, resp.ErrMessage)
	}
	create(ctx, t, client, "chosen", []int32{1}) // an explicit assignment overrides the cordon

	if why := cordon(ctx, t, client, "1", ""); why != "" {
		t.Fatal(why)
	}
	eventually(t, "node 1 is no longer cordoned", func() bool { return !c.brokers[2].controller.Image().Brokers[1].Cordoned })
	testutil.Must(t, admintest.CreateTopic(ctx, client, admintest.Topic("both", 1, 2)))
}
