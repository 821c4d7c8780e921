package sim

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim/guest"
	"odradek/sim/internal/parts"
)

// doomed is a small, short plan. Tests break it from outside the schedule, because no scheduled
// fault outlasts the fault phase.
func doomed() chaos.Plan {
	plan := smallPlan()
	plan.Phases = chaos.Phases{Calm: seconds(3), Faults: seconds(2), Heal: seconds(3), Read: seconds(2)}
	return plan
}

// demand runs the simulation, which must fail with at least these kinds of violation.
func (o *observed) demand(kinds ...string) *result.Result {
	o.t.Helper()
	result := o.execute()
	var words bytes.Buffer
	result.Explain(&words)
	o.t.Logf("%s", &words)
	if result.Verdict != verdict.Fail {
		o.t.Errorf("verdict = %s, want fail", result.Verdict)
	}
	for _, kind := range kinds {
		if !slices.Contains(result.Kinds(), kind) {
			o.t.Errorf("no violation of kind %s was reported", kind)
		}
	}
	return result
}

// cut blocks all traffic between two machines.
func (o *observed) cut(from, to string) {
	a, b := o.simulation.Node(from).Host(), o.simulation.Node(to).Host()
	o.simulation.Network().Block(a, b)
	o.simulation.Network().Block(b, a)
}

func TestClusterThatNeverForms(t *testing.T) {
	o := observe(t, doomed())
	for _, pair := range [][2]string{{"node-1", "node-2"}, {"node-2", "node-3"}, {"node-1", "node-3"}} {
		o.cut(pair[0], pair[1])
	}
	result := o.demand("no-progress", "isr-not-full")
	if !strings.Contains(result.Violations[0].Words, "the topics were not created: setup: ") {
		t.Errorf("violation %q lacks the cause", result.Violations[0].Words)
	}
}

func TestNodeThatStaysCutOff(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	o := observe(t, doomed())
	o.at(5.5, func() { o.cut("node-1", "node-2"); o.cut("node-1", "node-3") })
	o.demand("isr-not-full", "metadata-behind")
}

func TestUnfinishedReadersFailTheRun(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	o := observe(t, doomed())
	o.at(7.5, func() {
		for _, n := range o.brokers {
			n.Pause(time.Hour)
		}
	})
	r := o.demand("no-progress")
	if !slices.ContainsFunc(r.Violations, func(v result.Violation) bool { return strings.HasPrefix(v.Words, clients.FinalReaderName) }) {
		t.Errorf("got %v, want a violation that names the final reader", r.Violations)
	}
	first := slices.IndexFunc(r.Violations, func(v result.Violation) bool { return v.Kind == "no-progress" })
	if words := r.Violations[first].Words; !strings.Contains(words, "in workload.Produce (") || strings.Contains(words, "goroutines of node-") {
		t.Errorf("violation is %s, want it to have the stacks of the producer, and of no broker", words)
	}
}

// The run reports that the records of a producer that reaches no broker were not accepted.
func TestNoWritesAfterHealing(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	plan := doomed()
	plan.Phases.Read = seconds(8)
	o := observe(t, plan)
	o.at(5.5, func() {
		for _, n := range o.brokers {
			o.cut("producer-1", n.Name())
		}
	})
	result := o.demand("no-progress")
	if len(result.Kinds()) != 1 || !strings.Contains(result.Violations[len(result.Violations)-1].Words, "records were sent") {
		t.Errorf("got %v, want only a violation about unacknowledged records", result.Violations)
	}
}

func TestBrokerCrashIsAViolation(t *testing.T) {
	o := observe(t, doomed())
	o.at(4, func() {
		// A broker that finds another node's data on its disk exits with an error. The test gives
		// it another node's task.
		o.brokers[1].Crash()
		task, err := guest.ParseArgs(o.tasks.broker(2, 0).Args())
		if err != nil {
			t.Fatal(err)
		}
		task.Settings["node.id"] = "7"
		o.brokers[1].SetArgs(task.Args())
	})
	result := o.demand("broker-died")
	for _, v := range result.Violations {
		if v.Kind == "broker-died" && !strings.Contains(v.Words, "node-2 exited with code 1\n    ") {
			t.Errorf("violation %q lacks the cause", v.Words)
		}
	}
}

// The run reports a broker that does not stop on request.
func TestBrokerThatNeverStops(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	o := observe(t, doomed())
	o.at(4, func() {
		o.target.Stop(chaos.Act{Nodes: []int{3}})
		o.brokers[2].Pause(time.Hour)
		// No request may reach it, because only a node's first violation has its stacks.
		for _, other := range []string{"node-1", "node-2", "producer-1", "consumer-1"} {
			o.cut("node-3", other)
		}
	})
	result := o.demand("stop-hangs", "isr-not-full")
	for _, v := range result.Violations {
		if v.Kind == "stop-hangs" && (!strings.Contains(v.Words, "goroutines of node-3:\n      goroutine ") || strings.Count(v.Words, "\n") > 80) {
			t.Errorf("violation is %s, want it to have a summary of node-3's stacks", v.Words)
		}
	}
}

// A broker that stops without being asked counts as dead, even if it exits cleanly.
func TestUnrequestedStopIsAViolation(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	o := observe(t, doomed())
	o.at(4, func() { o.brokers[2].CloseStdin() })
	o.demand("broker-died")
}

// A simulation in which nothing happened proves nothing, even if its plan requires no progress.
func TestIdleRunDoesNotPass(t *testing.T) {
	read := history.Table{Reads: []history.ReadStep{{Values: []history.ValueID{0}}}}
	for _, c := range []struct {
		name  string
		acks  string
		acked int
		made  bool // the topics
		table history.Table
		words []string
	}{
		{"all is well", "all", 1, true, read, nil},
		{"nothing acknowledged", "all", 0, true, read, []string{"nothing was acknowledged"}},
		{"nothing read", "all", 1, true, history.Table{Reads: []history.ReadStep{{Assign: true}}}, []string{"nothing was read"}},
		{"no acknowledgement asked for", "0", 0, true, read, nil},
		{"no topic made", "all", 0, false, history.Table{}, []string{"nothing was acknowledged", "nothing was read", "the topics were not created"}},
	} {
		plan := doomed()
		plan.Phases.Read = 0
		plan.Producers[0].Acks = c.acks
		r := &run{plan: plan, result: result.Result{Acked: c.acked}, progress: progress{Progress: parts.Progress{TopicsCreated: c.made}}}
		if got := r.inconclusive(&c.table); !slices.Equal(got, c.words) {
			t.Errorf("%s: got the unexpected reasons %q", c.name, got)
		}
	}
}

func TestUnprovedRunIsUnknown(t *testing.T) {
	plan := doomed()
	plan.Phases.Heal, plan.Phases.Read = 0, 0
	o := observe(t, plan)
	o.at(0.001, func() { o.brokers[1].PowerLoss(); o.brokers[2].PowerLoss() })
	if result := o.execute(); result.Verdict != verdict.Unknown {
		t.Errorf("verdict = %s with %d records acknowledged, want unknown", result.Verdict, result.Acked)
	}
}

func TestCommittedReaderMustCatchUp(t *testing.T) {
	plan := doomed()
	plan.Consumers[0].Committed = true
	o := observe(t, plan)
	o.at(6, func() {
		for _, n := range o.brokers {
			o.cut("consumer-1", n.Name())
		}
	})
	o.demand("reader-stuck")
}

func TestPermittedOutageEndsWithAnUncleanElection(t *testing.T) {
	plan := durable(smallPlan(
		chaos.Fault{At: seconds(3), For: seconds(2), Kind: chaos.WipeDisk, Target: chaos.Node(3)},
		chaos.Fault{At: seconds(4), For: seconds(1), Kind: chaos.PowerLoss, Target: chaos.Nodes(1, 2)},
	))
	plan.Cluster.Topics[0].ReplicationFactor = 2
	renewed := plan.Cluster.Topics[0]
	renewed.Name = "r0"
	plan.Phases.Heal = seconds(6)
	plan.Side.Renewers = []chaos.Renewer{{Topic: renewed, Lasts: seconds(1000)}} // its final read waits for the election
	result := observe(t, plan).pass()
	if result.Checks.Excused["isr-not-full"][oracle.LostLastReplicas] == 0 || result.Virtual <= plan.Phases.End().D() {
		t.Errorf("after %v, isr-not-full is %q, want a longer run with an excused outage", result.Virtual, result.Checks.Outcome("isr-not-full"))
	}
}
