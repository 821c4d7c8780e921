package workload

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/mirror/follow"
)

// intruderPause is the time between attempts to produce to a mirror.
const intruderPause = time.Second

// Mirror copies a topic to its mirror topic until ctx is done, and restarts the copying client
// repeatedly. It also tries to produce to the mirror topic, which the broker must reject. An
// accepted record would be found when the mirror is compared with its source at the end of the run.
func Mirror(ctx context.Context, p *Process, plan chaos.Mirror, cluster chaos.Cluster, seed uint64) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	source := cluster.Topics[slices.IndexFunc(cluster.Topics, func(t chaos.Topic) bool { return t.Name == plan.From })]
	mirror := chaos.Topic{Name: plan.To, Partitions: source.Partitions, ReplicationFactor: source.ReplicationFactor, Config: map[string]string{"mirror.source": "simulation/" + plan.From}}
	maps.Copy(mirror.Config, source.Config)
	if err := create(ctx, newAdmin(client), mirror); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(seed, 6))
	return runIncarnations(ctx, p, random, plan.Stay, plan.Away, func(ctx context.Context, each *Process, l *dialer) error {
		client, err := each.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RecordDeliveryTimeout(produceTimeout))
		if err != nil {
			return err
		}
		defer client.Close()
		defer l.cut()
		copier := follow.New(client, client, int32(plan.PartBytes))
		copier.Follow([]follow.Topic{{Name: plan.From, Mirror: plan.To}})
		go func() {
			for pause.For(ctx, intruderPause) {
				client.ProduceSync(ctx, &kgo.Record{Topic: plan.To, Value: []byte("by " + each.Name)})
			}
		}()
		return copier.Run(ctx)
	})
}
