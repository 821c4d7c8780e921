package proc

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"odradek/chaos"
	"odradek/chaos/apps/external"
)

// placeholders returns the values for the commands of an instance or a dependency, which listens at an
// address.
func (a *appRun) placeholders(name, address string) external.Placeholders {
	return external.Placeholders{
		Placeholders: chaos.Placeholders{
			Bootstrap: strings.Join(a.seeds, ","), Instance: name, Dir: filepath.Join(a.options.Dir, name), Port: external.Port(address),
			Address: func(name string) string { return a.addresses[name] },
		},
		CA: filepath.Join(a.options.Dir, caFile), LocalPort: func(name string) string { return external.Port(a.addresses[name]) },
	}
}

// fixedAddresses returns the loopback addresses at which the user expects to reach the brokers.
func (o *AppOptions) fixedAddresses() (addresses []string) {
	for _, address := range o.External.HostAddresses(o.Plan.App) {
		addresses = append(addresses, "127.0.0.1:"+external.Port(address))
	}
	if o.Port != 0 {
		addresses = append(addresses, "127.0.0.1:"+strconv.Itoa(o.Port))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// addRelays puts a relay in front of everything that an {address:NAME} names, and one in front of the
// brokers for each of the cluster's fixed addresses.
func (a *appRun) addRelays() error {
	add := func(r *relay) error {
		r.links, r.owner, a.relays = a.cluster.links, a.cluster.owner, append(a.relays, r)
		return r.listen()
	}
	toBrokers := func(address string) *relay {
		route := a.cluster.balance(func(n *node) string { return n.listeners[forClients].bound })
		return &relay{address: address, route: route, observe: a.cluster.observe, security: a.security}
	}
	for _, name := range a.programs.addressed(a.plan.App, a.external) {
		r := &relay{route: a.balance(name)}
		switch backend, ok := a.backends[name]; {
		case ok:
			r.route = func() (int, string) { return a.cluster.links.number(name), backend }
			if slices.ContainsFunc(a.external.Sinks, func(s external.Sink) bool { return s.Name == name }) {
				r.security, r.address = a.security, "127.0.0.1:"+strconv.Itoa(a.external.FixedPort(name))
			} else {
				r.filter = a.followExchange
			}
		case name == external.Brokers:
			r = toBrokers("")
		case name == external.Registry && a.hasRegistry:
			r.route, r.security = a.cluster.balance(func(n *node) string { return n.registry }), a.security
		}
		if err := add(r); err != nil {
			return fmt.Errorf("the address of %s is not available: %w", name, err)
		}
		a.addresses[name] = r.address
	}
	for _, address := range a.fixedAddresses {
		if err := add(toBrokers(address)); err != nil {
			return fmt.Errorf("a fixed address of the cluster is not available: %w", err)
		}
	}
	return nil
}

// inTurn returns a function that selects the running targets in turn, or any if none is running.
func inTurn[T any](targets []T, running func(T) bool) func() T {
	var turns atomic.Uint64
	return func() (target T) {
		for range targets {
			if target = targets[turns.Add(1)%uint64(len(targets))]; running(target) {
				break
			}
		}
		return target
	}
}

// balance returns the route to an instance, or to the instances of a service.
func (a *appRun) balance(name string) func() (int, string) {
	targets := slices.DeleteFunc(slices.Clone(a.instances), func(in *instance) bool { return in.Name != name && in.Service.Name != name })
	next := inTurn(targets, func(in *instance) bool { return in.process.Load() != nil })
	return func() (int, string) {
		in := next()
		return a.cluster.links.number(in.Name), in.address
	}
}

// balance returns the route to one address of each node.
func (c *cluster) balance(address func(*node) string) func() (int, string) {
	next := inTurn(c.children.all, func(n *node) bool { return n.pid() != 0 })
	return func() (int, string) {
		n := next()
		return n.number, address(n)
	}
}

// awaitRegistry waits until every node that has a schema registry serves it.
func (c *cluster) awaitRegistry(ctx context.Context) error {
	transport := &http.Transport{DisableKeepAlives: true}
	for _, n := range c.children.all {
		if n.registry == "" {
			continue
		}
		request, err := http.NewRequest(http.MethodGet, "http://"+n.registry+"/subjects", nil)
		if err != nil {
			return err
		}
		if login := c.app.external.Login; login != nil {
			request.SetBasicAuth(login.User, login.Password)
		}
		if err := awaitSuccess(ctx, func() error {
			if status, failure := roundTrip(ctx, transport, request); status != http.StatusOK {
				return fmt.Errorf("the schema registry of node %d did not start (status %d) %s", n.number, status, failure)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}
