package external

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
)

func TestRowsDoNotDependOnTheEncoding(t *testing.T) {
	for _, output := range []string{"a\nb c\na", "a\r\nb c\r\na\r\n", "\ufeffa\n\n b c \n\ufeffa\n\r\n", "a\rb c\ra", "\xff\xfea\x00\n\x00b\x00 \x00c\x00\n\x00a\x00"} {
		if rows, err := ParseRows([]byte(output)); err != nil || !slices.Equal(rows, []string{"a", "b c", "a"}) {
			t.Errorf("%q: got %q and the error %v, want a, b c, a", output, rows, err)
		}
	}
}

func FuzzParseRows(f *testing.F) {
	f.Add([]byte("\ufeffa\r\n\n b\n"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, output []byte) {
		rows, _ := ParseRows(output)
		for _, row := range rows {
			if row == "" || strings.ContainsAny(row, "\r\n") || row != strings.TrimSpace(row) {
				t.Errorf("got the row %q, want one line without surrounding space", row)
			}
		}
	})
}

var phases = chaos.Phases{Calm: chaos.Duration(time.Second), Faults: chaos.Duration(30 * time.Second)}

func handle(p *Provider, at time.Duration, path, key string) traffic.Call {
	request := httptest.NewRequest(http.MethodPost, path, nil)
	request.Header.Set("IDEMPOTENCY-key", key)
	call := NewCall("app-1", request, nil)
	call.Sent = at
	p.Handle(&call)
	return call
}

func TestCallIsDecoded(t *testing.T) {
	var body bytes.Buffer
	w := gzip.NewWriter(&body)
	_, err := w.Write([]byte("plain"))
	testutil.Must(t, errors.Join(err, w.Close()))
	request := httptest.NewRequest(http.MethodPut, "/orders/a%2F7", nil)
	request.Header.Set("Content-Encoding", "gzip")
	if r := NewCall("app-1", request, body.Bytes()).Record; string(r.Key) != "a/7" || string(r.Value) != "plain" || len(r.Headers) > 0 {
		t.Errorf("got the key %q, the value %q and the headers %q, want a/7, plain and none", r.Key, r.Value, r.Headers)
	}
	if r := NewCall("app-1", request, []byte("invalid")).Record; len(r.Headers) == 0 {
		t.Error("an invalid body has lost its Content-Encoding, so it would count as decoded")
	}
}

func TestProviderExecutesEachKeyOnce(t *testing.T) {
	p := NewProvider(Endpoint{IdempotencyKey: "header.Idempotency-Key"}, phases)
	for i, c := range []struct {
		path, key string
		effective bool
	}{{"/a", "1", true}, {"/a", "1", false}, {"/a", "1", false}, {"/a", "2", true}, {"/b", "1", true}, {"/a", "", true}, {"/a", "", true}} {
		if call := handle(p, 0, c.path, c.key); call.Effective != c.effective || call.Status != http.StatusOK {
			t.Errorf("call %d: got status %d and effective=%t, want 200 and %t", i, call.Status, call.Effective, c.effective)
		}
	}
}

func TestProviderFailsOnlyInTheFaultPhase(t *testing.T) {
	p := NewProvider(Endpoint{IdempotencyKey: "header.idempotency-key"}, phases)
	var statuses []int
	var effective []bool
	for _, key := range []string{"a", "a", "b", "c", "d", "e", "e"} {
		call := handle(p, phases.Calm.D(), "/", key)
		statuses, effective = append(statuses, call.Status), append(effective, call.Effective)
	}
	if !slices.Equal(statuses, []int{0, 200, 200, 200, 200, 503, 200}) || !slices.Equal(effective, []bool{true, false, true, true, true, false, true}) {
		t.Errorf("got the statuses %v and the effects %v, want a lost response with an effect, and a 503 that leaves its key unused", statuses, effective)
	}
	for range faultCycle {
		if call := handle(p, phases.FaultsEnd().D(), "/", ""); call.Status != http.StatusOK {
			t.Errorf("got the status %d after the faults, want 200", call.Status)
		}
	}
}

func TestLookupsFailAndAreCountedButAreNoOutputs(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
		p, o := NewProvider(Endpoint{}, phases), traffic.NewObserver(traffic.Config{})
		log := o.Log()
		log.Sinks = []traffic.Sink{{Name: "api", Endpoint: true}}
		var statuses []int
		for range 6 {
			statuses = append(statuses, p.Serve(o, 0, phases.Calm.D(), traffic.Call{Method: method}))
		}
		if !slices.Equal(statuses, []int{0, 200, 200, 200, 200, 503}) || len(log.Sinks[0].Calls) > 0 || findings.CountHits(log) != 1 {
			t.Errorf("%s: got the statuses %v and the calls %v, want both faults to reach the program, and no calls", method, statuses, log.Sinks[0].Calls)
		}
		want := "api: 6 requests, 0 executed, 6 read-only; 1 responses lost, 1 requests rejected with 503"
		if got := findings.SummarizeCalls(log); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got the summary %q, want %q", method, got, want)
		}
	}
}

// The faults must be those that a plan would accept if the peer were a service.
func TestLinkFaultsAreValidAndResetEveryCut(t *testing.T) {
	app := chaos.App{Services: []chaos.Service{{Name: "a", Instances: 2}, {Name: "db", Instances: 1}}}
	for seed := range uint64(20) {
		plan := chaos.WithAppOf(chaos.DrawForApp(seed, chaos.RunMin), app)
		faults := LinkFaults(&plan, "db", []string{"a-1", "a-2"})
		plan.App.NetworkFaults = faults
		testutil.Must(t, plan.Validate())
		if len(faults) == 0 {
			t.Errorf("seed %d has no faults", seed)
		}
		for i, f := range faults {
			if f.For > 0 && f.Delay == 0 && (faults[i+1].Kind != chaos.NetworkReset || faults[i+1].At <= f.At || faults[i+1].At >= f.End()) {
				t.Errorf("seed %d: %s is followed by %s, want a reset during it", seed, f, faults[i+1])
			}
		}
	}
}
