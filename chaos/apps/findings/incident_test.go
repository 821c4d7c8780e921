package findings

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func incidentPipelines(g chaos.Guarantee) []chaos.Pipeline {
	return []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{g}}}
}

// newIncidentRun returns a run whose faults are over, and in which app-1 has fetched and committed keys.
func newIncidentRun(incident chaos.Incident, keys ...string) *run {
	r := newRun()
	r.Ending = &traffic.Ending{Incident: &incident, From: r.now}
	r.assign("app-1", orders0)
	r.input(keys...)
	r.fetch("app-1", orders0, 0, int64(len(keys)))
	r.commit("app-1", orders0, int64(len(keys)))
	return r
}

// awaitEnd advances the time until the incident is over, and returns how long that took.
func (r *run) awaitEnd(pipelines []chaos.Pipeline) time.Duration {
	for IncidentWait(&r.Log, pipelines, time.Minute, r.now) > 0 {
		r.now += QuietTime
	}
	r.Stopped = r.now
	return r.now - r.Ending.LastInput
}

func (r *run) wantReport(t *testing.T, pipelines []chaos.Pipeline, parts ...string) {
	t.Helper()
	o := check(r.finish(), pipelines, true)
	report := fmt.Sprintf("unknown: %s", o.Unknown)
	for _, f := range o.Findings {
		report += fmt.Sprintf("\n%s: %s. %s", f.Kind, Summary(f), f.Advice)
	}
	for _, part := range parts {
		if !strings.Contains(report, part) {
			t.Errorf("want %q in:\n%s", part, report)
		}
	}
}

func TestIncidentEndsWhenCompleteOrAtItsDeadline(t *testing.T) {
	acknowledge := func(first int64) func(*run) {
		return func(r *run) {
			r.output("app-1", "b")
			r.Commits, r.Fetches[0].Share = nil, true
			r.Acknowledgements = []traffic.Acknowledgement{{Group: "billing", Partition: orders0, First: first, Last: 1}}
		}
	}
	const afterTimeouts = time.Minute + IdleTime + QuietTime
	for name, c := range map[string]struct {
		change func(*run)
		want   time.Duration
	}{
		"complete":            {func(r *run) { r.output("app-1", "b") }, endingMin},
		"missing":             {func(*run) {}, 6 * time.Minute},
		"declared deadline":   {func(r *run) { r.Ending.Deadline = chaos.Duration(time.Minute) }, time.Minute},
		"no commits":          {func(r *run) { r.output("app-1", "b"); r.Commits = nil }, afterTimeouts},
		"wrong IDs":           {func(r *run) { r.Produces[2].Records[0].Key = []byte("other") }, IdleTime},
		"acknowledged":        {acknowledge(0), endingMin},
		"partly acknowledged": {acknowledge(1), afterTimeouts},
	} {
		r := newIncidentRun(chaos.Incident{}, "a", "b")
		r.output("app-1", "a")
		c.change(r)
		if got := r.awaitEnd(incidentPipelines(chaos.AtLeastOnce)); got != c.want {
			t.Errorf("%s: the run waited %v, want %v", name, got, c.want)
		}
	}
}

func TestFlushAtTheStopHidesNoLoss(t *testing.T) {
	r, pipelines := newIncidentRun(chaos.Incident{}, "a", "b"), incidentPipelines(chaos.AtLeastOnce)
	r.awaitEnd(pipelines)
	r.output("app-1", "b")
	r.wantReport(t, pipelines, `pipeline-missing: key "a"`, "waited 6m0s", "{deadline: 12m}")
	r.output("app-1", "a")
	r.wantReport(t, pipelines, "weak-pass: some outputs were seen in payments only after", "weak-pass: app-2 got no work")
}

func TestEveryInstanceMustAcceptAFreshRequest(t *testing.T) {
	for want, last := range map[string]traffic.Call{
		"instance-dead: app-2 accepted none of its 2": {Status: 503, Sent: time.Hour},
		"none was left for the deadline":              {Status: 503, Sent: time.Minute},
		"status 400 suggests":                         {Status: 400, Sent: time.Hour},
		"unknown: [no pipeline is declared":           {Status: 200, Sent: time.Hour, Effective: true},
	} {
		r := newIncidentRun(chaos.Incident{}, "a")
		last.Instance = "app-2"
		r.Sources = []traffic.Source{{Name: "checkouts", Calls: []traffic.Call{{Instance: "app-2", Effective: true}, {Instance: "app-2", Sent: r.now}, last}}}
		r.wantReport(t, nil, want)
	}
}

func TestOnlyThePoisonRecordNeedsNoOutput(t *testing.T) {
	r := newIncidentRun(chaos.Incident{Poison: &chaos.InputRecord{Key: new("bad"), Value: new("v")}}, "a", "bad", "b")
	pipelines := incidentPipelines(chaos.AtLeastOnce)
	pipelines[0].Or = []chaos.End{{Topic: "invoices"}}
	r.output("app-1", "a")
	r.produce("app-1", invoices0, "an error report")
	r.wantReport(t, pipelines, `pipeline-missing: key "b"`)
	r.output("app-1", "b")
	r.wantReport(t, pipelines, "unknown: []\nweak-pass")
}

func TestRepeatedInputNeedsOneOutput(t *testing.T) {
	r, pipelines := newIncidentRun(chaos.Incident{RepeatsInputs: true}, "a", "a", "b"), incidentPipelines(chaos.ExactlyOnce)
	r.output("app-1", "a", "b")
	r.wantReport(t, pipelines, "unknown: []\nweak-pass")
	r.output("app-1", "a")
	r.wantReport(t, pipelines, `pipeline-duplicate: key "a" was repeated in orders, and is twice in payments`)
}

func TestRepeatedInputsProveNothingUnlessAPipelineJudgesThem(t *testing.T) {
	for guarantee, inputs := range map[chaos.Guarantee][]string{chaos.ExactlyOnce: {"a", "b"}, chaos.AtLeastOnce: {"a", "a", "b"}} {
		r := newIncidentRun(chaos.Incident{RepeatsInputs: true}, inputs...)
		r.output("app-1", "a", "b")
		r.wantReport(t, incidentPipelines(guarantee), "unknown: [no exactly-once pipeline has a repeated input")
	}
}

func TestDeadLettersAfterTheIncidentWeakenAPass(t *testing.T) {
	r, pipelines := newIncidentRun(chaos.Incident{}, "a", "b", "c"), incidentPipelines(chaos.AtLeastOnce)
	pipelines[0].Or = []chaos.End{{Topic: "invoices"}}
	r.output("app-1", "a")
	r.produce("app-1", invoices0, "b")
	r.produce("app-1", invoices0, "c")
	r.wantReport(t, pipelines, "weak-pass: 2 of the 3 inputs")
}

func TestInstanceThatOnlyWritesDeadLettersUntilTheDeadlineFails(t *testing.T) {
	for name, c := range map[string]struct {
		invalid, diverted, delivered int // invalid is of the 20 inputs before the incident
		wait                         time.Duration
		want                         string
	}{
		"it never recovers":               {0, 3, 0, time.Hour, "instance-dead: app-1"},
		"few inputs are invalid":          {2, 8, 0, time.Hour, "instance-dead: app-1"},
		"most inputs are invalid":         {15, 8, 0, time.Hour, "weak-pass"},
		"it recovers":                     {0, 8, 1, time.Hour, "weak-pass"},
		"it has too few inputs":           {0, 2, 0, time.Hour, "unknown: [app-1"},
		"it has no input at the deadline": {0, 8, 0, 0, "unknown: [app-1"},
	} {
		t.Run(name, func(t *testing.T) {
			r, pipelines, offset := newRun(), incidentPipelines(chaos.AtLeastOnce), int64(0)
			pipelines[0].Or = []chaos.End{{Topic: "invoices"}}
			handle := func(count int, to traffic.Partition) {
				for range count {
					r.input(fmt.Sprint(offset))
					r.fetch("app-1", orders0, offset, offset+1)
					r.produce("app-1", to, fmt.Sprint(offset))
					offset++
					r.commit("app-1", orders0, offset)
				}
			}
			r.assign("app-1", orders0)
			handle(c.invalid, invoices0)
			handle(20-c.invalid, payments0)
			r.Faults = append(r.Faults, traffic.Fault{From: r.tick()})
			r.Ending = &traffic.Ending{Incident: &chaos.Incident{}, From: r.tick()}
			r.now += c.wait
			handle(c.diverted, invoices0)
			handle(c.delivered, payments0)
			r.wantReport(t, pipelines, c.want)
		})
	}
}
