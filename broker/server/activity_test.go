package server

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metrics"
)

func TestActivityCountsRequestsByState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pending := make(chan *Call, 2)
		s, network := start(t, Config{InFlightMax: 3, Handler: handlerFunc(func(_ context.Context, call *Call) {
			switch call.Header.CorrelationID {
			case 1, 2:
				pending <- call
				return
			case 5:
				call.Mute(time.Minute)
			}
			call.Reply(empty(call))
		})})
		busy, throttled := dial(t, network), dial(t, network)
		dial(t, network) // sends nothing, so its software is not known yet
		busy.send(slices.Concat(heartbeat(1), heartbeat(2), heartbeat(3), heartbeat(4)))
		throttled.send(appendRequest(nil, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "lib", ClientSoftwareVersion: "1.0"}, 5))
		throttled.expect(5)
		synctest.Wait()
		want := Activity{Queued: 1, Handling: 2, Responding: 1, Throttled: 1, Software: map[metrics.Software]int{
			{Listener: "PLAINTEXT"}: 1, {Listener: "PLAINTEXT", Name: "lib", Version: "1.0"}: 1,
		}}
		if got := s.Activity(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for range 2 {
			call := <-pending
			call.Reply(empty(call))
		}
		busy.expect(1, 2, 3, 4)
		time.Sleep(2 * time.Minute)
		if got, want := s.Activity(), (Activity{Software: want.Software}); !reflect.DeepEqual(got, want) {
			t.Errorf("afterwards got %+v, want %+v", got, want)
		}
	})
}
