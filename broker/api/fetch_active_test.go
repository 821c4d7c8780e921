package api

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// parkSession opens a session in which partitions a-0 and a-1 are parked, and returns its next
// request.
func (h *fixture) parkSession() *kmsg.FetchRequest {
	parked := read(0)
	parked.Parked = true
	h.a[0].fetchResult, h.a[1].fetchResult = parked, parked
	req := sessionRequest(0, 0, 0, 1)
	req.MaxWaitMillis = 0
	req.SessionID = do[*kmsg.FetchResponse](h, 12, req).SessionID
	req.SessionEpoch, req.Topics = 1, nil
	return req
}

func TestSessionSkipsParkedPartitions(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fixture, *kmsg.FetchRequest)
		reads  [2]int
	}{
		"no change":         {func(*fixture, *kmsg.FetchRequest) {}, [2]int{0, 0}},
		"new position":      {func(_ *fixture, r *kmsg.FetchRequest) { r.Topics = fetchOf(-1, "a", 1).Topics }, [2]int{0, 1}},
		"isolation level":   {func(_ *fixture, r *kmsg.FetchRequest) { r.IsolationLevel = 1 }, [2]int{1, 1}},
		"rack":              {func(_ *fixture, r *kmsg.FetchRequest) { r.Rack = "r2" }, [2]int{1, 1}},
		"replica ID":        {func(_ *fixture, r *kmsg.FetchRequest) { r.ReplicaID = 2 }, [2]int{1, 1}},
		"custom authorizer": {func(h *fixture, _ *kmsg.FetchRequest) { h.customAuthorizer = true }, [2]int{1, 1}},
	} {
		h := newFixture(t)
		req := h.parkSession()
		h.a[0].fetched, h.a[1].fetched = nil, nil
		test.change(h, req)
		do[*kmsg.FetchResponse](h, 12, req)
		if got := [2]int{len(h.a[0].fetched), len(h.a[1].fetched)}; got != test.reads {
			t.Errorf("%s: the partitions were read %v times, want %v", name, got, test.reads)
		}
	}
}

func TestParkedPartitionsFollowACLChanges(t *testing.T) {
	h := newFixture(t)
	h.ACLs = acl.NewAuthorizer(acl.Options{}, slog.New(slog.DiscardHandler))
	allowed := metadata.NewImage()
	metadatatest.Apply(allowed, &metadata.ACLRecord{ACL: metadata.ACL{
		ResourceType: ResourceTopic, ResourceName: "a", PatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ANONYMOUS", Host: "*", Operation: OpRead, Permission: kmsg.ACLPermissionTypeAllow,
	}})
	current := &metadata.Image{}
	apply := func(next *metadata.Image) {
		h.ACLs.Apply(next, metadata.Diff(current, next))
		current = next
	}
	apply(allowed)
	req := h.parkSession()
	for _, step := range []struct {
		image *metadata.Image
		code  int16
	}{{&metadata.Image{}, kerr.TopicAuthorizationFailed.Code}, {allowed, 0}} {
		apply(step.image)
		resp := do[*kmsg.FetchResponse](h, 12, req)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 2 || resp.Topics[0].Partitions[0].ErrorCode != step.code {
			t.Fatalf("request %d: got %+v, want both partitions with error code %d", req.SessionEpoch, resp.Topics, step.code)
		}
		req.SessionEpoch++
	}
}
