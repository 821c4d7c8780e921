package server

import (
	"context"
	"log/slog"

	"odradek/broker"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/open"
)

// objectStore is a node's object store.
type objectStore struct {
	store  store.Store // nil if the node has none
	node   config.Node
	logger *slog.Logger

	ready  chan struct{} // closed when broker is set, and has the cluster's metadata
	broker *broker.Broker
}

// openStore returns the store that the node's settings name. It does not access the store, so an
// outage does not prevent the node from starting.
func openStore(node config.Node, logger *slog.Logger) (s *objectStore, err error) {
	s = &objectStore{node: node, logger: logger.With("url", node.Tiering.URL), ready: make(chan struct{})}
	if node.Tiering.URL != "" {
		s.store, err = open.Store(node.Tiering.URL, open.Settings{S3: node.S3, MayCreate: s.mayCreate, Logger: s.logger})
	}
	return s, err
}

// start probes the store in the background until it works or ctx is done. The broker must be ready.
// Nodes without the broker role don't use the store.
func (s *objectStore) start(ctx context.Context, b *broker.Broker) {
	s.broker = b
	close(s.ready)
	if s.store != nil && s.node.Broker {
		go open.Await(ctx, store.WithTimeout(s.store, s.node.Tiering.Timeout), s.logger)
	}
}

// mayCreate reports whether a missing or empty directory may become a new store. Once the cluster
// has tiered records, such a directory means that this node has not mounted the store.
func (s *objectStore) mayCreate(ctx context.Context) bool {
	select {
	case <-s.ready:
	case <-ctx.Done():
		return false
	}
	for _, tier := range s.broker.Controller().Image().AllTiers() {
		if !tier.Empty() {
			return false
		}
	}
	s.logger.Info("creating the object store, because its directory is missing or empty")
	return true
}
