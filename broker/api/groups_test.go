package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

func TestUnlistedGroupProtocolsAreDisabled(t *testing.T) {
	for protocols, want := range map[string][2]bool{
		"classic": {true, true}, "CLASSIC, Consumer,share": {false, true}, "classic,streams": {true, false}, "": {}, "unknown": {},
	} {
		h := newFixture(t, "group.coordinator.rebalance.protocols="+protocols)
		h.controller.image.Features = map[string]int16{metadata.GroupVersion: 1, metadata.StreamsVersion: 1}
		consumer := do[*kmsg.ConsumerGroupHeartbeatResponse](h, 1, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"})
		streams := do[*kmsg.StreamsGroupHeartbeatResponse](h, 0, &kmsg.StreamsGroupHeartbeatRequest{Group: "g"})
		if got := [2]bool{consumer.ErrorCode == kerr.UnsupportedVersion.Code, streams.ErrorCode == kerr.UnsupportedVersion.Code}; got != want {
			t.Errorf("%q: consumer and streams are disabled: %v, want %v", protocols, got, want)
		}
		if consumer.ErrorMessage != nil || streams.ErrorMessage != nil || streams.Status == nil {
			t.Errorf("%q: got %+v and %+v, want null messages and an empty status", protocols, consumer, streams)
		}
	}
}
