package proc

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"odradek/chaos"
	"odradek/internal/apps/external"
)

// placeholders returns the values for the commands of an instance or a dependency, which listens at an
// address.
func (a *appRun) placeholders(name, address string) chaos.Placeholders {
	return chaos.Placeholders{
		Bootstrap: strings.Join(a.seeds, ","), Instance: name, Dir: filepath.Join(a.options.Dir, name), Port: external.Port(address),
		Address: func(name string) string { return a.addresses[name] },
	}
}

// addRelays puts a relay in front of everything that an {address:NAME} names, and one in front of the
// brokers if port is not 0.
func (a *appRun) addRelays(port int) error {
	add := func(r *relay) error {
		r.links, r.owner, a.relays = a.cluster.links, a.cluster.owner, append(a.relays, r)
		return r.listen()
	}
	for _, name := range a.programs.addressed(a.plan.App, a.external) {
		r := &relay{route: a.balance(name)}
		if backend, ok := a.backends[name]; ok {
			r.route = func() (int, string) { return a.cluster.links.number(name), backend }
		} else if name == external.Registry && a.hasRegistry {
			r.route = a.cluster.balance(func(n *node) string { return n.registry })
		}
		if err := add(r); err != nil {
			return err
		}
		a.addresses[name] = r.address
	}
	if port == 0 {
		return nil
	}
	route := a.cluster.balance(func(n *node) string { return n.listeners[forClients].bound })
	return add(&relay{address: fmt.Sprintf("127.0.0.1:%d", port), route: route, observe: a.cluster.observe})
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
