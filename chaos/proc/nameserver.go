package proc

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"odradek/chaos"
)

// nodeDomain has the names that nodes advertise if the plan has a name-server fault. All of them
// resolve to the relays' address, 127.0.0.1.
const nodeDomain = ".odradek.test"

// A nameServer is the only DNS server of one node.
type nameServer struct {
	conn  *net.UDPConn
	links *links
	node  int
}

// startNameServer starts a node's server, and writes the resolver's files for it to dir.
func startNameServer(l *links, node int, dir string) (*nameServer, error) {
	// resolv.conf cannot name a port, so concurrent runs need different addresses.
	ip := net.IPv4(127, 1+rand.N[byte](254), rand.N[byte](255), byte(node))
	// The timeout is glibc's maximum. With the default, a delay of five seconds would be a failure.
	if err := errors.Join(os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "resolv.conf"), fmt.Appendf(nil, "nameserver %s\nsearch .\noptions timeout:30 attempts:1\n", ip), 0o644),
		os.WriteFile(filepath.Join(dir, "nsswitch.conf"), []byte("hosts: files dns\n"), 0o644),
	); err != nil {
		return nil, err
	}
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: 53})
	if err != nil {
		return nil, fmt.Errorf("start a server for the name-server fault (requires root): %w", err)
	}
	s := &nameServer{conn, l, node}
	go s.serve()
	return s, nil
}

// serve responds to queries until the connection is closed.
func (s *nameServer) serve() {
	for packet := make([]byte, 1500); ; {
		n, from, err := s.conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(packet[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		delay, fails := s.links.lookupFaults(s.node)
		if response, err := lookupResponse(query, fails).Pack(); err == nil {
			time.AfterFunc(delay, func() { _, _ = s.conn.WriteTo(response, from) }) // fails if the run has ended
		}
	}
}

func lookupResponse(query dnsmessage.Message, fails bool) *dnsmessage.Message {
	r := &dnsmessage.Message{Header: dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true}, Questions: query.Questions}
	switch q := query.Questions[0]; {
	case fails:
		r.RCode = dnsmessage.RCodeServerFailure
	case !strings.HasSuffix(q.Name.String(), nodeDomain+"."):
		r.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		r.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}}}
	}
	return r
}

// SetNameServers implements chaos.NameServers.
func (c *cluster) SetNameServers(act chaos.Act) error { return c.SetLinks(act) }

// lookupFaults returns the effect of the active faults on a node's name lookups.
func (l *links) lookupFaults(node int) (delay time.Duration, fails bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for f := range l.inForce.On(node) {
		if f.Kind != chaos.NameServer {
			continue
		}
		if fails = fails || f.Params.Refuse; f.Params.Delay != nil {
			delay += f.Params.Delay.Mean.D()
		}
	}
	return delay, fails
}

// dialNamedNode connects a client to a node's name, which the machine's resolver does not know.
func dialNamedNode(ctx context.Context, network, address string) (net.Conn, error) {
	if _, port, ok := strings.Cut(address, nodeDomain+":"); ok {
		address = "127.0.0.1:" + port
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
