package findings

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func (r *run) logs(instance string, lines ...string) {
	for _, text := range lines {
		r.Lines = append(r.Lines, traffic.Line{At: r.tick(), Instance: instance, Text: text})
	}
}

// fail lets an instance's process log some lines and exit with an error, and starts the next.
func (r *run) fail(instance string, lines ...string) {
	r.logs(instance, lines...)
	at := r.tick()
	i := slices.IndexFunc(r.Processes, func(p traffic.Process) bool { return p.Instance == instance && p.To == 0 })
	r.Processes[i].To, r.Processes[i].End = at, "exited with code 1"
	r.Processes = append(r.Processes, traffic.Process{Instance: instance, From: r.tick()})
}

func TestAdviceOnAMissingOutputFollowsTheEvidence(t *testing.T) {
	const reset, blocks, ignored = "auto.offset.reset", "a call that blocks", "Check the result of every produce"
	stopConsuming := func(r *run) {
		r.assign("app-1", orders0)
		r.input("a")
		r.fetch("app-1", orders0, 0, 1)
		r.output("app-1", "a")
		r.input("b")
	}
	for _, c := range []struct {
		name         string
		build        func(r *run)
		want, absent []string
	}{
		{"a consumer starts at the end", func(r *run) {
			r.input("a", "b")
			r.fetch("app-1", orders0, 1, 2)
			r.output("app-1", "b")
		}, []string{"app-1 fetched from orders/0@1 on", reset}, nil},
		{"a consumer seeks past its committed offset", func(r *run) {
			r.input("a", "b")
			r.commit("app-1", orders0, 0)
			r.fetch("app-1", orders0, 1, 2)
			r.output("app-1", "b")
		}, []string{"instead of seeking"}, []string{reset}},
		{"the program only produces", func(r *run) {
			r.input("a")
			r.produce("app-1", invoices0, "heartbeat")
		}, []string{"never fetched a record", "No group assigned orders/0"}, []string{reset}},
		{"the loop has ended", func(r *run) {
			stopConsuming(r)
			r.now += time.Minute
			r.Stopped = r.now
			r.assign("app-1")
			r.fail("app-1", "context canceled")
		}, []string{"last fetched records at 1.300s", "app-1 has owned orders/0 since 1.100s", blocks,
			"1.100s app-1 is assigned orders/0", "1.300s app-1 makes the program's last fetch"}, []string{reset, "exited"}},
		{"a crash loop before the fetch", func(r *run) {
			stopConsuming(r)
			r.assign("app-1")
			r.fail("app-1", "first")
			r.fail("app-1", "starting", "i/o timeout", "\tat Main.java:3", "")
		}, []string{"orders/0 has had no owner since 1.600s", `exited twice; at 2.400s, app-1 exited with code 1 after it had logged "i/o timeout"`,
			"app-1 leaves orders/0 without an owner", "app-1 logs: i/o timeout", "2.400s app-1 process ends"}, []string{reset, blocks}},
		{"a crash loop after the fetch", func(r *run) {
			r.consumeAB()
			r.fail("app-1", "panic: unknown topic", "goroutine 1 [running]:")
		}, []string{`exited once`, `logged "panic: unknown topic"`}, []string{blocks}},
		{"an exit after a produce error", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", notLeader)
			r.fail("app-1", "cannot produce")
		}, []string{"responds NOT_LEADER", `logged "cannot produce"`}, []string{ignored}},
		{"stuck after an earlier exit", func(r *run) {
			r.fail("app-1")
			r.consumeAB()
		}, []string{"exited once", blocks}, nil},
		{"an exit after SIGTERM", func(r *run) {
			r.consumeAB()
			r.Faults = []traffic.Fault{{From: r.now, To: r.now + time.Second, Kind: "stop", Machines: []string{"app-1"}}}
			r.fail("app-1")
		}, []string{blocks}, []string{"exited once"}},
		{"an exit of another service", func(r *run) {
			r.Processes[0].Service = "billing"
			r.consumeAB()
			r.fail("app-2")
		}, []string{blocks}, []string{"exited"}},
		{"a commit before an unanswered attempt", func(r *run) {
			r.consumeAB()
			r.output("app-1", "b")
			r.commit("app-1", orders0, 2)
			r.produce("app-1", payments0, "a", unanswered, gone)
			r.produce("app-1", payments0, "a", unanswered, gone)
		}, []string{"committed past orders/0@0 at 1.500s, before it first sent the output at 1.600s"}, []string{ignored}},
		{"a commit before a rejected attempt", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.produce("app-1", payments0, "a", notLeader)
		}, []string{"before it first sent the output"}, []string{ignored}},
		{"a commit between attempts", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", notLeader)
			r.commit("app-1", orders0, 2)
			r.produce("app-1", payments0, "a", notLeader)
		}, []string{ignored}, []string{"before it first sent"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRun()
			c.build(r)
			found := check(r.finish(), []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}}, true).Findings
			var out strings.Builder
			Print(&out, found)
			text := strings.Join(strings.Fields(out.String()), " ")
			for _, part := range slices.Concat(c.want, c.absent) {
				if want := slices.Contains(c.want, part); strings.Contains(text, part) != want {
					t.Errorf("contains %q: got %t, want %t in:\n%s", part, !want, want, &out)
				}
			}
			for _, f := range found {
				if len(slices.Compact(slices.Clone(f.Story))) != len(f.Story) {
					t.Errorf("the story repeats a step:\n%s", &out)
				}
			}
		})
	}
}

func TestStoryShowsOneTruncationOfTwoCopies(t *testing.T) {
	r := newRun()
	r.produce("app-1", orders0, "a", acks1, gone)
	r.produce("app-1", orders0, "a", acks1, gone, func(a *attempt) { a.BaseOffset = 1 })
	r.Truncations = []traffic.Truncation{{At: r.tick(), Broker: "node-1", Partition: orders0}}
	x := newIndex(r.finish())
	var out strings.Builder
	PrintStory(&out, x.briefStory(x.sendsWhere(func(s *send) bool { return string(s.content.key) == "a" }), nil))
	if got := strings.Count(out.String(), "truncates"); got != 1 {
		t.Errorf("got %d truncations, want 1 in:\n%s", got, &out)
	}
}

func TestUnconnected(t *testing.T) {
	r := newRun()
	r.Software = map[string]string{traffic.InputClient: "kgo"}
	expect := func(wantOutput string, want bool) {
		t.Helper()
		if output, got := Unconnected(&r.Log); output != wantOutput || got != want {
			t.Errorf("got %q and %t, want %q and %t", output, got, wantOutput, want)
		}
	}
	expect("it logged nothing before it was stopped", true)
	r.logs("app-2", "starting", "lookup kafka: no such host")
	r.Stopped = r.tick()
	r.logs("app-1", "shutting down")
	expect(`app-2 last logged "lookup kafka: no such host"`, true)
	r.Software["app-1"] = "" // a request without a client ID
	expect("", false)
}

func TestBacklogOfADeadServiceNamesTheInstance(t *testing.T) {
	die := func(instances int) func(*run) {
		return func(r *run) {
			r.subscribe(2)
			r.output("app-1", "a")
			r.commit("app-1", orders0, 1)
			for i := range instances {
				r.Processes[i].To, r.Processes[i].End = r.tick(), "exited with code 2"
			}
			r.Stopped = r.tick()
		}
	}
	const dead = "; the process of app-2 ended at 2.200s (exited with code 2), and no instance of its service ran afterwards judged"
	for _, pipelines := range [][]chaos.Pipeline{nil, pipeline("orders", "payments", "", chaos.AtLeastOnce)} {
		runPipelineCases(t, pipelines, true, []checkCase{
			{"all instances", "unknown", dead, die(2)},
			{"one of two", "unknown", "use less input", die(1)},
		})
	}
}
