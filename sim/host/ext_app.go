package host

import (
	"net/netip"
	"strings"
)

// The calls that users' programs need in addition to those of the broker.

// resolve(name, length, buffer, size, &length) returns the IP address of a machine, or fails with
// ENOENT.
func resolve(p *process, s []uint64) errno {
	name, ok := p.text(s[0], s[1])
	if !ok {
		return errFault
	}
	p.noteAddress("resolve", name)
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if name == "localhost" {
		return p.putText(s[2], s[3], s[4], "127.0.0.1")
	}
	if p.node.alias != nil {
		name = p.node.alias(name)
		if _, err := netip.ParseAddr(name); err == nil {
			return p.putText(s[2], s[3], s[4], name)
		}
	}
	machine := p.sim.net.Host(name)
	if machine == nil {
		return errNoEntry
	}
	return p.putText(s[2], s[3], s[4], machine.Addr().String())
}

// signals(&fd) opens a non-blocking descriptor from which each signal can be read as one byte, its
// number. While a process has such a descriptor, signals do not terminate it.
func signals(p *process, s []uint64) errno {
	fd := p.add(&descriptor{kind: kindSignals, flags: flagNonblock})
	p.args.a = uint64(fd)
	return p.put32(s[0], fd)
}

// sigterm is the number of SIGTERM in WASI.
const sigterm = 15

// Terminate sends SIGTERM to the node's process. A process that does not handle signals ends
// immediately. It does nothing to a node without a process.
func (n *Node) Terminate() {
	p := n.proc
	if p == nil {
		return
	}
	n.note("signal", "SIGTERM")
	handled := false
	for _, d := range p.fds {
		if d != nil && d.kind == kindSignals {
			handled, d.pending = true, append(d.pending, sigterm)
			p.notify(d)
		}
	}
	if !handled {
		n.end(Terminated)
	}
}
