// Package ports leases loopback TCP ports for servers that bind them later, or bind them again after
// a restart. A server that binds only once and can report its address should use port 0 instead.
//
// Ports are leased in blocks. A process holds a block by listening on the port after it, the guard.
// The kernel therefore arbitrates between processes, and releases the blocks of one that dies.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
)

// BlockSize is the number of consecutive ports in a block, enough for any `odradek cluster up`.
const BlockSize = 39

// The blocks cover the ports from 10000 to 15999. That is below the default ephemeral ranges of Linux,
// macOS and Windows, and below the fixed ports of this repository's scripts.
const (
	firstPort  = 10000
	blockCount = 150
	stride     = BlockSize + 1
)

// A Lease holds ports until Release is called. The zero value is ready to use. It is not safe for
// concurrent use.
type Lease struct {
	// Exclude lists addresses, as "127.0.0.1:PORT", that the caller will bind for another purpose.
	Exclude []string

	guards    []net.Listener
	next, end int // the range of leased ports that Address has not returned yet
}

// Block leases BlockSize consecutive ports, and returns the first.
func (l *Lease) Block() (first int, err error) {
	// A random start makes it unlikely that the clients of a block's previous holder reach the next.
	start := rand.IntN(blockCount)
	for i := range blockCount {
		first = firstPort + (start+i)%blockCount*stride
		if err = l.acquire(first, BlockSize); err == nil {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no block of %d free ports between %d and %d: %w", stride, firstPort, firstPort+blockCount*stride-1, err)
}

// Address leases one port, and returns it as "127.0.0.1:PORT".
func (l *Lease) Address() (string, error) {
	if l.next == l.end {
		first, err := l.Block()
		if err != nil {
			return "", err
		}
		l.next, l.end = first, first+BlockSize
	}
	l.next++
	return address(l.next - 1), nil
}

// Release makes all ports of the lease available to others.
func (l *Lease) Release() {
	for _, guard := range l.guards {
		_ = guard.Close() // closing a listener loses no data
	}
	l.guards, l.next, l.end = nil, 0, 0
}

// acquire leases size ports, starting at first. It binds the guard before it probes the ports,
// because a probe of another holder's port could make that holder's server fail to bind.
func (l *Lease) acquire(first, size int) error {
	for port := first; port <= first+size; port++ {
		if slices.Contains(l.Exclude, address(port)) {
			return fmt.Errorf("port %d is excluded", port)
		}
	}
	guard, err := net.Listen("tcp", address(first+size))
	if err != nil {
		return err
	}
	for port := first; port < first+size; port++ {
		if err := probe(port); err != nil {
			_ = guard.Close()
			return err
		}
	}
	l.guards = append(l.guards, guard)
	return nil
}

// probe returns an error if a port is in use, by an unrelated program or by a server that has
// outlived its lease.
func probe(port int) error {
	defer blockForks()()
	listener, err := net.Listen("tcp", address(port))
	if err != nil {
		return err
	}
	return listener.Close()
}

func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// TB is the part of testing.TB that Block and Address use.
type TB interface {
	Helper()
	Cleanup(func())
	Fatalf(format string, args ...any)
}

// Block leases BlockSize consecutive ports until the test finishes, and returns the first.
func Block(t TB) int {
	t.Helper()
	var l Lease
	first, err := l.Block()
	if err != nil {
		t.Fatalf("lease ports: %v", err)
	}
	t.Cleanup(l.Release)
	return first
}

// Address leases a port until the test finishes, and returns it as "127.0.0.1:PORT".
func Address(t TB) string {
	t.Helper()
	return address(Block(t))
}
