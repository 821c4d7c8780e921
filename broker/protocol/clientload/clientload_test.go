package clientload

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	start = time.Unix(1e9, 0)
	app   = Client{ID: "app", User: "ann", Host: netip.MustParseAddr("10.0.0.1")}
)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

func TestRatesCoverRecentTrafficOnly(t *testing.T) {
	table := NewTable(start)
	want := []Load{{ClientID: "app", User: "ann", Host: "10.0.0.1", Requests: 1, BytesIn: 100, BytesOut: 10}}
	for second := range 36 {
		counters, _ := table.Counters(app, at(second))
		counters.Add(100, 10)
		if got := table.Loads(at(second + 1)); second%10 == 5 && !slices.Equal(got, want) {
			t.Errorf("after %d seconds: got %+v, want %+v", second+1, got, want)
		}
	}
	if got := table.Loads(at(50)); len(got) != 0 {
		t.Errorf("got %+v for an idle client, want nothing", got)
	}
}

func TestClientIsListedWhileItIsThrottled(t *testing.T) {
	table := NewTable(start)
	counters, _ := table.Counters(app, start)
	counters.Throttle(time.Minute, start)
	for _, second := range []int{1, 15, 59} {
		if got := table.Loads(at(second)); len(got) != 1 || got[0].ThrottleMs != 60_000 {
			t.Errorf("after %d seconds: got %+v, want one client with a delay of a minute", second, got)
		}
	}
	if got := table.Loads(at(70)); len(got) != 0 {
		t.Errorf("got %+v after the delay, want nothing", got)
	}
}

func TestTableIsBoundedAndLosesNoRequest(t *testing.T) {
	table := NewTable(start)
	const each = 2 * clientsMax
	for i := range 2 * each {
		client, name := app, fmt.Sprint(i, strings.Repeat("x", 1000))
		if client.ID = name; i >= each {
			client.User = name
		}
		counters, _ := table.Counters(client, start)
		counters.Add(0, 0)
	}
	loads, total, ann := table.Loads(at(1)), 0.0, 0.0
	for _, l := range loads {
		if total += l.Requests; l.User == app.User {
			ann += l.Requests
		}
		if n := max(len(l.ClientID), len(l.User)); n > nameBytesMax+len("…") {
			t.Fatalf("a name has %d bytes, want it truncated", n)
		}
	}
	if len(loads) != clientsMax+hostsMax+1 || total != 2*each || ann != each {
		t.Errorf("got %d entries with %v requests, %v of them by ann; want %d, %d and %d", len(loads), total, ann, clientsMax+hostsMax+1, 2*each, each)
	}
}

func TestResponseWithoutTheFieldIsUnsupported(t *testing.T) {
	if _, err := Result(new(kmsg.DescribeClientQuotasResponse)); !errors.Is(err, ErrUnsupported) {
		t.Errorf("got error %v, want %v", err, ErrUnsupported)
	}
}

func FuzzResult(f *testing.F) {
	f.Add([]byte{3, 2, 'a'})
	f.Fuzz(func(t *testing.T, content []byte) {
		var resp kmsg.DescribeClientQuotasResponse
		resp.UnknownTags.Set(tag, content)
		loads, _ := Result(&resp)
		loads = append(loads, Load{string(content), "ann", "::1", 1, 2, 3, 4})
		Attach(&resp, loads)
		if got, err := Result(&resp); err != nil || fmt.Sprint(got) != fmt.Sprint(loads) {
			t.Errorf("got %v (error %v) after a round trip, want %v", got, err, loads)
		}
	})
}
