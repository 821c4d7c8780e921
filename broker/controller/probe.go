package controller

import (
	"context"
	"errors"
	"syscall"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

const (
	// probeTries limits the retries when a node accepts a connection and then drops it. An exiting
	// process does that, because its sockets are closed one at a time.
	probeTries = 6
	// probeTimeout limits one attempt. A dial to a partitioned node hangs.
	probeTimeout = 500 * time.Millisecond
	// heartbeatGrace is how long the controller waits for a heartbeat on a new connection before it
	// considers a node that refuses connections dead. It waits only if the evidence is weak: no
	// other node has confirmed the refusal (see witness.go), or the node's last connection was
	// reset, which a firewall can also cause.
	heartbeatGrace = 100 * time.Millisecond
	// offerGrace is the longest time that a running node needs to reconnect after its reverse
	// connections break.
	offerGrace = 2 * time.Second
)

// probeResult is what a probe of a node's address shows about the registered process.
type probeResult uint8

const (
	probeInconclusive probeResult = iota // a dropped connection, a failed login, or no response from a witness
	probeAlive                           // the registered process responds
	probeRefused                         // connection refused: no listener, or a firewall rejects this node
	probeReplaced                        // another process responds
	probeSilent                          // a timeout or an unreachable host
)

// isDead reports whether there is proof that a node's registered process has exited. A response
// from a different process at the node's address is proof. A refused connection alone is not, so
// isDead then asks other nodes to probe the address too. The caller ignores the result if a
// heartbeat arrives in the meantime (see active.probe).
//
// reset means that the node's last connection was reset rather than closed.
func (c *Controller) isDead(ctx context.Context, broker *metadata.Broker, reset bool) bool {
	switch probeWithRetries(ctx, c.cfg.Net, broker) {
	case probeReplaced:
		return true
	case probeRefused:
	default:
		return false
	}
	witnessed := c.queryWitnesses(ctx, broker)
	if witnessed == probeAlive {
		if c.notices.due("refuses "+broker.ControllerAddress, time.Now()) {
			c.cfg.Logger.Warn("node refuses connections from this node but not from others: check for a firewall that rejects them", "node", broker.ID, "address", broker.ControllerAddress)
		}
		return false
	}
	if witnessed == probeInconclusive || reset {
		return pause.For(ctx, heartbeatGrace)
	}
	return true
}

// probeWithRetries probes a node until the result is conclusive or the attempts are used up.
func probeWithRetries(ctx context.Context, network env.Net, broker *metadata.Broker) probeResult {
	for try := range probeTries {
		if result := probe(ctx, network, broker, probeTimeout); result != probeInconclusive {
			return result
		}
		if !pause.For(ctx, time.Duration(try+1)*5*time.Millisecond) {
			break
		}
	}
	return probeInconclusive
}

func probe(ctx context.Context, network env.Net, broker *metadata.Broker, timeout time.Duration) probeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var remote hello
	p, err := dialPeer(ctx, network, broker.ControllerAddress, nil)
	if err == nil {
		defer p.fail(context.Canceled)
		remote, err = p.hello(ctx)
	}
	deadline, _ := ctx.Deadline() // a dial can time out just before its context does
	switch {
	case err == nil && remote.incarnation == broker.IncarnationID:
		return probeAlive
	case err == nil:
		return probeReplaced
	case refused(err):
		return probeRefused
	case time.Until(deadline) <= 0, errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return probeSilent
	}
	return probeInconclusive
}

// refused reports whether a dial failed with "connection refused".
func refused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// isGone reports whether a node's registered process has exited. It is like isDead, but also
// handles nodes that may have no reachable address (metadata.DialsOut). Such a node counts as dead
// only if it also fails to open a new reverse connection.
//
// Reverse connections carry only a directory ID, so they prove nothing if the node may have
// restarted. isGone then waits for the registered process to reconnect, and the caller ignores the
// result if a heartbeat has arrived.
func (c *Controller) isGone(ctx context.Context, broker *metadata.Broker, reset, restarted bool) bool {
	if !c.isDead(ctx, broker, reset) {
		return false
	}
	if !broker.Is(metadata.DialsOut) {
		return true
	}
	if restarted {
		return pause.For(ctx, max(offerGrace, c.cfg.HeartbeatInterval+heartbeatGrace))
	}
	// The pause lets the connections of an exiting process close.
	return pause.For(ctx, dyingTimeout) && !c.listener.AwaitOffer(ctx, broker.DirectoryID, offerGrace) && ctx.Err() == nil
}
