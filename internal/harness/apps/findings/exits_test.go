package findings

import (
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/harness/apps/traffic"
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
