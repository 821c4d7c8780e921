package broker

import (
	"context"
	"net"
	"sync/atomic"

	"odradek/broker/base/names"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// cachingNet is a network that keeps the addresses of the names that it dials.
type cachingNet struct {
	env.Net
	cache *names.Cache
	image *atomic.Pointer[metadata.Image]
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
		image := new(atomic.Pointer[metadata.Image])
		image.Store(metadata.NewImage())
		b.options.Env.Net = cachingNet{inner, &names.Cache{
			Lookup: resolver.LookupHost, Connect: inner.Dial, Logger: b.loggers.Logger("server"),
			Process: func(host string) int64 { return epochOnHost(image.Load(), host) },
		}, image}
	}
}

// epochOnHost returns the latest broker epoch among a host's unfenced nodes, or 0.
func epochOnHost(img *metadata.Image, host string) (epoch int64) {
	for _, node := range img.Brokers {
		if !node.Fenced && (node.Host == host || controllerHost(node) == host) {
			epoch = max(epoch, node.Epoch)
		}
	}
	return epoch
}

func controllerHost(node *metadata.Broker) string {
	host, _, _ := net.SplitHostPort(node.ControllerAddress)
	return host
}

// prefetchNames resolves the addresses of new nodes. This node may first dial them in a failover, and
// the same outage may have taken a name server.
func (b *Broker) prefetchNames(img *metadata.Image, delta *metadata.Delta) {
	network, ok := b.options.Env.Net.(cachingNet)
	if !ok {
		return
	}
	network.image.Store(img)
	for _, id := range delta.Brokers {
		if node := img.Brokers[id]; node != nil && id != b.node.ID {
			network.cache.Prefetch(controllerHost(node))
			network.cache.Prefetch(node.Host)
		}
	}
}
