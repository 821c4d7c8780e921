package broker

import (
	"context"
	"net"

	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/internal/base/names"
)

// cachingNet is a network that keeps the addresses of the names that it dials.
type cachingNet struct {
	env.Net
	cache *names.Cache
}

func (n cachingNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.cache.Dial(ctx, address)
}

func (n cachingNet) TryWriter(conn net.Conn) func([]byte) (int, error) {
	return env.TryWriterOf(n.Net, conn)
}

func (n cachingNet) HostName(ctx context.Context) string { return env.HostNameOf(ctx, n.Net) }

// cacheNames makes all of the node's connections share one cache of addresses.
func (b *Broker) cacheNames() {
	inner := b.options.Env.Net
	if resolver, ok := inner.(env.Resolver); ok {
		b.options.Env.Net = cachingNet{inner, &names.Cache{Lookup: resolver.LookupHost, Connect: inner.Dial, Logger: b.loggers.Logger("server")}}
	}
}

// prefetchNames resolves the controller addresses of new nodes. This node may first dial them in a
// failover, and the same outage may have taken a name server.
func (b *Broker) prefetchNames(img *metadata.Image, delta *metadata.Delta) {
	network, ok := b.options.Env.Net.(cachingNet)
	for _, id := range delta.Brokers {
		if node := img.Brokers[id]; ok && node != nil && id != b.node.ID {
			host, _, _ := net.SplitHostPort(node.ControllerAddress)
			network.cache.Prefetch(host)
		}
	}
}
