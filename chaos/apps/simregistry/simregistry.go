// Package simregistry provides the schema registry of simulations. It is the brokers' REST API with
// its schemas in memory, because a simulated broker has no HTTP server. It is a package of its own so
// that odradek-sim need not compile the registry and the native broker.
package simregistry

import (
	"log/slog"
	"net/http"
	"time"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/server"
	"odradek/internal/node/web"
	"odradek/internal/registry"
	"odradek/internal/registry/rest"
)

// New returns the registry of one simulation, for sim.External.
func New(now func() time.Time) (http.Handler, error) {
	logger := slog.New(slog.DiscardHandler)
	api := &rest.API{Registry: registry.InMemory(now), Logger: logger, ClusterID: func() string { return "simulated" }}
	gate := &web.Gate{Cluster: openCluster{}, Logger: logger}
	return gate.Handler([]web.Route{{Path: "/*", Access: web.Client, Handler: api, Reject: rest.WriteError}})
}

// openCluster accepts all credentials, and allows everything.
type openCluster struct{}

func (openCluster) Identify(broker.Credentials) (broker.Identity, error) {
	return broker.Identity{Principal: acl.Principal(server.Anonymous)}, nil
}

func (openCluster) Authorize(acl.Action, acl.Request) bool { return true }
