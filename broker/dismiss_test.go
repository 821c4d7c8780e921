package broker

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/wire"
	"odradek/internal/base/testutil"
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
