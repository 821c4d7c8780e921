package proc

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

const (
	surveyMax         = 30 * time.Second
	sessionMinDefault = 6 * time.Second // Kafka's group.min.session.timeout.ms
	foreignNodesMax   = 9               // the maximum for a plan; its topics need no more
)

// Survey queries a running cluster for what [chaos.Plan.OnForeign] needs, and chooses a unique
// prefix for the run. It fails if no broker responds within 30 seconds. options are added to the
// client, for example for authentication.
func Survey(ctx context.Context, target []string, options ...kgo.Opt) (chaos.Foreign, error) {
	f := chaos.Foreign{Prefix: "odradek-chaos-" + uuid.New().String()[:8] + "-", SessionMin: sessionMinDefault}
	ctx, cancel := context.WithTimeout(ctx, surveyMax)
	defer cancel()
	client, err := kgo.NewClient(append(slices.Clone(options), kgo.SeedBrokers(target...), kgo.RequestTimeoutOverhead(surveyMax/3), kgo.DisableClientMetrics())...)
	if err != nil {
		return f, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	versions, err := admin.ApiVersions(ctx)
	if err != nil {
		return f, fmt.Errorf("no broker responds at %s: %w", strings.Join(target, ","), err)
	}
	f.ConsumerGroups, f.StreamsGroups, f.ShareGroups = true, true, true
	for _, broker := range versions {
		if broker.Err != nil {
			return f, fmt.Errorf("node %d of %s does not respond: %w", broker.NodeID, strings.Join(target, ","), broker.Err)
		}
		has := func(request kmsg.Request) bool {
			_, ok := broker.KeyMaxVersion(request.Key())
			return ok
		}
		f.ConsumerGroups = f.ConsumerGroups && has(&kmsg.ConsumerGroupHeartbeatRequest{})
		f.StreamsGroups = f.StreamsGroups && has(&kmsg.StreamsGroupHeartbeatRequest{})
		f.ShareGroups = f.ShareGroups && has(&kmsg.ShareFetchRequest{})
	}
	f.Nodes = min(len(versions), foreignNodesMax)
	for node := range versions {
		f.SessionMin = max(f.SessionMin, sessionMin(ctx, admin, node))
	}
	return f, nil
}

// sessionMin returns a broker's minimum group session timeout, or zero if it does not report one.
func sessionMin(ctx context.Context, admin *kadm.Client, node int32) time.Duration {
	responses, err := admin.DescribeBrokerConfigs(ctx, node)
	if err != nil {
		return 0
	}
	for _, response := range responses {
		for _, config := range response.Configs {
			if ms, err := strconv.Atoi(config.MaybeValue()); err == nil && config.Key == "group.min.session.timeout.ms" {
				return time.Duration(ms) * time.Millisecond
			}
		}
	}
	return 0
}
