package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant/strict"
)

func TestInconsistentFetchSessionIsDropped(t *testing.T) {
	for name, corrupt := range map[string]func(s *fetchSession, req *kmsg.FetchRequest){
		"session-applies-request": func(s *fetchSession, req *kmsg.FetchRequest) {
			s.byKey[sessionKey{topic: "a"}].slot, req.Topics = forgotten, fetchOf(-1, "a", 0).Topics
		},
		"session-orders-partitions": func(s *fetchSession, _ *kmsg.FetchRequest) { s.byKey[sessionKey{topic: "a"}].slot = 5 },
		"session-cache-counts":      func(s *fetchSession, _ *kmsg.FetchRequest) { s.cache.partitions++ },
		"session-reports-changes": func(s *fetchSession, req *kmsg.FetchRequest) {
			s.reported[sessionKey{topic: "a"}], req.Topics = reportedOffsets{highWatermark: -7}, fetchOf(-1, "a", 0).Topics
		},
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, "api/"+name)
			h := newFixture(t)
			req := h.parkSession()
			s := h.sessions.sessions[req.SessionID]
			s.mu.Lock()
			corrupt(s, req)
			s.mu.Unlock()
			for ; req.SessionEpoch <= sessionScanInterval; req.SessionEpoch++ {
				if do[*kmsg.FetchResponse](h, 12, req).ErrorCode == kerr.FetchSessionIDNotFound.Code {
					return
				}
			}
			t.Errorf("the session has served %d requests, want it dropped", sessionScanInterval)
		})
	}
}
