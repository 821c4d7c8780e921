package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/metrics/exporter"
	"odradek/broker/secure/tlsnet"
	"odradek/internal/console"
	"odradek/internal/node/web"
	"odradek/internal/registry"
	"odradek/internal/registry/rest"
)

// httpPort serves a node's metrics, health checks, schema registry and console. It starts listening
// before the broker starts.
type httpPort struct {
	program  Program
	mirrors  *runningMirrors
	settings config.Metrics
	names    []string // the advertised host names
	logger   *slog.Logger
	broker   atomic.Pointer[broker.Broker]
	registry atomic.Pointer[rest.API] // nil until the node is part of its cluster
	console  *console.Console         // nil if the console is disabled
}

func newHTTPPort(program Program, node config.Node, logger *slog.Logger) *httpPort {
	p := &httpPort{program: program, settings: node.Metrics, logger: logger, mirrors: newRunningMirrors(node.Metrics)}
	for _, l := range node.Listeners {
		p.names = append(p.names, l.AdvertisedHost)
	}
	if node.Controller != nil {
		p.names = append(p.names, node.Controller.AdvertisedHost)
	}
	return p
}

var errStarting = errors.New("starting")

// Metrics implements exporter.Node.
func (p *httpPort) Metrics() []metrics.Series {
	if b := p.broker.Load(); b != nil {
		return append(b.Metrics(), p.mirrors.metrics()...)
	}
	return nil
}

// Unready implements exporter.Node.
func (p *httpPort) Unready() error {
	if b := p.broker.Load(); b != nil {
		return b.Unready()
	}
	return errStarting
}

// CatchingUp implements exporter.Follower.
func (p *httpPort) CatchingUp() error {
	if b := p.broker.Load(); b != nil {
		return b.CatchingUp()
	}
	return errStarting
}

// Identify implements web.Cluster.
func (p *httpPort) Identify(credentials broker.Credentials) (broker.Identity, error) {
	if b := p.broker.Load(); b != nil {
		return b.Identify(credentials)
	}
	return broker.Identity{}, errStarting
}

// Authorize implements web.Cluster.
func (p *httpPort) Authorize(action acl.Action, request acl.Request) bool {
	return p.broker.Load().Authorize(action, request) // Identify has succeeded, so the node has started
}

// Refuse implements api.Schemas. It returns the reason for rejecting each of the schemas that the
// subject does not allow. If this node has no schema registry, it rejects all of them.
func (p *httpPort) Refuse(ctx context.Context, subject string, schemas []string) (reasons map[string]string, err error) {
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
func (p *httpPort) Entrance(shown broker.Credentials) (broker.Entrance, error) {
	if b := p.broker.Load(); b != nil {
		return b.Entrance(shown)
	}
	return broker.Entrance{}, errStarting
}

// Logins implements console.Cluster.
func (p *httpPort) Logins(from broker.Credentials) broker.Logins {
	if b := p.broker.Load(); b != nil {
		return b.Logins(from)
	}
	return broker.Logins{}
}

// HostRuleBypassedBy implements console.Cluster.
func (p *httpPort) HostRuleBypassedBy(client acl.Action, via netip.Addr) *metadata.ACL {
	return p.broker.Load().HostRuleBypassedBy(client, via) // Entrance has succeeded, so the node has started
}

const (
	scrapersMax = 64 // connection limit if the port serves only metrics
	clientsMax  = 1024
)

// open serves HTTP until the returned Closer is closed. It does nothing if no address is
// configured.
func (p *httpPort) open(network env.Net) (io.Closer, error) {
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
	provider, err := tlsnet.HTTPTransport(p.settings.OpenID.TLS, p.logger)
	if err != nil {
		return nil, fmt.Errorf("the console's identity provider: %w", err)
	}
	handler, err := p.gate(address).Handler(p.routes(provider))
	if err != nil {
		return nil, err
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
		return web.Serve(listener, handler, scrapersMax, p.logger), nil
	}
	p.announce(listener.Addr(), isOpen)
	return web.Serve(listener, handler, clientsMax, p.logger), nil
}

// announce logs the URLs of the schema registry and the console.
func (p *httpPort) announce(address net.Addr, isOpen bool) {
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

// gate returns the access control for a port that listens on address.
func (p *httpPort) gate(address string) *web.Gate {
	host, _, _ := net.SplitHostPort(address)
	machine, _ := os.Hostname()
	g := &web.Gate{Cluster: p, Logger: p.logger, Names: slices.Concat([]string{host, machine}, p.names, p.settings.AllowedHosts)}
	for _, text := range p.settings.TrustedProxies {
		proxies, _ := acl.ParseHost(text) // the configuration has been validated
		g.TrustedProxies = append(g.TrustedProxies, proxies)
	}
	return g
}

// routes returns all routes of the HTTP port. provider is the transport for the console's requests
// to its OpenID identity provider.
func (p *httpPort) routes(provider http.RoundTripper) []web.Route {
	var routes []web.Route
	exported := exporter.Handler(p, p.logger)
	for _, path := range []string{"/metrics", "/healthz", "/readyz"} {
		routes = append(routes, web.Route{Method: http.MethodGet, Path: path, Access: web.Public, Handler: exported})
	}
	var schemas http.Handler
	if p.settings.SchemaRegistry {
		schemas = http.HandlerFunc(p.serveRegistry)
	}
	if p.settings.Console {
		p.console = console.New(console.Options{
			Cluster: p, Schemas: schemas, Logger: p.logger, Version: p.program.Version, Examine: p.program.Examine,
			OpenID: p.settings.OpenID, ProviderTransport: provider,
		})
		routes = append(routes, p.console.Routes()...)
	}
	if schemas == nil {
		return routes
	}
	paths := []string{"/"}
	for _, path := range rest.Paths {
		paths = append(paths, path, path+"/*")
	}
	for _, path := range paths {
		routes = append(routes, web.Route{Path: path, Access: web.Client, Handler: schemas, Reject: rest.WriteError})
	}
	return routes
}

// serveRegistry serves the schema registry once the node has joined its cluster.
func (p *httpPort) serveRegistry(w http.ResponseWriter, r *http.Request) {
	if api := p.registry.Load(); api != nil {
		api.ServeHTTP(w, r)
		return
	}
	rest.WriteError(w, r, http.StatusServiceUnavailable, registry.ErrStarting.Error())
}

// join starts the services that need a running cluster, and returns a function that stops them.
func (p *httpPort) join(b *broker.Broker) (leave func()) {
	end := func() {}
	if p.console != nil {
		end = p.console.Close
	}
	if !p.settings.SchemaRegistry {
		return end
	}
	r := registry.Open(web.ClientOptions(b.Membership()), int(p.settings.SchemaReplicationFactor), p.logger)
	p.registry.Store(&rest.API{Registry: r, Record: b.Record, Logger: p.logger, Version: p.program.Version, ClusterID: func() string { return b.Controller().Image().ClusterID }})
	return func() {
		end()
		r.Close()
	}
}

// Routes returns every route that a node can serve, so that their access rules can be audited.
func Routes() []web.Route {
	return (&httpPort{settings: config.Metrics{SchemaRegistry: true, Console: true}, logger: slog.New(slog.DiscardHandler)}).routes(nil)
}
