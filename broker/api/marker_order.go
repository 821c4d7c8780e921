package api

import (
	"errors"
	"fmt"
	"sync"

	"odradek/broker/metadata"
	"odradek/broker/protocol/private"
)

var errMarkersSuperseded = errors.New("the coordinator has since sent transaction markers on a newer connection")

// markerConnections tracks the newest connection on which each coordinator node has sent markers.
//
// A coordinator uses one connection at a time, and retries on a new one after a timeout. The request
// that it gave up on may still arrive, even after the producer has started its next transaction.
// With transaction version 1, that transaction has the same epoch, so the marker would end it in
// this partition.
type markerConnections struct {
	mu     sync.Mutex
	newest map[markerSource]uint64
}

// markerSource includes the listener, because each numbers its own connections.
type markerSource struct {
	listener string
	node     int32
}

// track registers a WriteTxnMarkers request. The function that it returns reports whether the sender
// has since used a newer connection. Requests of administrators are never superseded.
func (m *markerConnections) track(c call, img *metadata.Image) (superseded func() bool) {
	source, id := markerSource{listener: c.peer.ListenerName}, c.peer.ConnectionID
	if _, err := fmt.Sscanf(c.ClientID, string(private.Transactions), &source.node); err != nil || img.Brokers[source.node] == nil {
		return neverSuperseded
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.newest == nil {
		m.newest = map[markerSource]uint64{}
	}
	m.newest[source] = max(m.newest[source], id)
	return func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return id < m.newest[source]
	}
}

func neverSuperseded() bool { return false }

// electedSince reports whether a partition has a later leader epoch than the one in which a marker
// was sent. The marker's retry may then have gone to another node, which no connection here shows.
func electedSince(topic *metadata.Topic, index int32, leaderEpoch int64) bool {
	return topic != nil && topic.Partition(index) != nil && int64(topic.Partition(index).LeaderEpoch) > leaderEpoch
}
