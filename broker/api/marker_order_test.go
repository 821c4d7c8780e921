package api

import (
	"testing"

	"odradek/broker/metadata"
	"odradek/broker/server"
	"odradek/broker/wire"
)

func TestNewerConnectionSupersedesMarkers(t *testing.T) {
	var connections markerConnections
	img := &metadata.Image{Brokers: map[int32]*metadata.Broker{1: {}, 2: {}}}
	track := func(clientID string, connection uint64) func() bool {
		return connections.track(call{Header: wire.Header{ClientID: clientID}, peer: &server.Peer{ConnectionID: connection}}, img)
	}
	inProgress, administrator := track("node-1-transactions", 1), track("admin", 2)
	track("node-2-transactions", 3)
	track("admin", 4)
	if inProgress() || administrator() {
		t.Error("a request was superseded by that of another node or of an administrator")
	}
	retry, late := track("node-1-transactions", 5), track("node-1-transactions", 1)
	if !inProgress() || !late() || retry() {
		t.Errorf("superseded: in progress %t, late %t, retry %t; want all but the retry", inProgress(), late(), retry())
	}
}
