package controller

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/broker/metadata"
)

// A node that refuses connections is either dead, or behind a firewall that rejects the caller.
// Probes from other nodes, called witnesses, distinguish the two cases.

// witnessKey is the key of the internal request that asks the recipient to probe a third node. The
// body holds that node's ID (int32) and incarnation (16 bytes). The response is a one-byte
// probeResult. Only registered nodes are probed.
const witnessKey int16 = -3

const (
	// witnessesMax limits how many other nodes are asked to probe a node that refuses connections.
	// witnessTimeout limits how long they may take, so that one of them can't delay the detection
	// of a crash by hanging.
	witnessesMax   = 4
	witnessTimeout = 100 * time.Millisecond
	// witnessProbeTimeout limits a witness's probe. It covers the round trips of TLS and SASL between
	// regions.
	witnessProbeTimeout = 900 * time.Millisecond
)

func appendWitness(b []byte, node int32, incarnation metadata.UUID) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(node)), incarnation[:]...)
}

func parseWitness(b []byte) (node int32, incarnation metadata.UUID, err error) {
	if len(b) != 4+len(incarnation) {
		return 0, incarnation, fmt.Errorf("%w: witness request of %d bytes", errFrame, len(b))
	}
	copy(incarnation[:], b[4:])
	return int32(binary.BigEndian.Uint32(b)), incarnation, nil
}

// queryWitnesses asks other nodes, the witnesses, to probe a node that refuses this node's
// connections. It returns probeAlive if any witness reaches the node's process. Otherwise it
// returns probeRefused if at least one witness finds the process gone, and probeInconclusive if
// none does.
func (c *Controller) queryWitnesses(ctx context.Context, broker *metadata.Broker) probeResult {
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	image := c.Image()
	results, queried := make(chan probeResult, witnessesMax), 0
	for _, id := range slices.Sorted(maps.Keys(image.Brokers)) {
		witness := image.Brokers[id]
		if id == broker.ID || id == c.cfg.NodeID || witness.Fenced || queried == witnessesMax {
			continue
		}
		queried++
		go func() { results <- c.queryWitness(ctx, witness, broker) }()
	}
	result := probeInconclusive
	for range queried {
		switch <-results {
		case probeAlive:
			return probeAlive
		case probeRefused, probeReplaced:
			result = probeRefused
		}
	}
	return result
}

func (c *Controller) queryWitness(ctx context.Context, witness, broker *metadata.Broker) probeResult {
	body, err := c.callOnce(ctx, witness.ControllerAddress, witnessKey, appendWitness(nil, broker.ID, broker.IncarnationID))
	if err != nil || len(body) != 1 {
		return probeInconclusive
	}
	return probeResult(body[0])
}

// witness serves a witnessKey request: it probes the given process on behalf of the node that sent
// the request.
func (c *Controller) witness(node int32, incarnation metadata.UUID) probeResult {
	broker := c.Image().Brokers[node]
	if broker == nil || broker.IncarnationID != incarnation {
		return probeInconclusive
	}
	ctx, cancel := context.WithTimeout(context.Background(), witnessProbeTimeout)
	defer cancel()
	go func() {
		select {
		case <-c.closing:
			cancel()
		case <-ctx.Done():
		}
	}()
	renewed := c.listener.RenewOffer(broker.DirectoryID) // for a node without a reachable address
	result := probe(ctx, c.cfg.Net, broker, witnessProbeTimeout)
	if (result == probeSilent || result == probeRefused) && renewed(ctx) {
		return probeAlive
	}
	if c.isClosing() {
		return probeInconclusive // the wait for an offer may have ended early
	}
	if result == probeSilent && c.raft.LeaderAddress() == broker.ControllerAddress && time.Since(c.raft.LastContact()) < probeTimeout {
		return probeInconclusive // only new connections are slow, or fail
	}
	return result
}
