package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// External holds the parts of a services file that plans do not store. Each command must have the
// form that external.GoPackage accepts, and Options.Services must have its program under the name of
// its directory.
type External struct {
	external.Config
	NewRegistry RegistryFactory // nil if the schema registry's name should not resolve
	// Serde registers Config.Schemas, and decodes records. It may be nil if there are no such schemas.
	Serde external.Serde
}

// A RegistryFactory returns the schema registry of a run, which must be deterministic and must not
// block.
type RegistryFactory func(now func() time.Time) (http.Handler, error)

// addExternal adds the machines of the app's dependencies, sinks and requests.
func (a *apps) addExternal() (err error) {
	c := a.options.External
	for command := range c.Commands() {
		if dir, _, _ := external.GoPackage(*command.Words); a.options.Services[dir] == nil {
			return fmt.Errorf("%s has no program for the command %q", command.Owner, *command.Words)
		}
	}
	if len(c.Schemas) > 0 {
		if err := a.openRegistry(); err != nil {
			return fmt.Errorf("start the schema registry: %w", err)
		}
	}
	for _, spec := range c.Dependencies {
		err = errors.Join(err, a.addDependency(spec))
	}
	for _, spec := range c.Sinks {
		err = errors.Join(err, a.addSink(spec))
	}
	for _, spec := range c.Requests {
		err = errors.Join(err, a.addRequests(spec))
	}
	return err
}

// addBuiltIn adds a machine without a process, whose sockets the simulator itself uses.
func (a *apps) addBuiltIn(name string) (*host.Node, error) {
	number := len(a.Simulation.Nodes())
	return a.Simulation.AddNode(host.NodeConfig{Name: name, IP: fmt.Sprintf("10.1.%d.%d", number>>8, number&0xff)})
}

// registryAddress returns the IP address of the schema registry, or a name that does not resolve. The
// machine is added at the first call, so that runs which do not use it do not show it.
func (a *apps) registryAddress() string {
	if a.options.External.NewRegistry == nil {
		return external.Registry
	}
	if a.registry == nil {
		if err := a.addRegistry(); err != nil {
			a.Fail(fmt.Errorf("start the schema registry: %w", err))
			return external.Registry
		}
	}
	return a.registry.IP().String()
}

// openRegistry creates the registry's API with the schemas of the inputs, unless it exists.
func (a *apps) openRegistry() (err error) {
	if a.schemas != nil {
		return nil
	}
	c := a.options.External
	a.schemas, err = c.NewRegistry(func() time.Time { return time.Unix(0, clock.Epoch+int64(a.Simulation.Now())) })
	if err != nil || len(c.Schemas) == 0 {
		return err
	}
	return c.Serde.Register(context.Background(), external.HandlerTransport(a.schemas), c.Schemas)
}

// decodeRecords decodes the records of a log that are encoded with a schema. The requests bypass the
// simulated network, so they do not affect the run.
func (a *apps) decodeRecords(log *traffic.Log) *traffic.Log {
	if serde := a.options.External.Serde; serde != nil && a.schemas != nil {
		serde.Decode(context.Background(), external.HandlerTransport(a.schemas), log.Undecoded())
	}
	return log
}

func (a *apps) addRegistry() (err error) {
	if err := a.openRegistry(); err != nil {
		return err
	}
	if a.registry, err = a.addBuiltIn("schema.registry"); err != nil { // no name in a services file has a dot
		return err
	}
	serve := func(w http.ResponseWriter, request *http.Request, _ []byte) bool {
		a.schemas.ServeHTTP(w, request)
		return true
	}
	return errors.Join(a.serveHTTP(a.registry, appPort, serve), a.serveHTTP(a.registry, registryPort, serve), a.Faults.SetLinks(chaos.Act{}))
}
