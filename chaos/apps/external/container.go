package external

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
)

// A Container describes a service or a dependency that is an image.
type Container struct {
	Image string
	// Entrypoint, WorkingDir and User replace those of the image, unless they are empty.
	Entrypoint       []string
	WorkingDir, User string
	Port             int // the value of {port}; 0 if the run chooses it
	Volumes          []Volume
	Faults           []string // Pause, Kill or both. The kills of a service are in the plan instead.
}

// A Volume makes a file or directory of this machine readable in a container.
type Volume struct{ Source, Target string }

// Resolves reports whether the host name of a dependency or an endpoint resolves in a container. The
// container's network listens on the peer's port for that, so the program must not need the same port.
func (c Config) Resolves(container, peer string) bool {
	port := c.FixedPort(peer)
	return c.Containers[container] != nil && slices.Contains(c.Listeners(), peer) && port != 0 && port != c.FixedPort(container)
}

// HostAddresses returns the cluster's fixed addresses that real processes need on this machine. A
// container resolves host names to its own network, so a broker that the user runs is not in its way.
func (c Config) HostAddresses(app *chaos.App) []string {
	if slices.ContainsFunc(app.AllServices(), func(s chaos.Service) bool { return c.Containers[s.Name] == nil }) {
		return c.Addresses
	}
	return slices.DeleteFunc(slices.Clone(c.Addresses), func(address string) bool {
		host, _, _ := strings.Cut(address, ":")
		return !IsLoopback(host)
	})
}

// validateContainer checks the container in which a sink's command runs.
func (c Config) validateContainer(s Sink) error {
	switch {
	case s.Container == "":
	case c.Containers[s.Container] == nil || !slices.Contains(c.Listeners(), s.Container):
		return fmt.Errorf("container must be the name of a dependency with an image, got %q", s.Container)
	case len(s.Command) == 0 || strings.Contains(strings.Join(s.Command, " "), "{dir}"):
		return errors.New("a sink with a container must have a command, which cannot use {dir}")
	}
	return nil
}

// The kinds of ContainerFault.
const (
	Pause = "pause"
	Kill  = "kill"
)

// A ContainerFault freezes a container, or kills it and starts it again.
type ContainerFault struct {
	Kind    string
	At, For chaos.Duration
}

// Most faults of a container are short. One pause in four may outlast a session timeout of 10 seconds.
const (
	containerIntervalMax = 20 * time.Second
	containerFaultMin    = 500 * time.Millisecond
	containerFaultMax    = 3 * time.Second
	longPauseMax         = 20 * time.Second
)

// Schedule generates the faults of one instance or dependency from a plan's seed. They do not overlap.
// The kinds take turns, and even a short fault phase has each of them.
func (c *Container) Schedule(plan *chaos.Plan, machine string) (faults []ContainerFault) {
	if len(c.Faults) == 0 || plan.App != nil && plan.App.Incident != nil || plan.Phases.Faults.D() < containerFaultMin {
		return nil
	}
	r, end := chaos.Stream(plan.Seed, "container-"+machine), plan.Phases.FaultsEnd()
	third := chaos.Duration((plan.Phases.Faults.D() / 3).Truncate(time.Millisecond))
	for at := plan.Phases.Calm; ; {
		if at += between(r, 0, min(containerIntervalMax, third.D())); at >= end {
			return faults
		}
		f, longest := ContainerFault{Kind: c.Faults[len(faults)%len(c.Faults)], At: at}, containerFaultMax
		if f.Kind == Pause && r.IntN(4) == 0 {
			longest = longPauseMax
		}
		f.For = min(between(r, containerFaultMin, longest), third, end-at)
		faults, at = append(faults, f), at+f.For
	}
}
