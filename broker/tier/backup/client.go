package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/backuprpc"
)

// Now makes a cluster write a backup, and returns what it covers. A backup that lacks some
// partitions is not an error: see [Report.Failures]. While uploads are in progress, progress is
// called regularly with the number of partitions that are left. It may be nil.
func Now(ctx context.Context, client *kgo.Client, o Options, progress func(pending int64)) (*Report, error) {
	req := runRequest{rand.Uint64(), o}
	for {
		resp, err := ask[runResponse](ctx, client, backuprpc.Run, req)
		if resp.Report != nil && o.ReadBack && !resp.Report.ReadBack {
			return nil, fmt.Errorf("the broker has saved a backup, but %w", errNoReadBack)
		}
		if err != nil || resp.Report != nil {
			return resp.Report, err
		}
		if progress != nil && resp.Pending > 0 {
			progress(resp.Pending)
		}
	}
}

// Describe returns what a restore must know about a cluster. It changes nothing.
func Describe(ctx context.Context, client *kgo.Client) (Cluster, error) {
	return ask[Cluster](ctx, client, backuprpc.Describe, struct{}{})
}

// ask calls the live broker with the lowest ID, which also makes the periodic backups. It retries
// while that broker is unavailable.
func ask[Response any](ctx context.Context, client *kgo.Client, op backuprpc.Operation, req any) (result Response, err error) {
	body, err := json.Marshal(req)
	if err != nil {
		return result, err
	}
	var giveUp time.Time
	for {
		var node int32
		var resp kmsg.Response
		if node, err = lowestBroker(ctx, client); err == nil {
			resp, err = client.Broker(int(node)).Request(ctx, backuprpc.Request(op, body))
		}
		if err == nil {
			if err = decodeResult(resp, &result); err == nil {
				return result, nil
			}
			if err = fmt.Errorf("node %d: %w", node, err); !errors.Is(err, kerr.BrokerNotAvailable) && !errors.Is(err, kerr.RequestTimedOut) {
				return result, err
			}
		}
		if giveUp.IsZero() {
			giveUp = time.Now().Add(patience)
		}
		if time.Now().After(giveUp) || !pause.For(ctx, retryPause) {
			return result, err
		}
	}
}

func lowestBroker(ctx context.Context, client *kgo.Client) (int32, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // no topics, whereas nil means all
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	if len(resp.Brokers) == 0 {
		return 0, kerr.BrokerNotAvailable
	}
	return slices.MinFunc(resp.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) }).NodeID, nil
}
