package registry

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

func TestTopicGetsAllReplicas(t *testing.T) {
	for name, prepare := range map[string]func(context.Context, *testing.T, *brokertest.Cluster, *kgo.Client) error{
		"created while a node is down": func(ctx context.Context, t *testing.T, c *brokertest.Cluster, client *kgo.Client) error {
			if err := c.Node(3).Shutdown(); err != nil {
				return err
			}
			testutil.Eventually(t, "node 3 to leave the cluster", func() bool {
				brokers, err := kadm.NewClient(client).ListBrokers(ctx)
				return err == nil && len(brokers) == 2
			})
			if _, err := register(ctx, open(t, c), "s", enum(1)); err != nil {
				return err
			}
			return c.Node(3).Start()
		},
		"created earlier with one replica": func(ctx context.Context, t *testing.T, c *brokertest.Cluster, client *kgo.Client) error {
			if err := admintest.CreateTopic(ctx, client, admintest.Topic(Topic, 1, 1, "cleanup.policy=compact")); err != nil {
				return err
			}
			_, err := register(ctx, open(t, c), "s", enum(1))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3))
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(10*time.Millisecond))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			admin := kadm.NewClient(client)
			if err := prepare(ctx, t, c, client); err != nil {
				t.Fatal(err)
			}
			testutil.EventuallyWithin(t, testTimeout, "three replicas in the ISR", func() bool {
				topics, err := admin.ListTopics(ctx, Topic)
				return err == nil && len(topics[Topic].Partitions[0].ISR) == 3
			})
		})
	}
}
