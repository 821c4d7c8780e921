package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metrics"
	"odradek/broker/metrics/exporter"
	"odradek/broker/secure/tlsnet"
	"odradek/internal/console"
	"odradek/internal/registry"
	"odradek/internal/registry/rest"
	"odradek/internal/web"
)

// port is a node's HTTP port. It is open before the node has started.
type port struct {
	settings config.Metrics
	logger   *slog.Logger
	started  atomic.Pointer[broker.Broker]
	registry atomic.Pointer[rest.API] // nil until the node is part of its cluster
	console  *console.Console         // nil when it is switched off
}

var errStarting = errors.New("starting")

// Metrics implements exporter.Node.
func (p *port) Metrics() []metrics.Series {
	if b := p.started.Load(); b != nil {
		return b.Metrics()
	}
	return nil
}

// Unready implements exporter.Node.
func (p *port) Unready() error {
	if b := p.started.Load(); b != nil {
		return b.Unready()
	}
	return errStarting
}

// CatchingUp implements exporter.Follower.
func (p *port) CatchingUp() error {
	if b := p.started.Load(); b != nil {
		return b.CatchingUp()
	}
	return errStarting
}

// Authenticate implements web.Cluster.
func (p *port) Authenticate(shown broker.Credentials) (acl.Principal, error) {
	if b := p.started.Load(); b != nil {
		return b.Authenticate(shown)
	}
	return acl.Principal{}, errStarting
}

// Authorize implements web.Cluster.
func (p *port) Authorize(action acl.Action, request acl.Request) bool {
	return p.started.Load().Authorize(action, request) // Authenticate has let its request in
}

// Refuse implements api.Schemas.
func (p *port) Refuse(ctx context.Context, subject string, schemas []string) (reasons map[string]string, err error) {
	if api := p.registry.Load(); api != nil {
		return api.Registry.Refuse(ctx, subject, schemas)
	}
	if p.settings.SchemaRegistry {
		return nil, errStarting
	}
	reasons = map[string]string{}
	for _, each := range schemas {
		reasons[each] = "The topic asks for schemas, and its leader has no schema registry: set schema.registry.enable"
	}
	return reasons, nil
}

// Entrance implements console.Cluster.
func (p *port) Entrance(shown broker.Credentials) (broker.Entrance, error) {
	if b := p.started.Load(); b != nil {
		return b.Entrance(shown)
	}
	return broker.Entrance{}, errStarting
}

// Logins implements console.Cluster.
func (p *port) Logins(from broker.Credentials) broker.Logins {
	if b := p.started.Load(); b != nil {
		return b.Logins(from)
	}
	return broker.Logins{}
}

const (
	scrapersMax = 64 // connections while the port is for metrics only
	clientsMax  = 1024
)

// open serves HTTP clients until the result is closed, if the configuration says where.
func (p *port) open(network env.Net) (io.Closer, error) {
	address, isOpen := p.settings.Address()
	if address == "" {
		return io.NopCloser(nil), nil
	}
	if p.settings.TLS != nil {
		encrypted, err := tlsnet.Open(network, *p.settings.TLS, p.logger.With("listener", "HTTP"))
		if err != nil {
			return nil, fmt.Errorf("metrics.listen: %w", err)
		}
		network = encrypted
	}
	listener, err := network.Listen(address)
	if err != nil {
		return nil, fmt.Errorf("metrics.listen: %w", err)
	}
	p.logger.Info("metrics can be read", "address", listener.Addr())
	if isOpen {
		p.logger.Warn("everyone who can reach this address can read the metrics, which name topics and consumer groups", "address", listener.Addr())
	}
	if !p.settings.ForClients() {
		return web.Serve(listener, exporter.Handler(p, p.logger), scrapersMax, p.logger), nil
	}
	p.announce(listener.Addr(), isOpen)
	return web.Serve(listener, p.handler(), clientsMax, p.logger), nil
}

// announce says where clients find what the port has beside metrics.
func (p *port) announce(address net.Addr, isOpen bool) {
	url := "http://" + address.String()
	if p.settings.TLS != nil {
		url = "https://" + address.String()
	}
	if p.settings.SchemaRegistry {
		p.logger.Info("schema registry", "url", url)
	}
	if p.settings.Console {
		p.logger.Info("console", "url", url+console.Path)
	}
	if isOpen && p.settings.TLS == nil {
		p.logger.Warn("clients of this address send their passwords unencrypted: begin metrics.listen with https://", "address", address)
	}
}

// handler serves what the port has beside metrics.
func (p *port) handler() http.Handler {
	exported, registered := exporter.Handler(p, p.logger), http.Handler(nil)
	if p.settings.SchemaRegistry {
		registered = p.registryHandler()
	}
	if p.settings.Console {
		p.console = console.New(console.Options{
			Cluster: p, Schemas: registered, Logger: p.logger, Version: version, Examine: examine, IsEncrypted: p.settings.TLS != nil, OpenID: p.settings.OpenID,
		})
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		below := func(path string) bool { return r.URL.Path == path || strings.HasPrefix(r.URL.Path, path+"/") }
		switch {
		case p.console != nil && below(console.Path):
			p.console.ServeHTTP(w, r)
		case p.console != nil && r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html"): // somebody with a browser
			http.Redirect(w, r, console.Path+"/", http.StatusFound)
		case registered != nil && (r.URL.Path == "/" || slices.ContainsFunc(rest.Paths, below)):
			registered.ServeHTTP(w, r)
		default:
			exported.ServeHTTP(w, r)
		}
	})
}

// registryHandler serves the schema registry to the cluster's users.
func (p *port) registryHandler() http.Handler {
	guard := web.Guard{Cluster: p, Logger: p.logger, Refuse: rest.Refuse}
	return guard.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if api := p.registry.Load(); api != nil {
			api.ServeHTTP(w, r)
			return
		}
		rest.Refuse(w, r, http.StatusServiceUnavailable, registry.ErrStarting.Error())
	}))
}

// join opens what needs the node's cluster, and returns what closes it.
func (p *port) join(b *broker.Broker) (leave func()) {
	end := func() {}
	if p.console != nil {
		end = p.console.Close
	}
	if !p.settings.SchemaRegistry {
		return end
	}
	r := registry.Open(web.ClientOptions(b.Membership()), int(p.settings.SchemaReplicationFactor), p.logger)
	p.registry.Store(&rest.API{Registry: r, Logger: p.logger, Version: version, ClusterID: func() string { return b.Controller().Image().ClusterID }})
	return func() {
		end()
		r.Close()
	}
}
