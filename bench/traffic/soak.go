package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/bench"
	"odradek/internal/base/pause"
	"odradek/reports"
)

// expirySettings make brokers forget departed clients within minutes. By default they keep that state
// for days, which would look like a leak.
var expirySettings = []string{
	"offsets.retention.minutes=1", "offsets.retention.check.interval.ms=30000",
	"producer.id.expiration.ms=120000", "producer.id.expiration.check.interval.ms=30000",
	"transactional.id.expiration.ms=120000", "transaction.remove.expired.transaction.cleanup.interval.ms=30000",
}

// A gauge is a quantity that has to stay level.
type gauge struct {
	name      string
	metric    string // summed over the nodes; empty for the latency, which the client measures
	unit      float64
	growthMax float64 // the tolerated growth, as a fraction
}

var gauges = []gauge{
	{"resident memory, MiB", "process_resident_memory_bytes", 1 << 20, 0.1},
	{"heap goal of the collector, MiB", "go_memstats_next_gc_bytes", 1 << 20, 0.1},
	{"goroutines", "go_goroutines", 1, 0.05},
	{"file descriptors", "process_open_fds", 1, 0.05},
	{"end-to-end p99 of the median second, ms", "", 1, 0.5},
}

const (
	soakRate      = 20 // records per second, of the permanent and of the temporary clients
	visitSeconds  = 6  // how long a set of temporary clients stays
	samplesMin    = 8  // two for each quarter of the run
	scrapeTimeout = 30 * time.Second
)

// soakRun collects a sample of each gauge after every cycle of temporary clients. They have all left
// by then, so the samples are comparable.
type soakRun struct {
	samples map[gauge][][2]float64 // minutes and values
	cycles  int

	mu        sync.Mutex
	latencies []float64 // the p99 of the seconds since the last sample
}

func (o *options) soak(ctx context.Context) error {
	settings := append([]string{"metrics.listen=" + addressPattern(o.port+metricsPorts)}, expirySettings...)
	return o.withCluster(o.program, o.port, append(settings, directListeners(o.port)...), func(c *cluster) error {
		s := &soakRun{samples: map[gauge][][2]float64{}}
		permanent, err := s.run(ctx, c, o.soakTime)
		m := reports.Measurement{Title: "Mixed load for " + o.soakTime.String(), Commands: []string{o.command}, Words: []string{
			c.origin.String(),
			fmt.Sprintf("Permanent clients write and read %d records per second on three nodes. Meanwhile, %d topics were created and deleted, each with new producers and groups, "+
				"some with TLS, transactions or compression. Offsets, producer IDs and transactional IDs expire within two minutes.", soakRate, s.cycles*len(mixedRows)),
		}}
		section, verdict := s.judge()
		if err != nil {
			verdict, m.Words = "failed", append(m.Words, "The run stopped early: "+err.Error())
		} else {
			t := trial{Result: permanent}
			m.Words = append(m.Words, fmt.Sprintf("The brokers used %s cores, and the clients %s. The permanent clients wrote %s records per second, with an end-to-end p99 of %s ms.",
				number(t.cores()), number(t.Produce.Client/t.Produce.Seconds), number(t.Produce.PerSecond()), number(t.latency().P99)))
			if verdict != "level" {
				err = errors.New("the run does not show that all figures stay level")
			}
		}
		m.Sections = []reports.Section{section}
		err = errors.Join(err, o.writeReport(m, nil))
		fmt.Printf("verdict=%s samples=%d\n", verdict, s.cycles)
		return err
	})
}

// run returns the result of the permanent clients.
func (s *soakRun) run(ctx context.Context, c *cluster, length time.Duration) (permanent *bench.Result, err error) {
	target, err := c.target(ctx, false)
	if err != nil {
		return nil, err
	}
	target.Progress = func(p bench.Progress) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if p.Second.EndToEnd.Count > 0 {
			s.latencies = append(s.latencies, p.Second.EndToEnd.P99)
		}
	}
	w := workloadOf(retentionRow)
	w.Rate, w.BurstRecords, w.LeadInSeconds, w.Seconds = soakRate, 0, 0, length.Seconds()
	// The log reaches this limit within the first quarter of an hour.
	w.TopicConfigs = map[string]string{"segment.bytes": "1048576", "retention.bytes": "1048576"}
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() (err error) {
		permanent, err = w.Run(ctx, target)
		return err
	})
	all.Go(func() error { return s.cycle(ctx, c, length) })
	err = all.Wait()
	return permanent, err
}

// cycle runs light versions of the mixed rows in turn.
func (s *soakRun) cycle(ctx context.Context, c *cluster, length time.Duration) error {
	for start := time.Now(); ; s.cycles++ {
		for _, row := range mixedRows {
			w := workloadOf(row)
			w.Partitions, w.Producers, w.Groups = 4, min(w.Producers, 4), min(w.Groups, 3)
			w.Rate, w.BurstRecords, w.LeadInSeconds, w.Seconds = soakRate, min(w.BurstRecords, 10), 0, min(visitSeconds, length.Seconds()/200)
			if err := c.load(ctx, w); err != nil {
				return fmt.Errorf("%s: %w", row, err)
			}
		}
		// Let the nodes close the connections and the files of the last topic.
		if !pause.For(ctx, 2*time.Second) || time.Since(start) > length {
			return context.Cause(ctx)
		}
		if err := s.sample(c, time.Since(start).Minutes()); err != nil {
			return err
		}
	}
}

func (s *soakRun) sample(c *cluster, minute float64) error {
	s.mu.Lock()
	latencies := s.latencies
	s.latencies = nil
	s.mu.Unlock()
	if len(latencies) == 0 {
		return errors.New("the permanent consumer read nothing during a whole cycle")
	}
	sums := map[string]float64{"": median(latencies)}
	for _, address := range c.addresses(metricsPorts) {
		if err := scrape(address, sums); err != nil {
			return err
		}
	}
	fmt.Printf("minute %.1f", minute)
	for _, g := range gauges {
		value := sums[g.metric] / g.unit
		s.samples[g] = append(s.samples[g], [2]float64{minute, value})
		fmt.Printf("; %s: %s", g.name, number(value))
	}
	fmt.Println()
	return nil
}

// scrape adds a node's metrics to sums.
func scrape(address string, sums map[string]float64) error {
	response, err := (&http.Client{Timeout: scrapeTimeout}).Get("http://" + address + "/metrics")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	for _, g := range gauges {
		if g.metric == "" {
			continue
		}
		var value float64
		_, rest, _ := strings.Cut(string(body), "\n"+g.metric+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			return fmt.Errorf("read %s from %s: %w", g.metric, address, err)
		}
		sums[g.metric] += value
	}
	return nil
}

// judge returns the table and the charts of the gauges, and the verdict: level, growing or unknown.
func (s *soakRun) judge() (section reports.Section, verdict string) {
	section.Name = "Over time"
	if s.cycles < samplesMin {
		section.Words = []string{fmt.Sprintf("A verdict needs %d samples, and the run has %d.", samplesMin, s.cycles)}
		return section, "unknown"
	}
	section.Words = []string{"Each figure is the median of a quarter of the run; resources are summed over the nodes. Growth compares the last quarter with the second, because logs and caches fill during the first."}
	table, verdict := newTable(1, "quantity", "first quarter", "second", "third", "last", "growth", "tolerated", "verdict"), "level"
	for _, g := range gauges {
		var quarters [4][]float64
		for i, point := range s.samples[g] {
			quarters[4*i/s.cycles] = append(quarters[4*i/s.cycles], point[1])
		}
		row := []string{g.name}
		for _, quarter := range quarters {
			row = append(row, number(median(quarter)))
		}
		growth, trend := median(quarters[3])/median(quarters[1])-1, "level"
		if growth > g.growthMax {
			trend, verdict = "growing", "growing"
		}
		table.Rows = append(table.Rows, append(row, fmt.Sprintf("%+.1f %%", 100*growth), fmt.Sprintf("%.0f %%", 100*g.growthMax), trend))
		section.Charts = append(section.Charts, reports.Chart{Name: g.name, X: reports.Axis{Name: "minutes"}, Curves: []reports.Curve{{Points: s.samples[g]}}})
	}
	section.Tables = []reports.Table{table}
	return section, verdict
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
