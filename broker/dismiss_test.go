package broker

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/wire"
)

func TestDismissedClientLooksForAnotherCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := startFirewalled(t)
		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool {
			return (from == 3 || strings.HasPrefix(to, "node3:")) && strings.HasSuffix(to, ":9093")
		})
		time.Sleep(30 * time.Second)
		conn, err := wire.Dial(t.Context(), c.network, "node3:9092", "app")
		testutil.Must(t, err)
		defer conn.Close()
		for _, req := range []kmsg.Request{
			&kmsg.HeartbeatRequest{Group: "g"}, &kmsg.JoinGroupRequest{Version: 5, Group: "g"}, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"},
			&kmsg.OffsetCommitRequest{Version: 8, Topics: []kmsg.OffsetCommitRequestTopic{{Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}},
			&kmsg.OffsetFetchRequest{Version: 7, Topics: []kmsg.OffsetFetchRequestTopic{{Partitions: []int32{0}}}},
			&kmsg.OffsetFetchRequest{Version: 8, Groups: make([]kmsg.OffsetFetchRequestGroup, 1)},
			&kmsg.InitProducerIDRequest{TransactionalID: new("x")}, &kmsg.EndTxnRequest{TransactionalID: "x"},
		} {
			resp, err := conn.Do(t.Context(), req)
			if !strings.Contains(fmt.Sprintf("%+v", resp), fmt.Sprint("ErrorCode:", kerr.NotCoordinator.Code)) {
				t.Fatalf("%T: got %+v and the error %v, want NOT_COORDINATOR", req, resp, err)
			}
		}
		if _, err := conn.Do(t.Context(), &kmsg.InitProducerIDRequest{}); err == nil {
			t.Error("a producer without a coordinator got a response, want a closed connection")
		}
	})
}

func TestUnreachableNodeIsUnreadyWithoutDemotionUnlessMostAre(t *testing.T) {
	off := []config.Property{{Key: "broker.demotion.enable", Value: "false"}}
	for blocked, want := range map[string]string{"node3:9092": "unhealthy: inter-broker connections", ":9092": "<nil>"} {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Minute) })
			c := startFirewalled(t, off, off, off)
			c.block(syscall.ECONNREFUSED, func(_ int, to string) bool { return strings.HasSuffix(to, blocked) })
			time.Sleep(30 * time.Second)
			if got, other := fmt.Sprint(c.brokers[3].Unready()), c.brokers[1].Unready(); !strings.HasPrefix(got, want) || other != nil {
				t.Errorf("with %s blocked, node 3 reports %q and node 1 %v, want %q and nil", blocked, got, other, want)
			}
		})
	}
}

// restart starts a closed node again, on the given disk.
func (c *firewalledCluster) restart(node int, disk *memenv.Disk) {
	options := c.brokers[node].options
	options.Env.Disk, c.disks[node] = disk, disk
	b, err := Start(options)
	testutil.Must(c.t, err)
	c.t.Cleanup(func() { b.Close() })
	c.brokers[node] = b
}

func TestNodeThatCannotRegisterTurnsClientsAway(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		c.brokers[3].Close()
		c.block(syscall.EHOSTUNREACH, func(from int, _ string) bool { return from == 3 })
		c.restart(3, c.disks[3])
		conn, err := wire.Dial(t.Context(), c.network, "node3:9092", "app")
		testutil.Must(t, err)
		defer conn.Close()
		conn.LimitSilence(time.Second)
		_, err = conn.Do(t.Context(), kmsg.NewPtrApiVersionsRequest())
		testutil.Must(t, err)
		if _, err := conn.Do(t.Context(), kmsg.NewPtrMetadataRequest()); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got the error %v for a Metadata request, want a closed connection", err)
		}
		c.block(nil, nil)
		if c.waitReady(); !c.servesMetadata(3, "app") {
			t.Error("the node does not serve after it has registered")
		}
	})
}
