package chaos

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// seconds converts fractional seconds to a Duration.
func seconds(n float64) Duration { return Duration(n * float64(time.Second)) }

// basePlan is a small valid plan for tests to change.
func basePlan() Plan {
	return Plan{
		Version: PlanVersion, Seed: 1,
		Phases: Phases{seconds(5), seconds(35), seconds(10), seconds(10)},
		Cluster: Cluster{Nodes: 5, Topics: []Topic{
			{Name: "t0", Partitions: 2, ReplicationFactor: 3, Config: map[string]string{"min.insync.replicas": "2"}},
		}},
		Producers: []Producer{{Topics: []string{"t0"}, Acks: "all", BatchBytes: 1000, RecordsPerSecond: 10, ValueBytes: 100, MaxInFlight: 1}},
		Consumers: []Consumer{{Topics: []string{"t0"}, MaxBytes: 1000}},
	}
}

var plans sync.Map // by seed

// planOf returns a seed's unfocused plan. It is cached, because many tests inspect the same seeds.
// A test that modifies a plan must generate its own.
func planOf(seed uint64) Plan {
	p, known := plans.Load(seed)
	if !known {
		p, _ = plans.LoadOrStore(seed, DrawUnfocused(seed, RunDefault))
	}
	return p.(Plan)
}

func text(t rapid.TB, p Plan) string {
	t.Helper()
	var b bytes.Buffer
	if err := WritePlan(&b, p); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestDrawIsDeterministicValidAndWithinTheLimits(t *testing.T) {
	seen := map[Kind]int{}
	calm := 0
	for seed := range uint64(400) {
		p := planOf(seed)
		if !reflect.DeepEqual(p, DrawUnfocused(seed, RunDefault)) {
			t.Fatalf("seed %d yields different plans", seed)
		}
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if p.Phases.End().D() != RunDefault {
			t.Fatalf("seed %d lasts %s, want RunDefault", seed, p.Phases.End())
		}
		if lost := lossyTopics(p); len(lost) > 0 {
			t.Fatalf("seed %d may lose acks=all records of %v:\n%s", seed, lost, text(t, p))
		}
		if len(p.Schedule) == 0 {
			calm++
		}
		for _, f := range p.Schedule {
			seen[f.Kind]++
		}
	}
	for _, k := range Kinds() {
		if slices.ContainsFunc(operatorKinds(), func(r kindSpec) bool { return r.kind == k }) {
			continue // see TestSeedsIncludeEveryOperatorFault
		}
		if k.OnStore() {
			continue // see TestTieredPlansHaveEveryFeature
		}
		if k == CopyTwice || k == DecayActive {
			continue // see TestSeedsChangeFilesOfStoppedNodes
		}
		if k == DecaySnapshot {
			continue // see TestAThirdOfThePlansHealOnlyACore
		}
		if k == CopyCluster {
			continue // see TestMaintenancePlansHaveEveryEvent
		}
		if k == HungDisk || k == BlockPort || k == Reject || k == NameServer {
			continue // see TestSeedsHaveEveryLastingFault
		}
		if k == SlowSync {
			continue // see TestSafeguardsCostNoAvailability in package sim
		}
		if k == SlowTopic {
			continue // see TestSeedsHaveEveryDiskPlan
		}
		if k == LateRequests {
			continue // see TestGeneratedPlansFitDriverWithoutFeatures in package proc
		}
		if k == Misconfigure {
			continue // see TestFirstSeedsHaveExtremeSettings
		}
		// An older build must be given to the run (see WithVersions), and no mixed plan flips bits.
		if byHand := k == OldVersion || k == FlippedBit; byHand != (seen[k] == 0) || !byHand && seen[k] < 4 {
			t.Errorf("%s was generated %d times in 400 seeds, want at least 4, or 0 for a manual kind", k, seen[k])
		}
	}
	if calm < 4 || calm > 40 {
		t.Errorf("%d of 400 seeds have no fault, want 4 to 40", calm)
	}
}

// Recurring operator requests stay within a plan's limits, however long the run is.
func TestLongPlansAreValid(t *testing.T) {
	for seed := range uint64(16) {
		p := DrawFor(seed, 10*time.Minute)
		if err := p.Validate(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestDrawForUsesTheRequestedDuration(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{
		time.Second: RunMin, RunMin: RunMin, 45 * time.Second: 45 * time.Second, 5 * time.Minute: 5 * time.Minute,
	} {
		p := DrawFor(3, asked)
		if p.Phases.End().D() != want {
			t.Errorf("DrawFor %s lasts %s, want %s", asked, p.Phases.End(), want)
		}
		if err := p.Validate(); err != nil {
			t.Errorf("DrawFor %s: %v", asked, err)
		}
	}
}

// The standard workload is the same for every seed; only its faults vary.
func TestStandardVariesOnlyInItsFaults(t *testing.T) {
	one, other := Standard(1, RunDefault), Standard(2, RunDefault)
	for _, p := range []Plan{one, other} {
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		if lost := p.Promises().MayLoseAcksAll; lost != nil {
			t.Errorf("may lose acks=all records of %v", lost)
		}
	}
	if reflect.DeepEqual(one.Schedule, other.Schedule) {
		t.Error("two seeds have the same faults")
	}
	operations := 0.0 // per second: sends and polls, with at most one poll per pause
	for _, producer := range one.Producers {
		operations += producer.RecordsPerSecond
	}
	for _, consumer := range one.Consumers {
		operations += time.Second.Seconds() / consumer.Pause.D().Seconds()
	}
	if operations != operationsPerSecond {
		t.Errorf("got %g operations per second, want %d", operations, operationsPerSecond)
	}
	other.Seed, other.Schedule = one.Seed, one.Schedule
	if !reflect.DeepEqual(one, other) {
		t.Errorf("the plans differ in more than their faults:\n%+v\n%+v", one, other)
	}
}

func TestPlanRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := Draw(rapid.Uint64().Draw(t, "seed"))
		var first bytes.Buffer
		if err := WritePlan(&first, p); err != nil {
			t.Fatal(err)
		}
		back, err := ReadPlan(bytes.NewReader(first.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(p, back) {
			t.Fatalf("the plan changed in a round trip:\n%+v\n%+v", p, back)
		}
	})
}

func TestRemovingFaultsKeepsValidityAndGuarantees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := Draw(rapid.Uint64Max(1000).Draw(t, "seed"))
		if rapid.Bool().Draw(t, "beyond the limits") && p.Cluster.Nodes > 1 {
			p.Schedule = append(p.Schedule,
				Fault{At: p.Phases.Calm + seconds(4), For: seconds(1), Kind: PowerLoss, Target: Node(1)},
				Fault{At: p.Phases.Calm + seconds(4), For: seconds(1), Kind: PowerLoss, Target: Node(2)},
				Fault{At: p.Phases.Calm + seconds(4), For: seconds(1), Kind: Crash, Target: Node(2)})
		}
		smaller := p
		smaller.Schedule = slices.DeleteFunc(slices.Clone(p.Schedule), func(Fault) bool { return rapid.Bool().Draw(t, "drop") })
		if err := smaller.Validate(); err != nil {
			t.Fatal(err)
		}
		before, after := p.Promises(), smaller.Promises()
		for _, topic := range after.MayLoseAcksAll {
			if !slices.Contains(before.MayLoseAcksAll, topic) {
				t.Fatalf("topic %s may lose records only after faults were removed: %v", topic, smaller.Schedule)
			}
		}
	})
}

func TestPromisesFollowTheDurabilityLimits(t *testing.T) {
	power := func(s Selector) Fault { return Fault{At: seconds(6), For: seconds(1), Kind: PowerLoss, Target: s} }
	disk := func(k Kind, s Selector) Fault {
		f := Fault{At: seconds(6), For: seconds(1), Kind: k, Target: s, Params: Params{Share: 1, Op: "read"}}
		switch k {
		case BitRot:
			f.Params.Op = ""
		case CrashLoop:
			f.Params = Params{Every: seconds(1)}
		case OldVersion, FullDisk, WipeDisk, OldDisk, SwapDisks, FlippedBit:
			f.Params = Params{}
		}
		return f
	}
	later := func(f Fault) Fault { f.At += seconds(20); return f }
	after := func(times int, f Fault) Fault {
		f.After = Trigger{Probe: AnyProbe, Within: seconds(5), Times: times}
		return f
	}
	crash := func(s Selector) Fault { return Fault{At: seconds(6), For: seconds(1), Kind: Crash, Target: s} }
	stop := func(at float64, s Selector) Fault {
		return Fault{At: seconds(at), For: seconds(1), Kind: Stop, Target: s}
	}
	for _, c := range []struct {
		name     string
		insync   string
		durable  bool
		unclean  bool
		schedule Schedule
		all, one bool // may be lost
	}{
		{"no faults", "1", false, false, nil, false, false},
		{"a rolling restart", "2", false, false, Schedule{stop(6, Node(1)), stop(18, Node(2))}, false, false},
		{"stops that overlap", "2", false, false, Schedule{stop(6, Node(1)), stop(8, Node(2))}, false, true},
		{"a stop of all", "2", false, false, Schedule{stop(6, Everyone)}, false, true},
		{"crashes of all keep the page cache", "1", false, false, Schedule{crash(Everyone)}, false, true},
		{"one node's power with min.insync 2", "2", false, false, Schedule{power(Node(1)), power(Node(1))}, false, true},
		{"one node's power with min.insync 1", "1", false, false, Schedule{power(Node(1))}, true, true},
		{"two nodes' power", "2", false, false, Schedule{power(Node(1)), power(Node(2))}, true, true},
		{"all nodes lose power", "2", false, false, Schedule{power(Everyone)}, true, true},
		{"all nodes lose power, synced", "1", true, false, Schedule{power(Everyone), crash(Node(2))}, false, true},
		{"the leader's power once", "2", false, false, Schedule{power(LeaderOf("t0", 0))}, false, true},
		{"the leader's power twice", "2", false, false, Schedule{power(LeaderOf("t0", 0)), power(LeaderOf("t0", 0))}, true, true},
		{"one node's power and another's crash", "2", false, false, Schedule{power(Node(1)), crash(Node(2))}, true, true},
		{"one node's power and its own crash", "2", false, false, Schedule{power(Node(1)), crash(Node(1))}, false, true},
		{"failing, full and rotten disks", "2", false, false, Schedule{
			disk(DiskError, Everyone), disk(FullDisk, Everyone), disk(BitRot, Everyone), disk(SwapDisks, Nodes(1, 2))}, false, true},
		{"one node's power, another's disk fails", "2", false, false, Schedule{power(Node(1)), disk(DiskError, Node(2))}, true, true},
		{"a wiped disk", "2", true, false, Schedule{disk(WipeDisk, Node(1))}, false, true},
		{"a wiped disk with min.insync 1", "1", true, false, Schedule{disk(WipeDisk, Node(1))}, true, true},
		{"a disk wiped twice", "2", true, false, Schedule{disk(WipeDisk, Node(1)), disk(WipeDisk, Node(1))}, true, true},
		{"a wiped disk and the same node's power", "2", true, false, Schedule{disk(WipeDisk, Node(1)), power(Node(1))}, false, true},
		{"a wiped disk and another's power", "2", true, false, Schedule{disk(WipeDisk, Node(1)), power(Node(2))}, true, true},
		{"a wiped disk and its own failures", "2", true, false, Schedule{disk(WipeDisk, Node(1)), disk(DiskError, Node(1))}, false, true},
		{"a wiped disk and another's failure", "2", true, false, Schedule{disk(WipeDisk, Node(1)), disk(DiskError, Node(2))}, true, true},
		{"a wiped disk and another's failure, later", "2", true, false, Schedule{disk(WipeDisk, Node(1)), later(disk(BitRot, Node(2)))}, false, true},
		{"an observer's disk rolled back", "2", false, false, Schedule{disk(OldDisk, Node(4))}, false, true},
		{"a voter's disk rolled back", "2", true, false, Schedule{disk(OldDisk, Node(3))}, true, true},
		{"a flipped bit", "2", false, false, Schedule{disk(FlippedBit, Node(1))}, false, true},
		{"a flipped bit with min.insync 1", "1", false, false, Schedule{disk(FlippedBit, Node(1))}, true, true},
		{"an older build", "2", false, false, Schedule{power(Node(1)), disk(OldVersion, Node(2))}, false, true},
		{"a crash loop and another's power", "2", false, false, Schedule{power(Node(1)), disk(CrashLoop, Node(2))}, true, true},
		{"unclean election", "2", true, true, Schedule{crash(Node(2))}, true, true},
		{"the power of a node in some state", "2", false, false, Schedule{after(1, power(Everyone))}, true, true},
		{"the power of a node in some state, synced", "1", true, false, Schedule{after(3, power(Everyone))}, false, true},
		{"the leader's power, in some state", "2", false, false, Schedule{after(1, power(LeaderOf("t0", 0)))}, false, true},
		{"the leader's power, twice in some state", "2", false, false, Schedule{after(2, power(LeaderOf("t0", 0)))}, true, true},
		{"one node's power and crashes in some state", "2", false, false, Schedule{power(Node(1)), after(1, crash(Everyone))}, true, true},
		{"a disk wiped twice in some state", "2", true, false, Schedule{after(2, disk(WipeDisk, Node(1)))}, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := basePlan()
			config := p.Cluster.Topics[0].Config
			config["min.insync.replicas"] = c.insync
			if c.durable {
				config["flush.messages"] = "1"
			}
			if c.unclean {
				config["unclean.leader.election.enable"] = "true"
			}
			p.Schedule = c.schedule
			if err := p.Validate(); err != nil {
				t.Fatal(err)
			}
			got := p.Promises()
			if all := len(got.MayLoseAcksAll) > 0; all != c.all {
				t.Errorf("acks=all may be lost: %v, want %v", all, c.all)
			}
			if one := len(got.MayLoseAcksOne) > 0; one != c.one {
				t.Errorf("acks=1 may be lost: %v, want %v", one, c.one)
			}
			if !got.Progress {
				t.Error("a plan with heal and read phases does not require progress")
			}
		})
	}
}

func TestStreamsAreIndependentAndDeterministic(t *testing.T) {
	if Stream(1, "a").Uint64() == Stream(1, "b").Uint64() || Stream(1, "a").Uint64() == Stream(2, "a").Uint64() {
		t.Error("two different streams start with the same value")
	}
	if Stream(1, "a").Uint64() != Stream(1, "a").Uint64() {
		t.Error("the same stream starts with different values")
	}
}

func TestFaultString(t *testing.T) {
	f := Fault{At: seconds(7.5), For: seconds(3), Kind: Isolate, Target: LeaderOf("t0", 1), Params: Params{Clients: true}}
	if got, want := f.String(), "7.5s isolate leader/t0/1 for 3s (clients=true)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	f = Fault{At: seconds(1), Kind: Reset, Target: Everyone}
	if got, want := f.String(), "1s reset all"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryKindIsDocumented(t *testing.T) {
	for _, k := range Kinds() {
		if k.Doc() == "" || strings.HasSuffix(k.Doc(), ".") {
			t.Errorf("%s: doc is %q, want a phrase without a final period", k, k.Doc())
		}
	}
	if Kind("nonsense").Doc() != "" {
		t.Error("an unknown kind has a doc")
	}
}

// Every row defines how its kind starts and ends and names existing parameters, and generated
// faults are valid.
func TestKindTableIsComplete(t *testing.T) {
	fields := map[string]bool{}
	for i, params := 0, reflect.TypeFor[Params](); i < params.NumField(); i++ {
		name, _, _ := strings.Cut(params.Field(i).Tag.Get("json"), ",")
		fields[name] = true
	}
	cluster := basePlan().Cluster
	cluster.Dirs = 3
	d := &generator{r: Stream(1, "rows"), cluster: &cluster, lost: 2, at: seconds(6), length: seconds(1)}
	seen := map[Kind]bool{}
	for _, r := range table() {
		if seen[r.kind] || r.apply.do == nil || (r.undo.do == nil) != r.kind.has(instant) {
			t.Errorf("%s has two rows, or lacks an apply or undo action", r.kind)
		}
		seen[r.kind] = true
		for _, p := range r.params {
			if !fields[p.name] {
				t.Errorf("%s accepts %q, which is not a field of Params", r.kind, p.name)
			}
		}
		for range 100 {
			for _, f := range d.one(r.kind) {
				if err := f.check(&cluster); err != nil {
					t.Errorf("generated fault %s is invalid: %v", f, err)
				}
			}
		}
	}
}

// Every node starts with the older build, and in many plans some are downgraded after the upgrade.
func TestWithVersionsUpgradesAndDowngrades(t *testing.T) {
	back := 0
	for seed := range uint64(100) {
		p := WithVersions(Draw(seed))
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for node := 1; node <= p.Cluster.Nodes; node++ {
			if !p.Schedule.BeginsOlder(node) {
				t.Fatalf("seed %d: node %d doesn't begin with the older build", seed, node)
			}
		}
		if slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind == OldVersion && f.At > 0 }) {
			back++
		}
	}
	if back < 50 {
		t.Errorf("nodes are downgraded in %d of 100 plans, want at least 50", back)
	}
}

// A clock that is ahead shortens the guaranteed retention; one that is behind does not.
func TestFastClocksShortenGuaranteedRetention(t *testing.T) {
	p := basePlan()
	config := p.Cluster.Topics[0].Config
	config["cleanup.policy"], config["retention.ms"], config["min.compaction.lag.ms"], config["delete.retention.ms"] = "compact,delete", "10000", "7000", "2000"
	step := func(by float64) Fault {
		return Fault{At: seconds(6), For: seconds(1), Kind: ClockStep, Target: Node(1), Params: Params{Step: seconds(by)}}
	}
	for _, c := range []struct {
		schedule              Schedule
		head, lag, tombstones float64
	}{
		{nil, 10, 7, 2},
		{Schedule{step(-60)}, 10, 7, 2},
		{Schedule{step(3)}, 7, 4, 0},
		{Schedule{step(3600)}, 0, 0, 0},
		{Schedule{{At: seconds(6), For: seconds(10), Kind: ClockDrift, Target: Node(1), Params: Params{PPM: 100_000}}}, 9, 6, 1},
	} {
		p.Schedule = c.schedule
		got := p.Promises().Vanish("t0")
		if !got.Head || !got.Compacted || got.HeadAfter != int64(seconds(c.head)) || got.CompactedAfter != int64(seconds(c.lag)) || got.TombstonesFor != int64(seconds(c.tombstones)) {
			t.Errorf("schedule %v: got %+v, want head %vs, lag %vs, tombstones %vs", c.schedule, got, c.head, c.lag, c.tombstones)
		}
	}
	p.Schedule = nil
	for topic, want := range map[string]Duration{"t0": 0, "other": seconds(7)} {
		p.Producers = []Producer{{Topics: []string{topic}, Library: Librdkafka}}
		if got := p.Promises().Vanish("t0"); got.CompactedAfter != int64(want) {
			t.Errorf("with records without timestamps in %s, got %+v, want lag %v", topic, got, want)
		}
	}
	delete(config, "retention.ms")
	if got := p.Promises().Vanish("t0"); got.Head {
		t.Errorf("default retention may delete records within a run: %+v", got)
	}
	p.Schedule = Schedule{step(8 * 24 * 3600)}
	if got := p.Promises().Vanish("t0"); !got.Head {
		t.Errorf("a clock that is eight days ahead does not allow deletion: %+v", got)
	}
}

// lossyTopics returns the topics that may lose records acknowledged with acks=all, except the one
// that enables unclean elections.
func lossyTopics(p Plan) []string {
	return slices.DeleteFunc(p.Promises().MayLoseAcksAll, func(topic string) bool { return topic == uncleanTopic })
}

// A loss must not be excused merely because the only damaged node is not selected by number.
func TestFaultsOfTheFirstLeaderCountAsThoseOfOneNode(t *testing.T) {
	const first = Selector("first-leader/t0/0")
	for _, c := range []struct {
		second  Fault
		mayLose bool
	}{
		{Fault{Kind: PowerLoss, Target: first}, false},
		{Fault{Kind: WipeDisk, Target: first}, false},
		{Fault{Kind: PowerLoss, Target: LeaderOf("t0", 0)}, true},
		{Fault{Kind: WipeDisk, Target: "first-controller"}, true},
		{Fault{Kind: Misdirected, Target: first, Params: Params{Share: 1}}, true},
	} {
		p := basePlan()
		c.second.At, c.second.For = seconds(20), seconds(1)
		p.Schedule = Schedule{{At: seconds(6), For: seconds(1), Kind: PowerLoss, Target: first}, c.second}
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		if got := len(p.Promises().MayLoseAcksAll) > 0; got != c.mayLose {
			t.Errorf("%s: acks=all may be lost: %t, want %t", c.second, got, c.mayLose)
		}
	}
}
