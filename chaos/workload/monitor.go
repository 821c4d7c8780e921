package workload

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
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
	choices := append(queries(0), func(ctx context.Context, admin *kadm.Client) {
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
				query(requestLimit(0).queryGroups)
				query(queryEndOffsets)
				pause.For(ctx, electionPause)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// queries returns the requests that a monitor chooses from.
func queries(limit requestLimit) []func(context.Context, *kadm.Client) {
	return []func(context.Context, *kadm.Client){
		queryEndOffsets,
		queryStableOffsets,
		func(ctx context.Context, admin *kadm.Client) { _, _ = admin.ListStartOffsets(ctx) },
		limit.queryGroups,
		limit.queryTransactions,
	}
}

// requestLimit is the cluster's socket.request.max.bytes, or 0 if no request can exceed it. A broker
// closes the connection after a larger request, which a client then repeats until it times out.
type requestLimit int

// The upper bounds of what a request needs in addition to the IDs that it names.
const headerBytes, bytesPerID = 256, 16

// batches splits IDs so that each batch fits into a request. It omits those that fit into none, which a
// tenant has registered while a fault had raised the limit.
func (limit requestLimit) batches(ids []string) (batches [][]string) {
	space := 0
	for _, id := range ids {
		size := len(id) + bytesPerID
		if limit > 0 && headerBytes+size > int(limit) {
			continue
		}
		if batches == nil || limit > 0 && size > space {
			batches, space = append(batches, nil), int(limit)-headerBytes
		}
		batches[len(batches)-1], space = append(batches[len(batches)-1], id), space-size
	}
	return batches
}

func (limit requestLimit) queryTransactions(ctx context.Context, admin *kadm.Client) {
	listed, _ := admin.ListTransactions(ctx, nil, nil) // it has those of the brokers that responded
	for _, ids := range limit.batches(listed.TransactionalIDs()) {
		_, _ = admin.DescribeTransactions(ctx, ids...)
	}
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
func (limit requestLimit) queryGroups(ctx context.Context, admin *kadm.Client) {
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return
	}
	for _, ids := range limit.batches(groups.Groups()) {
		admin.FetchManyOffsets(kadm.RequireStable(ctx), ids...)
		_, _ = admin.DescribeGroups(ctx, ids...)
		admin.FetchManyOffsets(ctx, ids...)
	}
}
