package proc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/container"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

// addContainers creates the containers of the instances and dependencies that are images. All relays
// must have their addresses.
func (a *appRun) addContainers(ctx context.Context) (err error) {
	if len(a.external.Containers) == 0 {
		return nil
	}
	if a.engine, err = container.Open(a.options.Program); err != nil {
		return err
	}
	for _, in := range a.instances {
		if a.external.Containers[in.Service.Name] != nil {
			if err := a.addContainer(ctx, &in.machine, in.Service, a.programs[in.Service.Name].Command, in.Name); err != nil {
				return fmt.Errorf("%s: %w", in.Name, err)
			}
			in.command = in.container.Command
		}
	}
	for _, d := range a.dependencies {
		if a.external.Containers[d.Name] != nil {
			if err := a.addContainer(ctx, &d.machine, chaos.Service{Name: d.Name, Env: d.Env}, d.Command, unidentified); err != nil {
				return fmt.Errorf("dependency %s: %w", d.Name, err)
			}
		}
	}
	return nil
}

// addContainer creates the container of a machine. The relays attribute its connections to client.
func (a *appRun) addContainer(ctx context.Context, m *machine, s chaos.Service, command []string, client string) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	declared, values := a.external.Containers[s.Name], m.values
	routes, hosts := a.containerRoutes(s.Name)
	spec := container.Spec{
		Container: *declared, Name: values.Instance, Command: expandAll(values, command), Args: expandAll(values, s.Args),
		Env: environment(s, values), Hosts: hosts, Dir: values.Dir, Init: client != unidentified,
	}
	spec.Entrypoint, spec.WorkingDir = expandAll(values, declared.Entrypoint), values.Expand(declared.WorkingDir)
	spec.Volumes = []external.Volume{{Source: values.CA, Target: values.CA}}
	for _, v := range declared.Volumes {
		spec.Volumes = append(spec.Volumes, external.Volume{Source: values.Expand(v.Source), Target: v.Target})
	}
	if spec.Defaults, err = a.engine.Image(ctx, spec.Image, func() { a.notify("pulling " + spec.Image) }); err != nil {
		return err
	}
	// The image may have any user. The run's directory keeps out the other users of this machine.
	if err := errors.Join(os.Chmod(a.options.Dir, 0o700), os.Chmod(values.Dir, 0o777)); err != nil {
		return err
	}
	if m.container, err = a.engine.Create(spec); err != nil {
		return err
	}
	for inside, outside := range routes {
		if external.Port(inside) != values.Port {
			err = errors.Join(err, m.container.Route(inside, func() (net.Conn, error) { return a.dialAs(client)(ctx, "tcp", outside) }))
		}
	}
	m.faults = declared.Schedule(&a.plan, values.Instance)
	return errors.Join(err, m.container.Publish(m.address, values.Port))
}

// containerRoutes returns the relay for each address in the containers of a service or a dependency, and
// the host names of those addresses as NAME:IP.
func (a *appRun) containerRoutes(name string) (routes map[string]string, hosts []string) {
	routes = map[string]string{}
	for _, address := range a.external.Addresses {
		routes["127.0.0.1:"+external.Port(address)] = a.addresses[external.Brokers]
	}
	for _, host := range hostNames(a.external.Addresses) {
		hosts = append(hosts, host+":127.0.0.1")
	}
	for _, address := range a.seeds {
		routes[address] = address
	}
	for _, r := range a.relays {
		routes[r.address] = r.address
	}
	for i, peer := range a.external.Listeners() {
		if a.external.Resolves(name, peer) {
			ip := fmt.Sprintf("127.0.2.%d", i+1)
			routes[fmt.Sprintf("%s:%d", ip, a.external.FixedPort(peer))], hosts = a.addresses[peer], append(hosts, peer+":"+ip)
		}
	}
	return routes, hosts
}

// playContainerFaults plays the faults of a machine's container. d is nil for an instance.
func (a *appRun) playContainerFaults(ctx context.Context, m *machine, d *dependency) (err error) {
	for _, f := range m.faults {
		if err != nil || !a.sleepUntil(ctx, f.At) {
			break
		}
		switch process := m.process.Load(); {
		case process == nil || a.tap.now() >= (f.At+f.For).D(): // it is down, or its restart took long
		case f.Kind == external.Kill:
			m.process.Store(nil)
			process.freeze()
			a.recordContainerFault(ctx, m, f, func(end <-chan struct{}) {
				process.kill()
				<-end
			})
			err = d.restart(ctx)
		default:
			if failure := m.container.SetPaused(true); failure != nil { // it may be starting or exiting
				a.notifyAt(fmt.Sprintf("a pause of %s is skipped: %v", m.values.Instance, failure))
				continue
			}
			a.recordContainerFault(ctx, m, f, func(end <-chan struct{}) { process.waitUntil(end) }) // A kill ends it early.
			err = m.container.SetPaused(false)
		}
	}
	return err
}

// recordContainerFault records a fault that lasts until hold returns. end is closed when that is due.
func (a *appRun) recordContainerFault(ctx context.Context, m *machine, f external.ContainerFault, hold func(end <-chan struct{})) {
	text, index := f.Kind+" "+m.values.Instance, 0
	a.notify(fmt.Sprintf("fault %s %s for %s", f.At, text, f.For))
	a.tap.with(func(o *traffic.Observer, now time.Duration) {
		index = o.AddFault(traffic.Fault{From: now, Kind: f.Kind, Machines: []string{m.values.Instance}, Text: text})
	})
	end, cancel := a.tap.at(ctx, f.At+f.For)
	defer cancel()
	hold(end.Done())
	a.tap.with(func(o *traffic.Observer, now time.Duration) { o.EndFault(index, now) })
}
