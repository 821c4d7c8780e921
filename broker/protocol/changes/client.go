package changes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/backuprpc"
)

// callTimeout limits the wait for one broker.
const callTimeout = 5 * time.Second

var errUnsupported = errors.New("the broker keeps no history of changes: it is Kafka, or an older release of odradek")

// IsUnsupported reports whether a call has failed because the cluster keeps no history or topics.
func IsUnsupported(err error) bool {
	return errors.Is(err, errUnsupported) || errors.Is(err, kerr.UnsupportedVersion)
}

// Call sends a call to one broker.
func Call[Result any](ctx context.Context, broker kmsg.Requestor, op backuprpc.Operation, body any) (result Result, err error) {
	timeout := callTimeout
	if op == OpPastOffsets {
		timeout = time.Minute // it reads a log
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := backuprpc.Request(op, Encode(body)).RequestWith(ctx, broker)
	if err != nil {
		return result, err
	}
	content, err := backuprpc.Result(resp)
	if errors.Is(err, backuprpc.ErrUnsupported) {
		return result, errUnsupported
	} else if err == nil {
		err = json.Unmarshal(content, &result)
	}
	return result, err
}

// CanCall reports whether a cluster has the request that carries the calls. Some implementations of
// Kafka's protocol don't.
func CanCall(ctx context.Context, client *kgo.Client) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "odradek", "tools"
	versions, err := req.RequestWith(ctx, client)
	isCarrier := func(api kmsg.ApiVersionsResponseApiKey) bool { return api.ApiKey == kmsg.AlterReplicaLogDirs.Int16() }
	return err == nil && (versions.ErrorCode != 0 || slices.ContainsFunc(versions.ApiKeys, isCarrier)), err
}

func listBrokers(ctx context.Context, client *kgo.Client) ([]kmsg.MetadataResponseBroker, error) {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, client)
	if err != nil || len(resp.Brokers) == 0 {
		return nil, cmp.Or[error](err, kerr.BrokerNotAvailable)
	}
	return resp.Brokers, nil
}

// CallAny sends a call to one broker after another, until one accepts it or rejects it permanently.
func CallAny[Result any](ctx context.Context, client *kgo.Client, op backuprpc.Operation, body any) (result Result, err error) {
	brokers, err := listBrokers(ctx, client)
	for _, b := range brokers {
		result, err = Call[Result](ctx, client.Broker(int(b.NodeID)), op, body)
		if err == nil || errors.As(err, new(*kerr.Error)) && !kerr.IsRetriable(err) {
			break
		}
	}
	return result, err
}

// CallAll sends a call to all brokers, and returns the results by node ID. It fails only if there are
// none.
func CallAll[Result any](ctx context.Context, client *kgo.Client, op backuprpc.Operation, body any) (map[int32]Result, error) {
	brokers, err := listBrokers(ctx, client)
	results, errs := make([]Result, len(brokers)), make([]error, len(brokers))
	var calls sync.WaitGroup
	for i, b := range brokers {
		calls.Go(func() { results[i], errs[i] = Call[Result](ctx, client.Broker(int(b.NodeID)), op, body) })
	}
	calls.Wait()
	byNode := map[int32]Result{}
	for i, b := range brokers {
		if err = cmp.Or(err, errs[i]); errs[i] == nil {
			byNode[b.NodeID] = results[i]
		}
	}
	if len(byNode) == 0 {
		return nil, err
	}
	return byNode, nil
}

// Read runs a query on the history.
func Read(ctx context.Context, client *kgo.Client, q Query) (History, error) {
	return CallAny[History](ctx, client, OpHistory, q)
}
