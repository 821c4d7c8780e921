package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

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

func TestMarkerOfEarlierLeaderEpochIsRejected(t *testing.T) {
	h := newFixture(t)
	current := int64(h.Controller.Image().Topic("a").Partition(0).LeaderEpoch)
	topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: "a", Partitions: []int32{0, 0, 0, 0}}
	wire.SetNumbers(&topic.UnknownTags, []int64{current - 1, current, current + 1})
	resp := do[*kmsg.WriteTxnMarkersResponse](h, 2, &kmsg.WriteTxnMarkersRequest{
		Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic}}},
	})
	for i, want := range []int16{kerr.NotLeaderForPartition.Code, 0, 0, 0} {
		if got := resp.Markers[0].Topics[0].Partitions[i].ErrorCode; got != want {
			t.Errorf("marker %d: got error code %d, want %d", i, got, want)
		}
	}
}
