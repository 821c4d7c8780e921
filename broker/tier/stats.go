package tier

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"sync/atomic"
	"time"

	"odradek/broker/tier/store"
)

// Operation is a kind of request to the store.
type Operation int

// The operations. Operations is their number.
const (
	Put Operation = iota
	Get
	Copy
	Delete
	List
	Operations
)

func (o Operation) String() string { return [...]string{"put", "get", "copy", "delete", "list"}[o] }

// Stats describes a node's use of the store.
type Stats struct {
	// Requests and Errors count since the node started. A missing object is not an error.
	Requests, Errors               [Operations]int64
	UploadedBytes, DownloadedBytes int64
	CacheBytes                     int64
	// TieredBytes is the size of the tiered records of the partitions that the node leads.
	TieredBytes int64
	// LagBytes is the size of their records that are due for upload, and Lag is the time for which the
	// oldest of them has been due.
	LagBytes int64
	Lag      time.Duration
}

// Stats returns the current statistics.
func (n *Node) Stats() Stats {
	s := Stats{
		UploadedBytes: n.counters.uploaded.Load(), DownloadedBytes: n.counters.downloaded.Load(),
		CacheBytes: n.chunks.size() + n.indexes.size(),
	}
	for op := range Operations {
		s.Requests[op], s.Errors[op] = n.counters.requests[op].Load(), n.counters.errors[op].Load()
	}
	for _, l := range n.allLeaders() {
		l.mu.Lock()
		s.TieredBytes += l.tieredBytes
		s.LagBytes += l.lagBytes
		if l.lagBytes > 0 {
			s.Lag = max(s.Lag, time.Since(l.lagSince))
		}
		l.mu.Unlock()
	}
	return s
}

// Problem is a partition whose last attempt to upload, apply retention or delete objects failed.
type Problem struct {
	Topic     string
	Partition int32
	Err       error
	// Since is the time of the first failure after the last success.
	Since time.Time
}

// Problems returns the problems of the partitions that the node leads.
func (n *Node) Problems() (problems []Problem) {
	for _, l := range n.allLeaders() {
		l.mu.Lock()
		if l.failure != nil {
			problems = append(problems, Problem{l.topic, l.partition.Index, l.failure, l.failingSince})
		}
		l.mu.Unlock()
	}
	return problems
}

type counters struct {
	requests, errors     [Operations]atomic.Int64
	uploaded, downloaded atomic.Int64
	failures             failures
}

// isFailure reports whether a request has failed because of the store.
func isFailure(err error) bool {
	return err != nil && err != io.EOF && !errors.Is(err, store.ErrNotFound) && !errors.Is(err, context.Canceled)
}

// count counts a request that has ended, and returns its error.
func (c *counters) count(op Operation, key string, err error) error {
	c.requests[op].Add(1)
	return c.finish(op, key, err)
}

// finish notes the outcome of a request, and returns its error.
func (c *counters) finish(op Operation, key string, err error) error {
	if isFailure(err) {
		c.errors[op].Add(1)
	}
	c.failures.record(op, key, err)
	return err
}

// countedStore counts the requests to a store.
type countedStore struct {
	store    store.Store
	counters *counters
}

func (s countedStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	err := s.store.Put(ctx, key, body, size)
	if err == nil {
		s.counters.uploaded.Add(size)
	}
	return s.counters.count(Put, key, err)
}

func (s countedStore) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	body, err := s.store.Get(ctx, key, offset, length)
	if err != nil {
		return nil, s.counters.count(Get, key, err)
	}
	s.counters.requests[Get].Add(1)
	return &countedBody{ReadCloser: body, counters: s.counters, key: key}, nil
}

// countedBody finishes its request when it is closed.
type countedBody struct {
	io.ReadCloser
	counters *counters
	key      string
	err      error // the first one of Read
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.counters.downloaded.Add(int64(n))
	b.err = cmp.Or(b.err, err)
	return n, err
}

func (b *countedBody) Close() error {
	_ = b.counters.finish(Get, b.key, b.err) // Read has returned it
	return b.ReadCloser.Close()
}

func (s countedStore) Copy(ctx context.Context, from, to string) error {
	return s.counters.count(Copy, to, s.store.Copy(ctx, from, to))
}

func (s countedStore) Delete(ctx context.Context, key string) error {
	return s.counters.count(Delete, key, s.store.Delete(ctx, key))
}

func (s countedStore) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		s.counters.requests[List].Add(1)
		var last error
		for object, err := range s.store.List(ctx, prefix) {
			if last = err; !yield(object, err) {
				break
			}
		}
		_ = s.counters.finish(List, prefix, last) // it was yielded
	}
}

func (s countedStore) Prefixes(ctx context.Context, prefix string) ([]string, error) {
	names, err := s.store.Prefixes(ctx, prefix)
	return names, s.counters.count(List, prefix, err)
}
