package remote

import (
	"context"
	"log/slog"
	"net"

	"odradek/broker/base/names"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
)

// cachingNet lets a long-running command, such as a mirror, reconnect while name resolution fails.
type cachingNet struct {
	env.Net
	cache *names.Cache
}

func newCachingNet() cachingNet {
	system := osenv.New().Net
	return cachingNet{system, &names.Cache{Lookup: net.DefaultResolver.LookupHost, Connect: system.Dial, Logger: slog.New(slog.DiscardHandler)}}
}

func (n cachingNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.cache.Dial(ctx, address)
}
