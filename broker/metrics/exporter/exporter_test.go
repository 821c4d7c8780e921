package exporter

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"odradek/broker/metrics"
	"odradek/internal/node/web/webtest"
)

// testNode has a series of every metric and a configurable readiness.
type testNode struct {
	mu      sync.Mutex
	unready error
}

func (n *testNode) Unready() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unready
}

func (n *testNode) CatchingUp() error { return errors.New("catching up") }

func (n *testNode) Metrics() []metrics.Series {
	return metrics.NewCollector(10, true).Collect(func(m *metrics.Measures) {
		for _, metric := range metrics.All() {
			labels := make([]string, len(metric.Labels), len(metric.Labels)+1)
			for i := range labels {
				labels[i] = "a \"b\"\n\xff"
			}
			if metric.ByPartition {
				labels = append(labels, "0")
			}
			if metric.Kind == metrics.Distribution {
				var h metrics.Histogram
				h.Observe(3 * time.Millisecond)
				m.AddDurations(metric, &h, slices.Repeat([]string{"Fetch"}, len(labels))...)
				continue
			}
			if metric.Kind == metrics.Counter {
				for i := range labels {
					labels[i] = "a"
				}
			}
			m.Add(metric, 1, labels...)
		}
	})
}

func serve(t *testing.T, node Node) (address string) {
	t.Helper()
	s := httptest.NewServer(Handler(node, slog.New(slog.DiscardHandler)))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func get(t *testing.T, address, path string) (int, string) {
	t.Helper()
	return webtest.Do(t, http.DefaultClient, "GET", "http://"+address+path, "")
}

// The test parses every metric as Prometheus does, and lints the names and help texts.
func TestMetricsAreWellFormed(t *testing.T) {
	code, page := get(t, serve(t, &testNode{}), "/metrics")
	if code != http.StatusOK {
		t.Fatalf("/metrics returned %d, want 200: %s", code, page)
	}
	for _, metric := range metrics.All() {
		if !strings.Contains(page, "\n# TYPE "+metric.Name+" "+metric.Kind.String()+"\n") {
			t.Errorf("the page lacks metric %s", metric.Name)
		}
	}
	problems, err := promlint.New(bytes.NewBufferString(page)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if !strings.HasPrefix(p.Metric, "go_") {
			t.Errorf("lint problem in %s: %s", p.Metric, p.Text)
		}
	}
	for _, want := range []string{
		`odradek_log_size_bytes{partition="0",topic="\"a \\\"b\\\"\\n\\xff\""} 1`, `odradek_request_duration_seconds_bucket{api="Fetch",le="0.005"} 1`, "process_open_fds",
		"go_sched_latencies_seconds_bucket",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestHealthAndReadinessEndpoints(t *testing.T) {
	node := &testNode{unready: errors.New("starting: logs are being opened")}
	address := serve(t, node)
	if code, body := get(t, address, "/readyz"); code != http.StatusServiceUnavailable || body != "starting: logs are being opened\n" {
		t.Errorf("/readyz returned %d %q, want 503 with the reason", code, body)
	}
	node.mu.Lock()
	node.unready = nil
	node.mu.Unlock()
	for _, path := range []string{"/readyz", "/healthz"} {
		if code, body := get(t, address, path); code != http.StatusOK {
			t.Errorf("%s returned %d %q, want 200", path, code, body)
		}
	}
	for query, want := range map[string]int{"true": http.StatusServiceUnavailable, "false": http.StatusOK, "yes": http.StatusBadRequest, "": http.StatusBadRequest} {
		if code, body := get(t, address, "/readyz?in-sync="+query); code != want {
			t.Errorf("in-sync=%s returned %d %q, want %d", query, code, body, want)
		}
	}
	if code, _ := get(t, address, "/debug/pprof/"); code != http.StatusNotFound {
		t.Errorf("/debug/pprof/ returned %d, want 404", code)
	}
	if code, _ := webtest.Do(t, http.DefaultClient, "POST", "http://"+address+"/metrics", "x", "Content-Type: text/plain"); code != http.StatusMethodNotAllowed {
		t.Errorf("POST /metrics returned %d, want 405", code)
	}
}
