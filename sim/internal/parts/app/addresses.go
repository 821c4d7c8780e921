package app

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

const (
	// appPort is every {port}. Each program has its own machine, so all can use the same one.
	appPort = 8080
	// registryPort is the usual port of a schema registry.
	registryPort = 8081
	// firstLocalPort is the first {port:NAME}. It is below the ephemeral ports.
	firstLocalPort = 20000
	// clusterIP is the address of the host names that stand for the cluster. No machine has it.
	clusterIP = "10.0.7.1"
)

// placeholders returns the values for the programs on a machine.
func (a *apps) placeholders(machine string) external.Placeholders {
	return external.Placeholders{
		Placeholders: chaos.Placeholders{
			Bootstrap: "127.0.0.1:9092", Instance: machine, Dir: appDir, Port: strconv.Itoa(appPort), Address: appAddress,
		},
		CA: caFile,
		LocalPort: func(name string) string {
			if !slices.Contains(a.localPorts, name) {
				a.localPorts = append(a.localPorts, name)
			}
			return strconv.Itoa(firstLocalPort + slices.Index(a.localPorts, name))
		},
	}
}

func appAddress(name string) string { return fmt.Sprintf("%s:%d", name, appPort) }

func expandAll(values external.Placeholders, texts []string) (expanded []string) {
	for _, text := range texts {
		expanded = append(expanded, values.Expand(text))
	}
	return expanded
}

// resolve translates a host name that a user's program looks up to the name of a machine, or to
// clusterIP. As in Compose, a service without a running instance does not resolve.
func (a *apps) resolve(name string) string {
	switch c := a.options.External; {
	case c.HasAddress(a.Plan.App, name):
		if in := a.nextInstance(name); in != nil {
			return in.Name()
		}
	case c.IsClusterHost(name):
		return clusterIP
	case name == external.Registry:
		return a.registryAddress()
	}
	return name
}

// nextInstance returns the running instances of a service in turn, or nil if it has none.
func (a *apps) nextInstance(service string) (next *instance) {
	for _, in := range a.instances {
		if in.service.Name == service && in.Running() && (next == nil || in.lastLookup < next.lastLookup) {
			next = in
		}
	}
	if next != nil {
		a.lookups++
		next.lastLookup = a.lookups
	}
	return next
}

// redirectApp translates an address that a user's program dials from a machine; see addAppMachine for
// portOwner. Programs that use package sim/app dial names without looking them up.
func (a *apps) redirectApp(from *host.Node, portOwner, address string) string {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if external.IsLoopback(name) {
		number, _ := strconv.ParseUint(port, 10, 16) // the network rejects an invalid port
		switch local := int(number) - firstLocalPort; {
		case from.Host().Listening(uint16(number)):
			return address
		case a.options.External.IsLocalClusterAddress(address):
			name = clusterIP
		case a.options.External.SinkAt(int(number)) != "" && (number != appPort || portOwner == ""):
			name, port = a.options.External.SinkAt(int(number)), strconv.Itoa(appPort)
		case number == registryPort:
			name = external.Registry
		case number == appPort && portOwner != "":
			name = portOwner
		case local >= 0 && local < len(a.localPorts):
			name, port = a.localPorts[local], strconv.Itoa(appPort)
		}
	}
	if name = a.resolve(strings.ToLower(name)); name == clusterIP {
		return a.nextBroker()
	}
	return net.JoinHostPort(name, port)
}

// nextBroker acts as a load balancer for the cluster's addresses: it selects the running brokers in
// turn. With a fixed broker, a node that stays down would lock out a correct program.
func (a *apps) nextBroker() string {
	for range a.Faults.Brokers {
		a.bootstraps++
		if n := a.Faults.Brokers[a.bootstraps%len(a.Faults.Brokers)]; n.Running() {
			return fmt.Sprintf("%s:%d", n.IP(), parts.BrokerPort)
		}
	}
	return fmt.Sprintf("127.0.0.1:%d", parts.BrokerPort) // nothing listens there, so the connection is refused
}
