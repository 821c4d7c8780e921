package traffic

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type recordingLink struct{ calls []string }

func (l *recordingLink) DropRequests()               { l.calls = append(l.calls, "drop requests") }
func (l *recordingLink) DropResponses()              { l.calls = append(l.calls, "drop responses") }
func (l *recordingLink) HoldResponses(time.Duration) { l.calls = append(l.calls, "hold") }
func (l *recordingLink) Reset()                      { l.calls = append(l.calls, "reset") }

func TestRejectedRequestGetsARetriableErrorOrAReset(t *testing.T) {
	for version := int16(3); version <= 13; version++ {
		s, link := newScript(Config{}), new(recordingLink)
		s.Started(0, "app", "app-1")
		s.Subscribe(func(e Event) { e.Reject() })
		c := s.Connect("app-1", "node-1")
		c.Link = link
		request := func(acks int16) []byte { return requestFrame(produceRequest(version, acks, plainBatch(0, "a")), 1) }
		response := func(err *kerr.Error) []byte {
			resp := produceResponse(err.Code, -1)
			resp.Version = version
			return responseFrame(resp, 1)
		}
		for acks, want := range map[int16]*kerr.Error{-1: kerr.NotEnoughReplicas, 1: kerr.NotLeaderForPartition} {
			sent, received := request(acks), response(kerr.InvalidRequiredAcks)
			c.ClientSent(1, sent)
			c.BrokerSent(1, received)
			expect(t, "the request", sent, request(invalidAcks))
			expect(t, "the response", received, response(want))
			logged := s.log.Produces[len(s.log.Produces)-1]
			expect(t, "the logged acks and error", []int16{logged.Acks, logged.Error}, []int16{acks, want.Code})
		}
		c.ClientSent(1, request(-1))
		s.feed(c.BrokerSent, response(kerr.InvalidRequiredAcks))
		expect(t, "the faults after a response in pieces", link.calls, []string{"drop responses", "reset"})
	}
}

func TestAppendedBatchFailsOnlyWithAllAcks(t *testing.T) {
	s := newScript(Config{})
	s.Started(0, "app", "app-1")
	s.Subscribe(func(e Event) {
		if e.FailAfterAppend != nil {
			e.FailAfterAppend()
		}
	})
	conn := s.Connect("app-1", "node-1")
	const version = 9
	response := func(code int16) []byte {
		resp := produceResponse(code, 40)
		resp.Version = version
		return responseFrame(resp, 1)
	}
	for i, c := range []struct{ acks, code, want int16 }{
		{-1, 0, kerr.NotEnoughReplicasAfterAppend.Code},
		{-1, kerr.NotLeaderForPartition.Code, kerr.NotLeaderForPartition.Code},
		{1, 0, 0},
	} {
		request := produceRequest(version, c.acks, plainBatch(0, "a"))
		sent, received := requestFrame(request, 1), response(c.code)
		conn.ClientSent(1, sent)
		conn.BrokerSent(1, received)
		expect(t, "the request", sent, requestFrame(request, 1))
		expect(t, "the response", received, response(c.want))
		expect(t, "the logged error", s.log.Produces[i].Error, c.want)
	}
}

func TestRefusedCommitHasAWrongGeneration(t *testing.T) {
	s := newScript(Config{})
	s.Started(0, "app", "app-1")
	s.Subscribe(func(e Event) {
		if e.Refuse != nil {
			e.Refuse()
		}
	})
	commits := func(generation int32) []byte {
		return append(requestFrame(&kmsg.OffsetCommitRequest{Version: 8, Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t"}}}, 1),
			requestFrame(&kmsg.TxnOffsetCommitRequest{Version: 3, Generation: generation, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t"}}}, 2)...)
	}
	for generation, want := range map[int32]int32{7: math.MaxInt32, -1: -1} {
		sent := commits(generation)
		s.Connect("app-1", "node-1").ClientSent(1, sent)
		expect(t, "the requests", sent, commits(want))
	}
}
