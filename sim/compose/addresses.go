package compose

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"odradek/chaos/apps/external"
)

var (
	// hostAndPort also matches a login, USER:PASSWORD@, but with empty groups, so that no part of it
	// counts as an address.
	hostAndPort = regexp.MustCompile(`[\w.-]+:[^\s/@,;?]*@|([\w.-]+):(\d{2,5})\b`)
	// urlHost matches the host of a URL without a port.
	urlHost = regexp.MustCompile(`://(?:[^/@\s]*@)?([\w.-]+)(?:[/?\s]|$)`)
	// hostVariable matches the name of a variable whose value may be a host alone.
	hostVariable = regexp.MustCompile(`(?i)host|server|addr`)
	// credentialVariable matches the name of a variable whose value may be a login alone.
	credentialVariable = regexp.MustCompile(`(?i)(basic.?auth|credentials?|password|secret|user.?info)$`)
)

// hasHost reports whether a host name resolves to the entry in Compose.
func (e *entry) hasHost(host string) bool {
	names := []string{e.Name, e.Hostname, e.ContainerName}
	for _, network := range e.Networks {
		if network != nil {
			names = append(names, network.Aliases...)
		}
	}
	return host != "" && slices.Contains(names, host)
}

// at returns the entry with a host name, or nil.
func (all entries) at(host string) *entry {
	if i := slices.IndexFunc(all, func(e *entry) bool { return e.hasHost(host) }); i >= 0 {
		return all[i]
	}
	return nil
}

// portUsedAt returns the first port of a peer in the entry's settings, or 0.
func (e *entry) portUsedAt(peer *entry) int {
	for _, parts := range hostAndPort.FindAllStringSubmatch(e.settings(), -1) {
		if peer != e && peer.hasHost(parts[1]) {
			port, _ := strconv.Atoi(parts[2]) // it has only digits
			return port
		}
	}
	return 0
}

// rewrite replaces the addresses in a setting of an entry by placeholders. variable is the setting's
// name, if it has one. problem describes an address that will not be reachable.
func (all entries) rewrite(e *entry, variable, text string) (rewritten, problem string) {
	rewritten = hostAndPort.ReplaceAllStringFunc(text, func(address string) string {
		parts := hostAndPort.FindStringSubmatch(address)
		switch peer := all.at(parts[1]); {
		case peer == nil, credentialVariable.MatchString(variable) && address == text:
		case peer == e:
			return "localhost:" + parts[2]
		case peer.role == broker:
			return "{address:" + external.Brokers + "}"
		case peer.role == registry:
			return "{address:" + external.Registry + "}"
		case peer.role != service && peer.role != dependency:
			problem = peer.Name + " is left out"
		case strconv.Itoa(peer.port) != parts[2]:
			problem = fmt.Sprintf("only the port %d of %s can be reached", peer.port, peer.name)
		default:
			return "{address:" + peer.name + "}"
		}
		return address
	})
	var host string
	if parts := urlHost.FindStringSubmatch(text); parts != nil {
		host = parts[1]
	} else if hostVariable.MatchString(variable) {
		host = text
	}
	switch peer := all.at(host); {
	case peer == nil || peer == e || peer.role == broker:
	case peer.role == job || peer.role == tool:
		problem = peer.Name + " is left out"
	case peer.role != dependency || peer.name != host || peer.port == 0 || peer.port == e.port:
		problem = fmt.Sprintf("this name does not resolve: write {address:%s}, or 127.0.0.1 and {port:%[1]s}", peer.name)
	}
	return rewritten, problem
}

// brokerAddresses returns the addresses of the brokers in Compose, which an image may have built in.
func (all entries) brokerAddresses() (addresses []string) {
	for _, e := range all {
		if e.role != broker || e.advertised() == "" && len(e.Ports) == 0 {
			continue
		}
		addresses = append(addresses, e.Name+":9092")
		for _, parts := range hostAndPort.FindAllStringSubmatch(e.advertised(), -1) {
			if e.hasHost(parts[1]) && !external.IsLoopback(parts[1]) {
				addresses = append(addresses, parts[0])
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
