package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/link"
	"odradek/broker/protocol/private"
	"odradek/broker/wire"
)

const (
	// patience is how long a partition may keep failing before a backup continues without it. It
	// exceeds the time in which a broker's failure is detected and its partitions get new leaders.
	patience = 15 * time.Second
	// retryPause is the delay between attempts.
	retryPause = 250 * time.Millisecond
	// readTimeout limits the time for reading all group offsets, or all schemas.
	readTimeout = time.Minute
)

// partitionKey identifies a partition.
type partitionKey struct {
	Topic TopicID `json:"topic"`
	Index int32   `json:"index"`
}

// failure is embedded in the result for a partition.
type failure struct {
	Error string `json:"error,omitempty"`
}

func (f failure) failed() bool { return f.Error != "" }

// forLeaders calls ask once for each broker that leads some of the partitions, concurrently. ask
// returns a result for each partition. Partitions that fail are tried again, at their current
// leaders. The result of one that keeps failing is its last one, or is made by fail.
func forLeaders[R interface{ failed() bool }](ctx context.Context, s *Service, keys []partitionKey,
	ask func(ctx context.Context, node int32, keys []partitionKey) ([]R, error), fail func(error) R,
) map[partitionKey]R {
	results := map[partitionKey]R{}
	var giveUp time.Time
	for {
		img := s.cfg.Controller.Image()
		byLeader := map[int32][]partitionKey{}
		for _, key := range keys {
			if p := img.TopicByID(metadata.UUID(key.Topic)).Partition(key.Index); p == nil {
				delete(results, key) // the topic was deleted
			} else {
				byLeader[p.Leader] = append(byLeader[p.Leader], key)
			}
		}
		var mu sync.Mutex
		var calls sync.WaitGroup
		for _, node := range slices.Sorted(maps.Keys(byLeader)) {
			calls.Go(func() {
				led := byLeader[node]
				list, err := askLeader(ctx, node, led, ask)
				if err != nil {
					list = slices.Repeat([]R{fail(err)}, len(led))
				}
				mu.Lock()
				defer mu.Unlock()
				for i, key := range led {
					results[key] = list[i]
				}
			})
		}
		calls.Wait()
		keys = slices.DeleteFunc(keys, func(key partitionKey) bool { return !results[key].failed() })
		if giveUp.IsZero() {
			giveUp = time.Now().Add(patience)
		}
		if len(keys) == 0 || time.Now().After(giveUp) || !pause.For(ctx, retryPause) {
			return results
		}
	}
}

func askLeader[R any](ctx context.Context, node int32, keys []partitionKey, ask func(context.Context, int32, []partitionKey) ([]R, error)) ([]R, error) {
	if node == metadata.NoLeader {
		return nil, errNoLeader
	}
	results, err := ask(ctx, node, keys)
	if err == nil && len(results) != len(keys) {
		err = fmt.Errorf("%d results for %d partitions", len(results), len(keys))
	}
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	return results, nil
}

var (
	errNoLeader = errors.New("the partition has no leader")
	errFenced   = errors.New("the node is down")
)

// call executes an operation on a broker.
func call[Response any](ctx context.Context, s *Service, node int32, op backuprpc.Operation, req any) (result Response, err error) {
	body, err := json.Marshal(req)
	if err != nil {
		return result, err
	}
	if node == s.cfg.NodeID {
		if body, err = s.Handle(ctx, op, body); err != nil {
			return result, err
		}
		err = json.Unmarshal(body, &result)
		return result, err
	}
	err = s.withConn(ctx, node, func(ctx context.Context, conn *wire.Conn) error {
		resp, err := conn.Do(ctx, backuprpc.Request(op, body))
		if err != nil {
			return err
		}
		return decodeResult(resp, &result)
	})
	return result, err
}

func decodeResult(resp kmsg.Response, result any) error {
	body, err := backuprpc.Result(resp.(*kmsg.AlterReplicaLogDirsResponse))
	if err != nil {
		return err
	}
	return json.Unmarshal(body, result)
}

// withConn calls use with a connection to a broker. It cancels the call when that broker is fenced
// or restarts, because the response may then never arrive.
func (s *Service) withConn(ctx context.Context, node int32, use func(context.Context, *wire.Conn) error) error {
	b := s.cfg.Controller.Image().Brokers[node]
	if b == nil {
		return errFenced
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for pause.For(ctx, retryPause) {
			if img := s.cfg.Controller.Image(); !img.Alive(node) || img.Brokers[node].Epoch != b.Epoch {
				cancel(errFenced)
			}
		}
	})
	l := link.Link{Net: s.cfg.Net, ClientID: private.Backup.ClientID(s.cfg.NodeID), DialTimeout: patience}
	defer l.Close()
	return l.Use(ctx, link.Address(b), func(conn *wire.Conn) error { return use(ctx, conn) })
}
