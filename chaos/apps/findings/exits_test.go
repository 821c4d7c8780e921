package findings

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestLossNamesAnInstanceThatGaveUp(t *testing.T) {
	pipelines := incidentPipelines(chaos.AtLeastOnce)
	runWithExit := func(lastError string) *run {
		r := newIncidentRun(chaos.Incident{}, "a")
		r.Processes = append(r.Processes, traffic.Process{
			Service: "relay", Instance: "relay-1", From: 1, To: r.tick(), End: "exited with code 0", Finished: true, LastError: lastError,
		})
		r.awaitEnd(pipelines)
		return r
	}
	runWithExit("error: closed").wantReport(t, pipelines, PipelineMissing, "relay-1 exited with code 0", `"error: closed"`, "restart: always")
	for _, f := range check(runWithExit("").finish(), pipelines, true).Findings {
		if strings.Contains(f.Text+f.Advice, "relay") {
			t.Errorf("an instance that finished without an error or a fault is named: %s", f.Text)
		}
	}
}

// giveUp lets the only process of an instance finish after an error.
func (r *run) giveUp(service, instance string) {
	r.Processes = slices.DeleteFunc(r.Processes, func(p traffic.Process) bool { return p.Instance == instance })
	r.Processes = append(r.Processes, traffic.Process{
		Service: service, Instance: instance, From: 1, To: r.tick(), End: "exited with code 0", Finished: true, LastError: "error: closed",
	})
}

func (r *run) wantLoss(t *testing.T, pipelines []chaos.Pipeline) traffic.Finding {
	t.Helper()
	o := check(r.finish(), pipelines, true)
	i := slices.IndexFunc(o.Findings, func(f traffic.Finding) bool { return f.Kind == PipelineMissing })
	if i < 0 {
		t.Fatalf("got %+v, want a loss", o)
	}
	return o.Findings[i]
}

func TestLossNamesOnlyAServiceThatTakesPart(t *testing.T) {
	for name, c := range map[string]struct {
		work  func(*run)
		named bool
	}{
		"consumes another topic": {func(r *run) { r.assign("other-1", invoices0) }, false},
		"writes another topic":   {func(r *run) { r.produce("other-1", invoices0, "z") }, false},
		"writes the target":      {func(r *run) { r.output("other-1", "a") }, true},
		"consumes the source":    {func(r *run) { r.fetch("other-1", orders0, 0, 1) }, true},
		"does nothing":           {func(*run) {}, false},
	} {
		r := newIncidentRun(chaos.Incident{}, "a", "b", "c")
		c.work(r)
		r.giveUp("other", "other-1")
		r.output("app-1", "c")
		if f := r.wantLoss(t, incidentPipelines(chaos.AtLeastOnce)); strings.Contains(f.Text, "other-1 exited") != c.named {
			t.Errorf("a service that %s: got %q, want named=%t", name, f.Text, c.named)
		}
	}
}

func TestRestartIsAdvisedOnlyForAnUncommittedRecord(t *testing.T) {
	for _, committed := range []bool{true, false} {
		r := newIncidentRun(chaos.Incident{}, "a", "b")
		r.output("app-1", "a")
		if !committed {
			r.Commits = nil
		}
		r.giveUp("app", "app-1")
		f := r.wantLoss(t, incidentPipelines(chaos.AtLeastOnce))
		if !strings.Contains(f.Text, "app-1 exited") || strings.Contains(f.Advice, "restart: always") == committed {
			t.Errorf("committed=%t: got %q with the advice %q", committed, f.Text, f.Advice)
		}
	}
}

func TestCommittedRecordIsLostOnceNoInstanceIsLeft(t *testing.T) {
	pipelines := pipeline("orders", "ledger", "", chaos.AtLeastOnce)
	r := newIncidentRun(chaos.Incident{}, "a", "b")
	r.input("c")
	r.read("a")
	r.Processes[1].Service = "app"
	r.giveUp("app", "app-1")
	r.Stopped = r.now + time.Second
	r.wantReport(t, pipelines, "had not caught up")
	r.giveUp("app", "app-2")
	if f := r.wantLoss(t, pipelines); len(f.Records) != 1 || !strings.Contains(f.Text, `key "b"`) {
		t.Errorf("got %q for %d records, want only the committed one", f.Text, len(f.Records))
	}
}
