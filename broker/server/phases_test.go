package server

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/metrics"
)

// expectPhases compares the seconds that all requests spent in each phase. It omits phases that
// took no time.
func expectPhases(t *testing.T, requests *metrics.Requests, want map[string]float64) {
	t.Helper()
	synctest.Wait()
	got := map[string]float64{}
	for _, s := range metrics.NewCollector(1, false).Collect(requests.Measure) {
		if s.Metric == metrics.RequestPhase && s.Durations.Sum != 0 {
			got[s.Values[1]] += s.Durations.Sum
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("the phases took %v seconds, want %v", got, want)
	}
}

// Each case sends its number of produce requests in one write, with correlation IDs from 0.
func TestRequestTimeIsSplitIntoPhases(t *testing.T) {
	replyAfter := func(d time.Duration, call *Call) { time.AfterFunc(d, func() { call.Reply(empty(call)) }) }
	for _, test := range []struct {
		name                  string
		requests, inFlightMax int
		handle                func(*Call)
		want                  map[string]float64
	}{
		{"work and reported waits", 1, 0, func(call *Call) {
			waiting := call.Waits.StartQueue()
			time.Sleep(time.Second)
			waiting.Stop()
			time.Sleep(2 * time.Second)
			waiting = call.Waits.StartRemote()
			time.Sleep(4 * time.Second)
			waiting.Stop()
			call.Reply(empty(call))
		}, map[string]float64{"queue": 1, "local": 2, "remote": 4, "total": 7}},
		{"completion after the handler has returned", 1, 0, func(call *Call) {
			time.Sleep(time.Second)
			replyAfter(2*time.Second, call)
		}, map[string]float64{"local": 1, "remote": 2, "total": 3}},
		{"full connection queue", 2, 1, func(call *Call) {
			replyAfter(time.Second, call)
		}, map[string]float64{"queue": 1, "remote": 2, "total": 3}},
		{"response behind a slower one", 2, 0, func(call *Call) {
			replyAfter(time.Duration(5-4*call.Header.CorrelationID)*time.Second, call)
		}, map[string]float64{"remote": 6, "response_queue": 4, "total": 10}},
		{"following call", 2, 0, func(call *Call) {
			next := call.Following()
			call.Reply(empty(call))
			replyAfter(time.Second, next)
		}, map[string]float64{"remote": 1, "total": 1}},
		{"following call after the writer took the first", 2, 0, func(call *Call) {
			next := call.Following()
			call.Reply(empty(call))
			signal(call.conn.wake)
			time.Sleep(time.Second)
			replyAfter(3*time.Second, next)
		}, map[string]float64{"local": 1, "remote": 3, "total": 4}},
		{"throttling is not the next request's queue time", 2, 0, func(call *Call) {
			response := empty(call)
			response.Mute = 2 * time.Second
			call.Reply(response)
		}, map[string]float64{"throttle": 4}},
		{"throttling by Call.Mute", 1, 0, func(call *Call) {
			call.Mute(time.Second)
			call.Reply(empty(call))
		}, map[string]float64{"throttle": 1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				requests := new(metrics.Requests)
				_, network := start(t, Config{Requests: requests, InFlightMax: test.inFlightMax,
					Handler: handlerFunc(func(_ context.Context, call *Call) { test.handle(call) })})
				c, records := dial(t, network), make([]byte, 100)
				c.send(slices.Concat([][]byte{produceOf(0, records), produceOf(1, records)}[:test.requests]...))
				c.expect([]int32{0, 1}[:test.requests]...)
				expectPhases(t, requests, test.want)
			})
		})
	}
}

func TestSlowReaderCountsAsSendTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := new(metrics.Requests)
		s, network := start(t, Config{Requests: requests, Handler: handlerFunc(func(_ context.Context, call *Call) {
			call.Reply(fetchOf(call, &bytesSlice{content: make([]byte, 8<<20)}))
		})})
		c := dial(t, network)
		c.send(fetch(1))
		time.Sleep(3 * time.Second)
		if got := s.Activity().Responding; got != 1 {
			t.Errorf("%d responses are waiting, want 1", got)
		}
		c.expect(1)
		expectPhases(t, requests, map[string]float64{"response_send": 3, "total": 3})
	})
}
