// Package exporter serves a node's Prometheus metrics and health checks over HTTP: /metrics,
// /healthz and /readyz. It is for real machines only; simulations do not include it.
package exporter

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"odradek/broker/metrics"
)

// scrapesMax limits concurrent scrapes. Further ones get status 503.
const scrapesMax = 4

// schedulerLatency selects go_sched_latencies_seconds, the time for which goroutines wait for a CPU.
// A node has no pool of request handlers, so this is where a lack of CPU shows.
var schedulerLatency = collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile(`^/sched/latencies:seconds$`)}

// Node is the source of metrics and readiness. *broker.Broker implements it.
type Node interface {
	// Metrics measures the node.
	Metrics() []metrics.Series
	// Unready returns why the node can't lead partitions now, or nil.
	Unready() error
}

// Follower is a Node with replicas. *broker.Broker implements it.
type Follower interface {
	// CatchingUp returns why the node is unready or has not caught up since it started, or nil.
	CatchingUp() error
}

// Handler returns the HTTP handler for a node.
func Handler(node Node, logger *slog.Logger) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{node}, diskCollector{"/proc/self/io"}, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(schedulerLatency)))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelWarn), ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: scrapesMax,
	}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) { serveReadiness(w, r, node) })
	return mux
}

// serveReadiness responds to /readyz. With in-sync=true, the node's replicas must also have caught
// up. in-sync is a query parameter rather than a separate path, so that the same probe also works
// with an older release, which ignores it.
func serveReadiness(w http.ResponseWriter, r *http.Request, node Node) {
	check := node.Unready
	query := r.URL.Query()
	switch inSync := query.Get("in-sync"); {
	case !query.Has("in-sync") || inSync == "false":
	case inSync == "true":
		if follower, ok := node.(Follower); ok {
			check = follower.CatchingUp
		}
	default:
		http.Error(w, fmt.Sprintf("in-sync must be true or false, got %q", inSync), http.StatusBadRequest)
		return
	}
	if reason := check(); reason != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprintln(w, reason)
		return
	}
	io.WriteString(w, "ready\n")
}

// collector is an unchecked prometheus.Collector: it describes no metrics in advance, because the
// labels depend on the configuration.
type collector struct{ node Node }

func (c collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(to chan<- prometheus.Metric) {
	kinds := map[metrics.Kind]prometheus.ValueType{metrics.Gauge: prometheus.GaugeValue, metrics.Counter: prometheus.CounterValue}
	descriptions := map[*metrics.Metric]*prometheus.Desc{}
	for _, s := range c.node.Metrics() {
		description := descriptions[s.Metric]
		if description == nil {
			description = prometheus.NewDesc(s.Name, s.Help, s.Names, nil)
			descriptions[s.Metric] = description
		}
		var made prometheus.Metric
		var err error
		if s.Durations != nil {
			made, err = prometheus.NewConstHistogram(description, s.Durations.Count, s.Durations.Sum, s.Durations.UpTo, s.Values...)
		} else {
			made, err = prometheus.NewConstMetric(description, kinds[s.Kind], s.Value, s.Values...)
		}
		if err != nil {
			made = prometheus.NewInvalidMetric(description, err)
		}
		to <- made
	}
}
