package workload

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/internal/base/pause"
)

// A new leader may briefly have stale offsets, so monitors query it several times right after an
// election.
const (
	electionQueries = 4
	electionPause   = 20 * time.Millisecond
)

// searchAgeMax is how far back a monitor searches by time. Recent records may be in open transactions.
const searchAgeMax = time.Second

// monitor polls the cluster until ctx is done, and immediately after each election. It checks
// nothing and ignores errors, because the simulator verifies all responses of brokers.
func monitor(ctx context.Context, p *Process, plan chaos.Monitor, seed uint64) error {
	client, err := p.client(kgo.RequestRetries(1))
	if err != nil {
		return err
	}
	defer client.Close()
	random, admin := rand.New(rand.NewPCG(seed, 11)), newAdmin(client)
	query := func(query func(context.Context, *kadm.Client)) {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		query(limited, admin)
	}
	choices := append(slices.Clone(queries), func(ctx context.Context, admin *kadm.Client) {
		searchCommitted(ctx, client, admin, time.Now().Add(-time.Duration(random.Int64N(int64(searchAgeMax)))))
		queryStableOffsets(ctx, admin)
	})
	for {
		select {
		case <-time.After(time.Duration(random.ExpFloat64() * float64(plan.Every))):
			query(choices[random.IntN(len(choices))])
		case <-p.Elections:
			for range electionQueries {
				query(queryStableOffsets)
				query(queryGroups)
				query(queryEndOffsets)
				pause.For(ctx, electionPause)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// queries are the requests that a monitor chooses from.
var queries = []func(context.Context, *kadm.Client){
	queryEndOffsets,
	queryStableOffsets,
	func(ctx context.Context, admin *kadm.Client) { _, _ = admin.ListStartOffsets(ctx) },
	queryGroups,
	func(ctx context.Context, admin *kadm.Client) { _, _ = admin.DescribeTransactions(ctx) },
}

func queryEndOffsets(ctx context.Context, admin *kadm.Client) { _, _ = admin.ListEndOffsets(ctx) }
func queryStableOffsets(ctx context.Context, admin *kadm.Client) {
	_, _ = admin.ListCommittedOffsets(ctx)
}

// searchCommitted looks up a time in every partition with read_committed, which kadm cannot do.
func searchCommitted(ctx context.Context, client *kgo.Client, admin *kadm.Client, since time.Time) {
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = 1
	for _, topic := range topics.Sorted() {
		requested := kmsg.ListOffsetsRequestTopic{Topic: topic.Topic}
		for _, p := range topic.Partitions.Sorted() {
			part := kmsg.NewListOffsetsRequestTopicPartition()
			part.Partition, part.CurrentLeaderEpoch, part.Timestamp = p.Partition, p.LeaderEpoch, since.UnixMilli()
			requested.Partitions = append(requested.Partitions, part)
		}
		req.Topics = append(req.Topics, requested)
	}
	client.RequestSharded(ctx, req)
}

// queryGroups describes all groups and fetches their committed offsets, both with and without
// RequireStable, which exactly-once applications use.
func queryGroups(ctx context.Context, admin *kadm.Client) {
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return
	}
	admin.FetchManyOffsets(kadm.RequireStable(ctx), groups.Groups()...)
	_, _ = admin.DescribeGroups(ctx, groups.Groups()...)
	admin.FetchManyOffsets(ctx, groups.Groups()...)
}
