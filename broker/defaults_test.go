package broker

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/testutil"
)

func TestNewClusterOfThreeReplicatesByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), testMax)
		defer cancel()
		admin := kadm.NewClient(startCluster(t, 3).client())
		created, err := admin.CreateTopic(ctx, -1, -1, nil, "t")
		testutil.Must(t, err)
		minimum := created.Configs["min.insync.replicas"]
		if created.ReplicationFactor != 3 || minimum.MaybeValue() != "2" {
			t.Errorf("got %d replicas and min.insync.replicas=%s, want 3 and 2", created.ReplicationFactor, minimum.MaybeValue())
		}
		described, err := admin.DescribeBrokerConfigs(ctx, 1)
		testutil.Must(t, err)
		for _, c := range described[0].Configs {
			if c.Key == "default.replication.factor" && c.MaybeValue() != "3" {
				t.Errorf("the broker describes %s as %s, want 3", c.Key, c.MaybeValue())
			}
		}
	})
}
