package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/protocol/placed"
	"odradek/broker/replica"
	"odradek/broker/server"
)

func TestMirrorProduceKeepsSourceOffsets(t *testing.T) {
	h := newFixture(t)
	h.a[0].appendResult = appended(40)
	h.a[1].appendResult = replica.AppendResult{AppendInfo: commitlog.AppendInfo{LastOffset: 99}, Err: kerr.OffsetOutOfRange}
	request := func() *kmsg.ProduceRequest {
		req := produceTo("a", 0, 1, 0)
		placed.Mark(&req.Topics[0].Partitions[0], placed.Place{After: 40, Start: 3})
		placed.Mark(&req.Topics[0].Partitions[1], placed.Place{After: 7})
		return req
	}
	for version := int16(9); version <= 13; version++ {
		h.a[0].requests = nil
		parts := do[*kmsg.ProduceResponse](h, version, request()).Topics[0].Partitions
		if parts[0].ErrorCode != 0 || parts[0].BaseOffset != 40 {
			t.Errorf("v%d: got %+v, want base offset 40", version, parts[0])
		}
		if parts[1].ErrorCode != kerr.OffsetOutOfRange.Code || parts[1].BaseOffset != 100 {
			t.Errorf("v%d: got %+v, want OFFSET_OUT_OF_RANGE with log end offset 100", version, parts[1])
		}
		if parts[2].ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("v%d: partition without the mirror field: got %+v, want INVALID_REQUEST", version, parts[2])
		}
		if m := h.a[0].requests; len(m) != 1 || m[0].Origin != commitlog.OriginMirror || m[0].Source.After != 40 || m[0].Source.Start != 3 || len(m[0].Batches) == 0 {
			t.Errorf("v%d: appended %+v, want one append after offset 40 with start 3", version, m)
		}
	}
	h.Authorizer = func(_ *server.Peer, _ Operation, resource ResourceType, _ string) bool {
		return resource == ResourceTopic
	}
	if parts := do[*kmsg.ProduceResponse](h, 9, request()).Topics[0].Partitions; parts[0].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("without cluster permission: got %+v, want CLUSTER_AUTHORIZATION_FAILED", parts[0])
	}
}
