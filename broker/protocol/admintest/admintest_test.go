package admintest_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

// onCluster runs a test on three nodes. Its client repeats a request whose connection was closed.
func onCluster(t *testing.T, test func(t *testing.T, c *brokertest.Cluster, client *kgo.Client)) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Set("auto.leader.rebalance.enable", "false"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.AlwaysRetryEOF())
		testutil.Must(t, err)
		defer client.Close()
		test(t, c, client)
	})
}

func changesState(req kmsg.Request) bool {
	create, ok := req.(*kmsg.CreateTopicsRequest)
	return !ok || !create.ValidateOnly
}

func TestChangeSucceedsOnceAlthoughItsResponseIsLost(t *testing.T) {
	type action func(context.Context, *kgo.Client) error
	create := func(topic kmsg.CreateTopicsRequestTopic) action {
		return func(ctx context.Context, client *kgo.Client) error { return admintest.CreateTopic(ctx, client, topic) }
	}
	// settle waits until every node has noticed a change, including the failure of another node.
	settle := func() { time.Sleep(15 * time.Second) }
	restart := func(t *testing.T, n *brokertest.Node) {
		testutil.Must(t, n.Start())
		settle()
	}
	for name, test := range map[string]struct {
		key kmsg.Key
		// prepare runs after the creation of the topic t on nodes 2 and 3.
		prepare    func(*testing.T, *brokertest.Cluster, *kgo.Client)
		change     action
		repetition *kerr.Error
	}{
		"create a topic": {
			key: kmsg.CreateTopics, repetition: kerr.TopicAlreadyExists,
			change: create(admintest.Topic("new", 2, 3, "cleanup.policy=compact,delete", "internal.segment.bytes=1024")),
		},
		"create an assigned topic": {
			key: kmsg.CreateTopics, repetition: kerr.TopicAlreadyExists,
			change: create(admintest.AssignedTopic("new", [][]int32{{3, 1}, {2, 3}})),
		},
		"delete a topic": {
			key: kmsg.DeleteTopics, repetition: kerr.UnknownTopicOrPartition,
			change: func(ctx context.Context, client *kgo.Client) error { return admintest.DeleteTopic(ctx, client, "t") },
		},
		"elect the preferred leader": {
			key: kmsg.ElectLeaders, repetition: kerr.ElectionNotNeeded,
			prepare: func(t *testing.T, c *brokertest.Cluster, _ *kgo.Client) {
				testutil.Must(t, c.Node(2).Shutdown())
				restart(t, c.Node(2))
			},
			change: func(ctx context.Context, client *kgo.Client) error {
				return admintest.ElectPreferred(ctx, client, "t", 0)
			},
		},
		"elect an unclean leader": {
			key: kmsg.ElectLeaders, repetition: kerr.ElectionNotNeeded,
			prepare: func(t *testing.T, c *brokertest.Cluster, _ *kgo.Client) {
				testutil.Must(t, c.Node(3).Shutdown())
				settle()
				c.Node(2).Kill()
				settle()
				restart(t, c.Node(3))
			},
			change: func(ctx context.Context, client *kgo.Client) error {
				return admintest.ElectUnclean(ctx, client, "t", 0)
			},
		},
		"cancel a reassignment": {
			key: kmsg.AlterPartitionAssignments, repetition: kerr.NoReassignmentInProgress,
			prepare: func(t *testing.T, c *brokertest.Cluster, client *kgo.Client) {
				testutil.Must(t, c.Node(1).Shutdown())
				settle()
				moved, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"t": {0: {1, 2}}})
				testutil.Must(t, errors.Join(err, moved.Error()))
			},
			change: func(ctx context.Context, client *kgo.Client) error {
				return admintest.CancelReassignment(ctx, client, "t", 0)
			},
		},
		"delete a SCRAM credential": {
			key: kmsg.AlterUserSCRAMCredentials, repetition: kerr.ResourceNotFound,
			prepare: func(t *testing.T, _ *brokertest.Cluster, client *kgo.Client) {
				user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
				added, err := kadm.NewClient(client).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user})
				testutil.Must(t, errors.Join(err, added.Error()))
			},
			change: func(ctx context.Context, client *kgo.Client) error {
				return admintest.DeleteSCRAM(ctx, client, "ann", int8(kadm.ScramSha256))
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			onCluster(t, func(t *testing.T, c *brokertest.Cluster, client *kgo.Client) {
				testutil.Must(t, admintest.CreateTopic(t.Context(), client, admintest.AssignedTopic("t", [][]int32{{2, 3}}, "min.insync.replicas=1")))
				if test.prepare != nil {
					test.prepare(t, c, client)
				}
				settle()
				fault := c.Inject(brokertest.Fault{Key: test.key, Match: changesState, Times: 1, DropResponse: true})
				if err := test.change(t.Context(), client); err != nil || fault.Hits() != 1 {
					t.Fatalf("got error %v after %d lost responses, want success after 1", err, fault.Hits())
				}
				settle()
				if err := test.change(t.Context(), client); !errors.Is(err, test.repetition) {
					t.Errorf("a second call returned %v, want %s", err, test.repetition.Message)
				}
			})
		})
	}
}

// overtaken is a client whose request to create a topic is preceded by that of another client.
type overtaken struct {
	*kgo.Client
	other kmsg.CreateTopicsRequestTopic
}

func (c overtaken) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.CreateTopics.Int16() && changesState(req) {
		if err := admintest.CreateTopic(ctx, c.Client, c.other); err != nil {
			return nil, err
		}
	}
	return c.Client.Request(ctx, req)
}

func TestCreateTopicRejectsADifferentTopicOfTheSameName(t *testing.T) {
	for difference, want := range map[string]kmsg.CreateTopicsRequestTopic{
		"it has 1 partitions, want 2":           admintest.Topic("t", 2, 2),
		"partition 0 has 2 replicas, want 3":    admintest.Topic("t", 1, 3),
		"has the replicas [1 2], want [2 1]":    admintest.AssignedTopic("t", [][]int32{{2, 1}}),
		`retention.ms is "60000", want "70000"`: admintest.Topic("t", 1, 2, "retention.ms=70000"),
	} {
		onCluster(t, func(t *testing.T, _ *brokertest.Cluster, client *kgo.Client) {
			other := admintest.AssignedTopic("t", [][]int32{{1, 2}}, "retention.ms=60000")
			err := admintest.CreateTopic(t.Context(), overtaken{client, other}, want)
			if !errors.Is(err, kerr.TopicAlreadyExists) || !strings.Contains(err.Error(), difference) {
				t.Errorf("got %v, want TOPIC_ALREADY_EXISTS and %q", err, difference)
			}
		})
	}
}
