package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
)

// Leader is a partition's replica on this broker. Its methods fail unless it leads.
type Leader interface {
	// Offsets returns the last stable offset, and a high watermark that is at least as recent.
	Offsets() (lastStable, highWatermark int64, err error)
	// Flush uploads the records below the last stable offset, and returns the offset before which all
	// records are tiered. It fails if the store has lost some.
	Flush(ctx context.Context) (end int64, err error)
	// VerifyAndFlush is like Flush, but downloads the records to find out.
	VerifyAndFlush(ctx context.Context) (end int64, err error)
}

// flushRequest is the body of backuprpc.Flush.
type flushRequest struct {
	Partitions      []partitionKey `json:"partitions"`
	Timeout         time.Duration  `json:"timeout_ns"`
	TransactionWait time.Duration  `json:"transaction_wait_ns"`
	ReadBack        bool           `json:"read_back,omitempty"`
	// Suspects are the partitions that are read back even without ReadBack.
	Suspects []partitionKey `json:"suspects,omitempty"`
}

func (r *flushRequest) readsBack(key partitionKey) bool {
	return r.ReadBack || slices.Contains(r.Suspects, key)
}

// uploadResult is the result of backuprpc.Flush for a partition.
type uploadResult struct {
	// Unstable counts the offsets that were not uploaded because a transaction stayed open.
	Unstable int64 `json:"unstable"`
	// ReadBack confirms that the records were read back. Only release 0.8.0 checks it.
	ReadBack bool `json:"read_back,omitempty"`
	failure
}

var (
	errNoReadBack = errors.New("its release can't read records back")
	errOtherStore = errors.New("its remote.log.storage.url differs from that of the broker that saves the backup")
)

// flushAll makes the leaders of the tiered partitions in img check the store and upload their records.
func (s *Service) flushAll(ctx context.Context, img *metadata.Image, o Options, pending *atomic.Int64) map[partitionKey]uploadResult {
	var keys []partitionKey
	layers := s.cfg.Layers(img)
	for topic := range img.AllTopics() {
		if t := layers.Topic(img.TopicConfig(topic.Name)); t.Tiered && topic.Name != metadata.SchemasTopic {
			keys = append(keys, keysOf(topic)...)
		}
	}
	pending.Store(int64(len(keys)))
	defer pending.Store(0)
	suspects := s.collectSuspects(ctx, img)
	deadline := time.Now().Add(cmp.Or(o.UploadTimeout, DefaultUploadTimeout))
	// The leaders stop at the deadline, and report which of their partitions have finished.
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return forLeaders(ctx, s, keys, func(_ context.Context, node int32, keys []partitionKey) ([]uploadResult, error) {
		if !s.sharesStore(node) {
			return nil, errOtherStore
		}
		ctx, cancel := context.WithDeadline(s.ctx, deadline.Add(patience))
		defer cancel()
		req := flushRequest{Partitions: keys, Timeout: time.Until(deadline), TransactionWait: o.TransactionWait, ReadBack: o.ReadBack}
		req.Suspects = slices.DeleteFunc(slices.Clone(keys), func(key partitionKey) bool { return !suspects[key] })
		results, err := call[[]uploadResult](ctx, s, node, backuprpc.Flush, req)
		for _, result := range results {
			if !result.failed() {
				pending.Add(-1)
			}
		}
		return results, err
	}, func(err error) uploadResult { return uploadResult{failure: failure{err.Error()}} })
}

// sharesStore reports false if a broker is known to have another store than this one.
func (s *Service) sharesStore(node int32) bool {
	brokers := s.cfg.Controller.Image().Brokers
	own, other := brokers[s.cfg.NodeID], brokers[node]
	return own == nil || other == nil || other.Store() == "" || own.Store() == other.Store()
}

func (s *Service) flushLocal(ctx context.Context, req flushRequest) ([]uploadResult, error) {
	if s.cfg.Store == nil {
		return nil, errNoStore
	}
	ctx, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	results := make([]uploadResult, len(req.Partitions))
	var flushes sync.WaitGroup
	for i, key := range req.Partitions {
		leader, err := s.cfg.Leader(metadata.UUID(key.Topic), key.Index)
		if err != nil {
			results[i].Error = err.Error()
			continue
		}
		flushes.Go(func() { results[i] = flush(ctx, leader, min(req.TransactionWait, req.Timeout/2), req.readsBack(key)) })
	}
	flushes.Wait()
	return results, nil
}

func flush(ctx context.Context, leader Leader, transactionWait time.Duration, readBack bool) uploadResult {
	wanted, err := awaitTransactions(ctx, leader, transactionWait)
	var end int64
	if err == nil && readBack {
		end, err = leader.VerifyAndFlush(ctx)
	} else if err == nil {
		end, err = leader.Flush(ctx)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the upload did not finish in time: %w", err)
	}
	if err != nil {
		return uploadResult{failure: failure{strings.ReplaceAll(err.Error(), "\n", "; ")}}
	}
	return uploadResult{Unstable: max(wanted-end, 0), ReadBack: readBack}
}

// transactionPoll is the interval at which the last stable offset is checked.
const transactionPoll = 20 * time.Millisecond

// awaitTransactions returns an offset below which every transaction that has records now has its
// marker. It waits up to limit for that offset to become stable.
//
// That takes two steps. When the last stable offset reaches the first high watermark, these
// transactions have ended, but their markers may follow the first record of a newer transaction. An
// upload would stop there, and a restore would abort them.
func awaitTransactions(ctx context.Context, leader Leader, limit time.Duration) (wanted int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stable, highWatermark, err := leader.Offsets()
	for range 2 {
		wanted = highWatermark
		for err == nil && stable < wanted {
			if !pause.For(ctx, transactionPoll) {
				return wanted, nil
			}
			stable, highWatermark, err = leader.Offsets()
		}
	}
	return wanted, err
}
