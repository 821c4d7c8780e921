package sim

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/host"
)

// dials counts the connection attempts of a traced simulation in a time range.
func dials(t *testing.T, text *bytes.Buffer, from, to float64) (count int) {
	t.Helper()
	for line := range bytes.Lines(text.Bytes()) {
		fields := bytes.Fields(line)
		if string(fields[2]) != "dial" {
			continue
		}
		at, err := time.ParseDuration(string(fields[0]) + "s")
		if err != nil {
			t.Fatal(err)
		}
		if at.Seconds() >= from && at.Seconds() < to {
			count++
		}
	}
	return count
}

// A process in a crash loop is restarted many times and never runs for long. After the fault, it
// stays up.
func TestCrashLoop(t *testing.T) {
	o := observe(t, smallPlan(fault(chaos.CrashLoop, 2, chaos.Node(2), chaos.Params{Every: seconds(0.25)})))
	o.pass()
	exits := o.exits("node-2")
	if len(exits) < 7 || len(exits) > 9 || slices.ContainsFunc(exits, func(e exitOf) bool { return e.how != "crashed" || e.at > struck+2 }) {
		t.Errorf("got exits %v, want 7 to 9 crashes during the fault", exits)
	}
}

// A process dies when it runs out of memory, and runs again once the limit is lifted.
func TestMemoryLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("large records take long")
	}
	plan := smallPlan(fault(chaos.MemoryLimit, 2, chaos.Node(2), chaos.Params{}))
	plan.Producers[0].RecordsPerSecond, plan.Producers[0].ValueBytes = 60, 400_000
	plan.Cluster.Topics[0].Config["internal.segment.bytes"] = "4194304"
	o := observe(t, plan)
	n := o.brokers[1]
	var before, most uint64
	o.at(struck-0.001, func() { before = n.Memory() })
	for at := 0.1; at < 2; at += 0.1 {
		o.at(struck+at, func() { most = max(most, n.Memory()) })
	}
	o.execute()
	if before == 0 || most > before {
		t.Errorf("the process had %d bytes before and as many as %d during the limit", before, most)
	}
	if exits := o.exits("node-2"); n.Starved() == 0 || len(exits) == 0 || exits[0].how != "exited with code 2" {
		t.Errorf("%d allocations failed and the exits are %v, want an exit with code 2 for lack of memory", n.Starved(), exits)
	}
	if slices.ContainsFunc(o.result.Violations, func(v result.Violation) bool { return v.Kind == "broker-died" }) {
		t.Errorf("got %v, want no broker-died violation", o.result.Violations)
	}
}

// A node stops cleanly, runs the older build, and is upgraded again.
func TestOldVersion(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the guest a second time")
	}
	older := program(t) // of the same source; what is looked at is which of the two runs
	plan := smallPlan(fault(chaos.OldVersion, 2, chaos.Node(2), chaos.Params{}))
	if _, err := newRun(Options{Plan: plan, Program: older}); err == nil || !strings.Contains(err.Error(), "old-version") {
		t.Errorf("a run without an older build returned %v, want an error that names old-version", err)
	}
	o := observe(t, smallPlan())
	copied := *older
	r, err := newRun(Options{Plan: plan, Program: older, Older: &copied, Log: &o.log})
	if err != nil {
		t.Fatal(err)
	}
	o.run = r
	n := o.brokers[1]
	o.at(struck+1, func() {
		if n.Program() != &copied || !n.Running() || n.Starts() != 2 {
			t.Errorf("during the fault the node runs: %v, for the %d. time", n.Running(), n.Starts())
		}
	})
	o.pass()
	if n.Program() != older || n.Starts() != 3 {
		t.Errorf("the node was started %d times", n.Starts())
	}
}

// Stepped and drifting clocks are off by the amount that the fault specifies. Afterwards they are
// correct, except for the accumulated drift.
func TestClockFaultsShiftClocks(t *testing.T) {
	for _, c := range []struct {
		name              string
		fault             chaos.Fault
		wall, mono, after time.Duration // ahead of the others', at the fault's end, and afterwards
	}{
		{"step", fault(chaos.ClockStep, 2, chaos.Node(2), chaos.Params{Step: seconds(-7200)}), -2 * time.Hour, 0, 0},
		{"drift", fault(chaos.ClockDrift, 2, chaos.Node(2), chaos.Params{PPM: 250_000}), 500 * time.Millisecond, 500 * time.Millisecond, 500 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() && c.name != "step" {
				t.Skip("one is enough with -short")
			}
			o := observe(t, smallPlan(c.fault))
			ahead := func(reading func(n *host.Node) int64) time.Duration {
				return time.Duration(reading(o.brokers[1]) - reading(o.brokers[0])).Round(time.Millisecond)
			}
			wall := func(n *host.Node) int64 { return n.Clock().Wall(o.simulation.Now()) }
			mono := func(n *host.Node) int64 { return n.Clock().Mono(o.simulation.Now()) }
			o.at(struck+1.9999, func() {
				if ahead(wall) != c.wall || ahead(mono) != c.mono {
					t.Errorf("the node's calendar is ahead by %v, its timers by %v", ahead(wall), ahead(mono))
				}
			})
			o.at(struck+3, func() {
				if ahead(wall) != c.after {
					t.Errorf("after the fault the node's calendar is ahead by %v", ahead(wall))
				}
			})
			o.pass()
		})
	}
}

// Every buggify point fires when it is enabled, and the broker stays correct.
func TestBuggifyPointsFire(t *testing.T) {
	if testing.Short() {
		t.Skip("package buggify has a test of its own")
	}
	plan := durable(smallPlan(fault(chaos.Crash, 1, chaos.Node(2), chaos.Params{})))
	topic := plan.Cluster.Topics[0].Config
	topic["cleanup.policy"], topic["min.cleanable.dirty.ratio"], topic["internal.segment.bytes"] = "compact", "0.01", "2048"
	plan.Cluster.Config["log.cleaner.backoff.ms"] = "300"
	plan.Cluster.Config["transaction.state.log.num.partitions"] = "1"
	plan.Side.Transactors = []chaos.Transactor{{Topics: []string{"t0"}, Records: 2, Keys: 5, Pause: seconds(0.05)}}
	plan.Cluster.ObjectStore, topic["remote.storage.enable"] = true, "true"
	plan.Cluster.Config["remote.log.manager.task.interval.ms"] = "500"
	plan.Phases.Read = seconds(8)
	points := slices.DeleteFunc(slices.Clone(chaos.BuggifyPoints), func(point string) bool {
		return point == "late-fence" || point == "slow-seek" || point == "evict-early" // see TestStoredPlansPassAndReachTheirProbes
	})
	plan.Cluster.Buggify = &chaos.Buggify{Points: points, Share: 0.2}
	// One run may miss a point: the others slow it down so much that only a few transactions end.
	unfired := slices.Clone(points)
	for plan.Seed = 1; plan.Seed <= 6 && len(unfired) > 0; plan.Seed++ {
		o := observe(t, plan)
		o.pass()
		t.Logf("seed %d: %v", plan.Seed, o.view.Buggified)
		unfired = slices.DeleteFunc(unfired, func(point string) bool { return o.view.Buggified[point] > 0 })
	}
	if len(unfired) > 0 {
		t.Errorf("buggify points %v never fired", unfired)
	}
}

// Sockets can fail without a reset: silently dropped connections, connects that hang or are
// refused, and short reads.
func TestSocketFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("netsim has tests of its own")
	}
	for _, c := range []struct {
		name  string
		fault chaos.Fault
		check func(t *testing.T, o *observed, text *bytes.Buffer)
	}{
		// A client that never gets a response eventually reconnects.
		{"lost connections", fault(chaos.LoseConns, 4, chaos.Node(2), chaos.Params{Clients: true}),
			func(t *testing.T, o *observed, text *bytes.Buffer) {
				if before, after := dials(t, text, struck-2, struck), dials(t, text, struck, struck+4); after < before+3 {
					t.Errorf("%d connections were made in two seconds before, %d in four after", before, after)
				}
			}},
		// Open connections keep working, so the node is not missed.
		{"hanging connects", fault(chaos.NoConnects, 2, chaos.Node(2), chaos.Params{}),
			func(t *testing.T, o *observed, text *bytes.Buffer) {
				if n := o.brokers[1]; n.Starts() != 1 {
					t.Errorf("the node was started %d times", n.Starts())
				}
			}},
		{"short reads", fault(chaos.ShortIO, 2, chaos.Everyone, chaos.Params{Share: 0.5}),
			func(t *testing.T, o *observed, text *bytes.Buffer) {
				reads := func(from, to float64) (count int) {
					for line := range bytes.Lines(text.Bytes()) {
						fields := bytes.Fields(line)
						at, err := time.ParseDuration(string(fields[0]) + "s")
						if err == nil && string(fields[2]) == "fd_read" && at.Seconds() >= from && at.Seconds() < to {
							count++
						}
					}
					return count
				}
				if before, during := reads(struck-1, struck), reads(struck, struck+1); during*10 < before*11 {
					t.Errorf("%d reads before, %d during the fault", before, during)
				}
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var text bytes.Buffer
			plan := smallPlan(c.fault)
			o := observeTraced(t, plan, &text)
			o.pass()
			c.check(t, o, &text)
		})
	}
}

// A follower that loses its connection to a leader that accepts no new ones cannot replicate until
// the fault ends. A refused connect is retried immediately; an unanswered one has to time out.
func TestBlockedConnectsKeepFollowerOut(t *testing.T) {
	if testing.Short() {
		t.Skip("netsim has tests of its own")
	}
	tries := map[bool]int{}
	for _, refuse := range []bool{false, true} {
		reset := chaos.Fault{At: seconds(struck + 0.01), Kind: chaos.Reset, Target: chaos.Node(2)}
		var text bytes.Buffer
		o := observeTraced(t, smallPlan(fault(chaos.NoConnects, 3.5, chaos.Node(2), chaos.Params{Refuse: refuse}), reset), &text)
		led := int32(-1)
		o.at(struck-0.1, func() {
			for index := range int32(3) {
				if _, leader := o.isr(index); leader == 2 {
					led = index
				}
			}
		})
		o.at(struck+3.4, func() {
			if isr, leader := o.isr(led); leader == 2 && len(isr) > 1 {
				t.Errorf("refuse=%v: node 2 leads t0-%d with ISR %v, although no node can connect to it", refuse, led, isr)
			}
		})
		o.pass()
		tries[refuse] = dials(t, &text, struck, struck+3.4)
	}
	if tries[true] <= tries[false] {
		t.Errorf("%d connection attempts while they hung and %d while they were refused, want more of the latter", tries[false], tries[true])
	}
}
