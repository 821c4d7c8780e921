package registry

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/internal/pause"
)

func TestTopicGetsAllReplicas(t *testing.T) {
	for name, prepare := range map[string]func(context.Context, *brokertest.Cluster, *kadm.Client) error{
		"created while a node is down": func(ctx context.Context, c *brokertest.Cluster, admin *kadm.Client) error {
			if err := c.Node(3).Shutdown(); err != nil {
				return err
			}
			for pause.For(ctx, 10*time.Millisecond) {
				if brokers, err := admin.ListBrokers(ctx); err == nil && len(brokers) == 2 {
					break
				}
			}
			if _, err := register(ctx, open(t, c), "s", enum(1)); err != nil {
				return err
			}
			return c.Node(3).Start()
		},
		"created earlier with one replica": func(ctx context.Context, c *brokertest.Cluster, admin *kadm.Client) error {
			if _, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, Topic); err != nil {
				return err
			}
			_, err := register(ctx, open(t, c), "s", enum(1))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testMax)
			defer cancel()
			c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3))
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(10*time.Millisecond))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			admin := kadm.NewClient(client)
			if err := prepare(ctx, c, admin); err != nil {
				t.Fatal(err)
			}
			for {
				topics, err := admin.ListTopics(ctx, Topic)
				isr := topics[Topic].Partitions[0].ISR
				if len(isr) == 3 {
					return
				}
				if !pause.For(ctx, 10*time.Millisecond) {
					t.Fatalf("the ISR is %v (error %v), want three replicas", isr, err)
				}
			}
		})
	}
}
