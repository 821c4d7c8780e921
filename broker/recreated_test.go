package broker

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

func TestTopicRecreatedWithoutCoordinatorHasNoOffsets(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		defer c.block(nil, nil)
		ctx, active := t.Context(), c.activeController()
		client := c.client(kgo.MaxVersions(kversion.V3_9_0())) // it commits by name
		admin := kadm.NewClient(client)
		create(ctx, t, client, "t", []int32{int32(active)})
		time.Sleep(time.Second) // every node learns of the topic
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "t", At: 60, LeaderEpoch: -1})
		group, coordinator := "", active
		for coordinator == active {
			group += "g"
			testutil.Must(t, admin.CommitAllOffsets(ctx, group, offsets))
			coordinator = int(admin.FindGroupCoordinators(ctx, group)[group].NodeID)
		}

		c.silence(coordinator, active, 6-active-coordinator)
		testutil.Must(t, admintest.DeleteTopic(ctx, client, "t"))
		create(ctx, t, client, "t", []int32{int32(active)})
		if !c.brokers[active].controller.Image().Alive(int32(coordinator)) {
			t.Fatal("the coordinator was replaced before the topic")
		}
		time.Sleep(20 * time.Second)
		c.block(nil, nil)
		time.Sleep(20 * time.Second)
		if got := committed(ctx, admin, group); got != 0 {
			t.Errorf("the group's offsets in the new topic add up to %d, want none", got)
		}
	})
}
