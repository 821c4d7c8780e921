package proc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/pause"
)

// acceptMax is how long a node that serves may take to accept a connection.
const acceptMax = 20 * time.Second

// checkDriven verifies that faults can reach the nodes that a driver has started. A fault finds its
// node by the ID, its connections by the advertised address, and its process by the driver's status.
func (c *cluster) checkDriven(ctx context.Context) error {
	var advertised []string
	for _, n := range c.children.all {
		if err := n.checkProcess(ctx); err != nil {
			return err
		}
		advertised = append(advertised, n.listeners[forClients].advertised)
	}
	var metadata kadm.Metadata
	err := awaitSuccess(ctx, func() error {
		if metadata, _ = c.watch.last(); len(metadata.Brokers) < len(advertised) {
			return fmt.Errorf("the cluster's metadata lists %d brokers, but the driver has started %d", len(metadata.Brokers), len(advertised))
		}
		return nil
	})
	return errors.Join(err, checkBrokers(metadata.Brokers, advertised))
}

// checkBrokers compares the brokers in the metadata with the addresses of the nodes 1, 2 and so on.
func checkBrokers(brokers kadm.BrokerDetails, advertised []string) error {
	for _, b := range brokers {
		if b.NodeID < 1 || int(b.NodeID) > len(advertised) {
			return fmt.Errorf("faults would miss the broker with the ID %d: it must use the node.id of its node.properties, from 1 to %d", b.NodeID, len(advertised))
		}
		want := advertised[b.NodeID-1]
		if _, port, _ := net.SplitHostPort(want); port != strconv.Itoa(int(b.Port)) {
			return fmt.Errorf("network faults would miss node %d, which advertises the port %d: it must advertise %s, as in its node.properties", b.NodeID, b.Port, want)
		}
	}
	return nil
}

// checkProcess verifies that the node's process is the one that accepts its connections.
func (n *node) checkProcess(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, acceptMax)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.listeners[forClients].bound)
	if err != nil {
		return fmt.Errorf("node %d does not listen as its node.properties specifies: %w", n.number, err)
	}
	defer conn.Close()
	for ; ctx.Err() == nil; pause.For(ctx, drivenPollEvery) {
		if inode := inodeOf(conn.RemoteAddr().(*net.TCPAddr).Port, conn.LocalAddr().(*net.TCPAddr).Port); inode != "" && owns(n.pid(), inode) {
			return nil
		}
	}
	return fmt.Errorf("crashes and pauses would miss node %d: the driver's status reports the process %d, which does not own the node's sockets", n.number, n.pid())
}
