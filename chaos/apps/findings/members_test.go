package findings

import (
	"slices"
	"testing"
	"time"

	"odradek/chaos/apps/traffic"
)

func TestProcessThatOutlivesItsConsumerFails(t *testing.T) {
	const dead = "it is silent"
	for name, change := range map[string]func(*run){
		dead:                   func(*run) {},
		"it is a standby":      func(r *run) { r.Polls["app-2"] = traffic.Poll{At: r.Stopped - time.Second} },
		"its session is long":  func(r *run) { r.Polls["app-2"] = traffic.Poll{At: 1, Session: time.Hour} },
		"it has finished":      func(r *run) { r.Processes[1].To = r.Stopped - time.Second },
		"it never had a group": func(r *run) { r.Assignments = nil },
		"it joins at the stop": func(r *run) { r.Assignments[0].At = r.Stopped },
		"it was just cut off":  func(r *run) { r.Faults = []traffic.Fault{{To: r.Stopped - time.Second}} },
	} {
		r := newRun()
		r.Assignments, r.Polls = []traffic.Assignment{{Client: "app-2", Group: "g", Partitions: []traffic.Partition{orders0}}}, map[string]traffic.Poll{"app-2": {At: 1}}
		log := r.finish()
		change(r)
		found := check(log, nil, true).Findings
		if slices.ContainsFunc(found, func(f traffic.Finding) bool { return f.Kind == ConsumerDead && f.Client == "app-2" }) != (name == dead) {
			t.Errorf("%s: got %v, want %s only if %s", name, found, ConsumerDead, dead)
		}
		if name == dead && Idle(log, 0, log.Stopped) {
			t.Error("the run is shortened although a member is silent")
		}
	}
}
