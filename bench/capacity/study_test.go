package capacity_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/bench"
	"odradek/bench/capacity"
	"odradek/bench/page"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/reports"
)

func plan(rounds int, names ...string) capacity.Plan {
	p := capacity.Plan{P99Ms: 50, Seconds: 5, Rounds: rounds, MaxGiB: 10}
	for _, name := range names {
		p.Clusters = append(p.Clusters, capacity.Cluster{Name: name, Workload: bench.Workload{RecordBytes: 1000}})
	}
	return p
}

// model measures clusters that keep every rate up to a limit, which a linger of 5 ms doubles, and acks=1 raises
// by half. "fast" has three times the limit of the others. change may alter each result.
func model(change func(cluster string, r *bench.Result)) func(capacity.Cluster, bench.Workload) (*bench.Result, error) {
	return func(c capacity.Cluster, w bench.Workload) (*bench.Result, error) {
		limit := 10_000 * cmp.Or(map[string]float64{"fast": 3}[c.Name], 1) * cmp.Or(map[int]float64{5: 2, 6: 2.05}[w.LingerMs], 1) * cmp.Or(map[string]float64{"1": 1.5}[w.Acks], 1)
		records := int64(min(float64(w.Rate), limit) * w.Seconds)
		r := &bench.Result{
			Workload: w, RateMissed: float64(w.Rate) > limit, Replicas: 3, EndToEndMs: bench.Percentiles{P50: 3, P99: 9, Count: records},
			Produce: bench.Part{Records: records, Bytes: records * 1000, Seconds: w.Seconds, Client: 1, Busy: 0.2, Cores: 8, Threads: 2},
		}
		if change != nil {
			change(c.Name, r)
		}
		return r, nil
	}
}

func complete(t *testing.T, s *capacity.Study) *capacity.Report {
	t.Helper()
	testutil.Must(t, s.Plan.Check())
	s.Stepped = func(string, capacity.Step) error { return nil }
	testutil.Must(t, s.Complete())
	return s.Report
}

func html(t *testing.T, r *capacity.Report) string {
	t.Helper()
	var out strings.Builder
	testutil.Must(t, reports.WriteMeasurement(&out, page.Capacity(r)))
	return out.String()
}

func TestRatioNeedsTheWholeMethod(t *testing.T) {
	drift, confirmations := 1.0, 0
	for want, test := range map[string]struct {
		plan   func(*capacity.Plan)
		result func(string, *bench.Result)
	}{
		"; fast sustains 3.0 times as much as slow.": {},
		"is within the uncertainty":                  {plan: func(p *capacity.Plan) { p.Clusters[1].Name = "equal" }},
		"a single round":                             {plan: func(p *capacity.Plan) { p.Rounds = 1 }},
		"the runs differ in linger_ms":               {plan: func(p *capacity.Plan) { p.Clusters[1].Workload.LingerMs = 1 }},
		"the cap on a topic's size limited fast":     {plan: func(p *capacity.Plan) { p.MaxGiB = 0.7 }},
		"the runs differ in replication_factor":      {result: func(name string, r *bench.Result) { r.Replicas = len(name) + int(name[0])%2 }},
		"the load generator limited slow":            {result: func(_ string, r *bench.Result) { r.Produce.Client = 2 * r.Produce.Seconds }},
		"lost connections limited slow":              {result: func(_ string, r *bench.Result) { r.Disconnected = r.RateMissed }},
		"other programs":                             {result: func(_ string, r *bench.Result) { r.Produce.Busy = 1 }},
		"slow sustains none of the rates":            {result: func(_ string, r *bench.Result) { r.EndToEndMs.P99 = 51 }},
		"the rounds of fast differ": {result: func(name string, r *bench.Result) {
			if r.Workload.Seconds > 5 && name == "fast" {
				confirmations++
			}
			r.RateMissed = r.RateMissed || confirmations > 1 && r.Workload.Rate > 9000
		}},
		"the warm-up of slow did not settle": {result: func(_ string, r *bench.Result) { drift *= 0.9; r.EndToEndMs.P50 = drift }},
	} {
		p := plan(3, "slow", "fast")
		if test.plan != nil {
			test.plan(&p)
		}
		r := complete(t, &capacity.Study{Report: &capacity.Report{Plan: p}, Measure: model(test.result)})
		if hasRatio := r.Ratios[0].Factor > 0; !strings.Contains(r.Answer, want) || hasRatio == strings.Contains(r.Answer, "no ratio") || hasRatio != strings.Contains(html(t, r), "The ratio of") {
			t.Errorf("got %q and the ratio %+v, want %q, and either a ratio or a reason", r.Answer, r.Ratios[0], want)
		}
	}
}

// A broker with a JIT compiler may fail its first step, and needs a real load to become fast.
func TestWarmupRisesWithTheRateThatAClusterSustains(t *testing.T) {
	steps, last := 0, 0
	s := &capacity.Study{Report: &capacity.Report{Plan: plan(1, "a")}}
	s.Measure = model(func(_ string, r *bench.Result) {
		if steps++; steps == 1 {
			r.EndToEndMs.P99 = 60
		}
	})
	s.Stepped = func(doing string, step capacity.Step) error {
		if strings.HasSuffix(doing, "warm-up") && s.Plan.Sustains(step) {
			last = step.Rate
		}
		return nil
	}
	testutil.Must(t, s.Complete())
	if sustained := s.Outcomes[0].Sustained.Rate; 4*last < sustained {
		t.Errorf("the warm-up ended at %d records/s, want at least a quarter of the sustained %d", last, sustained)
	}
}

func TestTuningNamesTheBestSettingAndItsRisk(t *testing.T) {
	p := plan(1, "a")
	p.Vary = []capacity.Variation{{Key: "linger.ms", Values: []string{"0", "5", "6"}}, {Key: "compression.type", Values: []string{"none", "lz4"}}, {Key: "acks", Values: []string{"all", "1"}}}
	r := complete(t, &capacity.Study{Report: &capacity.Report{Plan: p}, Measure: model(nil)})
	o := r.Outcomes[0]
	if got, want := p.Describe(o.Median.Setting), "linger.ms=5 compression.type=none acks=1"; got != want || len(r.Of("a", capacity.Tuning)) != 5 || o.Sustained.Rate < 27_000 || o.Sustained.Rate > 30_000 {
		t.Errorf("got %s at %d records/s after %d trials, want %s near 30,000 after 5", got, o.Sustained.Rate, len(r.Of("a", capacity.Tuning)), want)
	}
	for _, want := range []string{"with acks=1.", "acks=1 weakens durability", "result with acks=all was", "linger.ms=5\nenable.idempotence=false", "By linger.ms", "The load generator was not the limit"} {
		if !strings.Contains(html(t, r), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestStudyResumesInEveryStage(t *testing.T) {
	p := plan(2, "slow", "fast")
	p.Vary = []capacity.Variation{{Key: "linger.ms", Values: []string{"0", "5"}}}
	steps := 0
	counting := model(func(string, *bench.Result) { steps++ })
	want := complete(t, &capacity.Study{Report: &capacity.Report{Plan: p}, Measure: counting}).Answer
	for all, stop := steps, 1; stop <= all; stop += 2 {
		var saved []byte
		first := &capacity.Study{Report: &capacity.Report{Plan: p}, Run: "first", Measure: counting}
		first.Stepped = func(string, capacity.Step) (err error) {
			if saved, err = json.Marshal(first.Report); steps == stop {
				return errors.New("interrupted")
			}
			return err
		}
		if steps = 0; first.Complete() == nil {
			t.Fatalf("the interruption after step %d was ignored", stop)
		}
		second := &capacity.Study{Run: "second", Measure: counting}
		testutil.Must(t, json.Unmarshal(saved, &second.Report))
		var turns []string
		for _, trial := range complete(t, second).Trials {
			if trial.Stage == capacity.Final {
				turns = append(turns, fmt.Sprint(trial.Cluster, trial.Round))
			}
		}
		if resumed := second.Trials[0].Run != second.Trials[len(second.Trials)-1].Run; resumed != strings.Contains(html(t, second.Report), "resumed") {
			t.Errorf("after step %d of %d: the page does not report that resumed is %t", stop, all, resumed)
		}
		// It may repeat the warm-ups and one round.
		if second.Answer != want || steps > all+26 || !slices.Equal(turns, []string{"slow1", "fast1", "slow2", "fast2"}) {
			t.Errorf("after step %d of %d: got %q from %d steps and the turns %v, want %q", stop, all, second.Answer, steps, turns, want)
		}
	}
}

func TestInvalidPlansAreRejected(t *testing.T) {
	for want, vary := range map[string][]capacity.Variation{
		`unknown setting "linger"`: {{Key: "linger", Values: []string{"1"}}},
		`compression "brotli"`:     {{Key: "compression.type", Values: []string{"none", "brotli"}}},
		"varied twice":             {{Key: "acks", Values: []string{"1"}}, {Key: "acks", Values: []string{"0"}}},
		"too little":               {{Key: "record.size", Values: []string{"1", "1000000000"}}},
	} {
		p := plan(1, "a")
		if p.Vary = vary; p.Check() == nil || !strings.Contains(p.Check().Error(), want) {
			t.Errorf("got the error %v, want %q", p.Check(), want)
		}
	}
}

// The broker takes 20 ms for each request. A batch holds one record, so that limits the rate too.
func TestStudyFindsTheDelayAndLimitOfABroker(t *testing.T) {
	const secret = "confidential"
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory())
		c.Inject(brokertest.Fault{Key: kmsg.Produce, Delay: 20 * time.Millisecond})
		p := plan(1, "a")
		sample := bench.NewSample([]*kgo.Record{{Key: []byte(secret), Value: []byte(strings.Repeat(secret, 100))}})
		p.Seconds, p.FirstRate, p.Clusters[0].Workload = 1, 20, bench.Workload{Sample: sample, BatchBytes: 512, LingerMs: 2}
		r := complete(t, &capacity.Study{Report: &capacity.Report{Plan: p, Sample: sample}, Measure: func(_ capacity.Cluster, w bench.Workload) (*bench.Result, error) {
			return w.Run(t.Context(), bench.Options{BootstrapServers: c.Bootstrap(), Dial: c.Dial})
		}})
		if got := r.Outcomes[0].Sustained; got.Rate < 45 || got.Rate > 50 || got.Latency.P50 < 20 || got.Latency.P50 > 25 {
			t.Errorf("got %+v, want nearly 50 records/s with a median of 20 ms plus the linger", got)
		}
		text, err := json.Marshal(r)
		if testutil.Must(t, err); strings.Contains(string(text)+html(t, r), secret) {
			t.Error("the report has the content of a record")
		}
	})
}

func TestStepRecordsThatABrokerClosedAConnection(t *testing.T) {
	c := brokertest.Start(t)
	for _, hangsUp := range []bool{false, true} {
		var requests atomic.Int32
		c.Inject(brokertest.Fault{Key: kmsg.Produce, HangUp: true, Match: func(kmsg.Request) bool { return hangsUp && requests.Add(1) == 2 }})
		result, err := bench.Workload{RecordBytes: 100, BatchBytes: 512, Records: 20}.Run(t.Context(), bench.Options{BootstrapServers: c.Bootstrap()})
		if testutil.Must(t, err); (capacity.Probe{}).Step(result).Disconnected != hangsUp {
			t.Errorf("got Disconnected = %t, want %t", result.Disconnected, hangsUp)
		}
	}
}
