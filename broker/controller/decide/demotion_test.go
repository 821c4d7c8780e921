package decide

import (
	"slices"
	"testing"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

type healthReports map[int32]health.Report

var stalledDisk = health.Report{StalledDir: "/data"}

func misses(ids ...int32) health.Report { return health.Report{Unreachable: ids} }

// reviewedWorld is a world whose nodes' health is reviewed every second.
type reviewedWorld struct {
	*world
	Diagnosis
	now      time.Time
	silent   int32
	disabled bool
	// heardAt holds the last heartbeats of the nodes that have vanished.
	heardAt map[int32]time.Time
}

func newReviewedWorld(t *testing.T, nodes int32) *reviewedWorld {
	w := &reviewedWorld{world: newWorld(), now: time.Unix(1e9, 0)}
	w.settings.Static = map[string]string{"min.insync.replicas": "2"}
	for id := range nodes {
		w.up(t, id+1)
	}
	return w
}

func (w *reviewedWorld) review(t *testing.T, seconds int, reports healthReports) (demoted []int32) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		e := Evidence{Image: w.image, Heartbeats: map[int32]HealthReport{}, Now: w.now, Confirmation: 2 * time.Second, MayDemote: !w.disabled}
		for id := range w.image.Brokers {
			if id != w.silent {
				e.Heartbeats[id] = HealthReport{reports[id], w.now}
			}
			if at, vanished := w.heardAt[id]; vanished {
				e.Heartbeats[id] = HealthReport{At: at}
			}
		}
		w.Diagnosis = w.Next(e)
		w.decide(t, func(p *Plan) { w.Verdicts = p.Demote(w.Diagnosis) })
	}
	return w.Verdicts.Demoted()
}

func TestOnlyAMinorityWithClearEvidenceIsDemoted(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, silent int32
		disabled      bool
		reports       healthReports
		want          []int32
	}{
		"stalled disk":       {nodes: 3, reports: healthReports{2: stalledDisk}, want: []int32{2}},
		"no inbound":         {nodes: 3, reports: healthReports{1: misses(3), 2: misses(3)}, want: []int32{3}},
		"no outbound":        {nodes: 3, reports: healthReports{3: misses(1, 2)}, want: []int32{3}},
		"slow":               {nodes: 3, reports: healthReports{1: {Slow: []int32{3}}, 2: misses(3)}, want: []int32{3}},
		"a rack":             {nodes: 5, reports: healthReports{1: misses(3, 4, 5), 2: misses(3, 4, 5)}, want: []int32{1, 2}},
		"two brokers":        {nodes: 2, reports: healthReports{1: misses(2)}},
		"equal halves":       {nodes: 4, reports: healthReports{1: misses(3, 4), 2: misses(3, 4)}, want: []int32{3, 4}},
		"every link":         {nodes: 3, reports: healthReports{1: misses(2, 3), 2: misses(3)}},
		"most disks":         {nodes: 3, reports: healthReports{1: stalledDisk, 2: stalledDisk}},
		"about to be fenced": {nodes: 3, silent: 3, reports: healthReports{1: misses(3), 2: misses(3)}},
		"disabled":           {nodes: 3, disabled: true, reports: healthReports{2: stalledDisk}},
	} {
		w := newReviewedWorld(t, c.nodes)
		w.silent, w.disabled = c.silent, c.disabled
		if early, got := w.review(t, 2, c.reports), w.review(t, 1, c.reports); early != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: demoted %v before the confirmation and %v after it, want none and %v", name, early, got, c.want)
		}
	}
}

func TestOneEndOfACutLinkIsDemoted(t *testing.T) {
	link := healthReports{1: misses(2), 2: misses(1)}
	for name, c := range map[string]struct {
		nodes, silent   int32
		disabled        bool
		before, reports healthReports
		early, want     []int32
	}{
		"both directions":    {nodes: 3, reports: link, want: []int32{2}},
		"one direction":      {nodes: 3, reports: healthReports{2: misses(1)}, want: []int32{1}},
		"common end":         {nodes: 5, reports: healthReports{1: misses(2, 3)}, want: []int32{1}},
		"demoted end":        {nodes: 3, before: healthReports{2: misses(1)}, reports: link, early: []int32{1}, want: []int32{1}},
		"sick node":          {nodes: 3, reports: healthReports{1: misses(2), 3: stalledDisk}, early: []int32{3}, want: []int32{3}},
		"separate links":     {nodes: 5, reports: healthReports{1: misses(2), 3: misses(4)}, want: []int32{2, 4}},
		"two of three zones": {nodes: 6, reports: healthReports{1: misses(3, 4), 2: misses(3, 4), 3: misses(1, 2), 4: misses(1, 2)}, want: []int32{3, 4}},
		"silent end":         {nodes: 4, silent: 1, reports: link},
		"two brokers":        {nodes: 2, reports: link},
		"disabled":           {nodes: 3, disabled: true, reports: link},
	} {
		w := newReviewedWorld(t, c.nodes)
		w.silent, w.disabled = c.silent, c.disabled
		w.review(t, 5, c.before)
		if early, got := w.review(t, 4, c.reports), w.review(t, 30, c.reports); !slices.Equal(early, c.early) || !slices.Equal(got, c.want) {
			t.Errorf("%s: demoted %v at first and then %v, want %v and %v", name, early, got, c.early, c.want)
		}
	}
}

func TestEachDemotionLastsLongerUntilARestart(t *testing.T) {
	w := newReviewedWorld(t, 3)
	for _, seconds := range []int{2, 4, 8} {
		w.review(t, 3, healthReports{1: stalledDisk})
		w.Diagnosis = Diagnosis{Verdicts: w.Verdicts} // another controller takes over
		if during, after := w.review(t, seconds, nil), w.review(t, 1, nil); during == nil || after != nil {
			t.Fatalf("demoted %v for %d seconds after the repair and then %v, want node 1 and then none", during, seconds, after)
		}
	}
	w.review(t, 3, healthReports{1: stalledDisk})
	w.up(t, 1)
	if w.review(t, 1, nil); w.Verdicts != nil {
		t.Errorf("got %+v after a restart, want no verdict", w.Verdicts)
	}
}

func TestDemotionTakesOnlyWhatAPartitionCanSpare(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, isr []int32
		silent, full  int32
		unclean       bool
		wantLeader    int32
		wantISR       []int32
	}{
		"leader":             {replicas: []int32{1, 2, 3}, wantLeader: 2, wantISR: []int32{2, 3}},
		"follower":           {replicas: []int32{3, 1, 2}, wantLeader: 3, wantISR: []int32{3, 2}},
		"at the minimum":     {replicas: []int32{1, 2}, wantLeader: 2, wantISR: []int32{1, 2}},
		"only replica":       {replicas: []int32{1}, wantLeader: 1, wantISR: []int32{1}},
		"silent successor":   {replicas: []int32{1, 2}, silent: 2, wantLeader: 1, wantISR: []int32{1, 2}},
		"full successor":     {replicas: []int32{1, 2}, full: 2, wantLeader: 1, wantISR: []int32{1, 2}},
		"evicted followers":  {replicas: []int32{1, 2, 3}, isr: []int32{1}, wantLeader: 2, wantISR: []int32{2}},
		"unclean is enabled": {replicas: []int32{1, 2, 3}, isr: []int32{1}, unclean: true, wantLeader: 1, wantISR: []int32{1}},
	} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", c.replicas...)
		if c.isr != nil {
			w.decide(t, func(p *Plan) { p.AlterPartition(w.alter(1, "t", c.isr...)) })
		}
		if c.unclean {
			topic := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}
			w.decide(t, func(p *Plan) { p.IncrementalAlterConfigs(setConfig(topic, "unclean.leader.election.enable", "true")) })
		}
		w.silent, w.full[c.full] = c.silent, true
		w.review(t, 4, healthReports{1: stalledDisk})
		got, leads := w.image.Topic("t").Partition(0), w.Verdicts.Of(1).Leads
		if got.Leader != c.wantLeader || !slices.Equal(got.ISR, c.wantISR) || leads != (got.Leader == 1) {
			t.Errorf("%s: got %s and Leads %t, want leader %d and ISR %v", name, describe(got), leads, c.wantLeader, c.wantISR)
		}
	}
}

func TestLeaderThatOnlySyncsSlowlyKeepsThePartitionsThatNeedIt(t *testing.T) {
	w := newReviewedWorld(t, 3)
	w.createOn(t, "pair", 1, 2)
	w.createOn(t, "triple", 1, 2, 3)
	w.review(t, 4, healthReports{1: {StalledDir: "/data", SyncOnly: true}})
	if pair, triple := w.image.Topic("pair").Partition(0), w.image.Topic("triple").Partition(0); pair.Leader != 1 || triple.Leader != 2 {
		t.Errorf("got %s and %s, want the leaders 1 and 2", describe(pair), describe(triple))
	}
}

func TestDemotedFollowerEndsTheEpochOnlyIfConsumersMayReadFromIt(t *testing.T) {
	for _, redirects := range []bool{false, true} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", 1, 2, 3)
		if leader := w.image.Brokers[1]; redirects {
			leader.Features = append(leader.Features, metadata.FeatureRange{Name: metadata.RedirectsReads})
		}
		w.review(t, 4, healthReports{3: stalledDisk})
		if got := w.image.Topic("t").Partition(0); len(got.ISR) != 2 || (got.LeaderEpoch > 0) != redirects {
			t.Errorf("got %s, want two in-sync replicas, and a new leader epoch: %t", describe(got), redirects)
		}
	}
}

func TestNodeThatSyncsSlowlyTakesOverOnlyFromOneThatIsStuck(t *testing.T) {
	for wantLeader, report := range map[int32]health.Report{1: {Slow: []int32{1}}, 2: misses(1)} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", 1, 2, 3)
		busy := report
		busy.SlowSync = true
		w.review(t, 4, healthReports{2: report, 3: busy})
		if got := w.image.Topic("t").Partition(0); got.Leader != wantLeader {
			t.Errorf("after the reports %+v: got %s, want leader %d", report, describe(got), wantLeader)
		}
	}
}

func TestNodeWithoutNewConnectionsTakesOverOnlyFromAHungDisk(t *testing.T) {
	for wantLeader, reports := range map[int32]healthReports{
		3: {2: {Unreachable: []int32{3}, Undialable: []int32{1}}},
		1: {2: {Undialable: []int32{1}}, 3: stalledDisk},
	} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", 3, 1)
		demoted := w.review(t, 6, reports)
		if got := w.image.Topic("t").Partition(0); got.Leader != wantLeader || !slices.Equal(demoted, []int32{3}) {
			t.Errorf("after the reports %+v: got %s with %v demoted, want leader %d with node 3 demoted", reports, describe(got), demoted, wantLeader)
		}
	}
}

func TestVanishedBrokersAreNoEvidenceAgainstTheSurvivors(t *testing.T) {
	w := newReviewedWorld(t, 5)
	w.heardAt = map[int32]time.Time{3: w.now, 4: w.now, 5: w.now}
	for second := range 9 {
		if w.review(t, 1, healthReports{1: misses(3, 4, 5), 2: misses(3, 4, 5)}); w.Verdicts != nil {
			t.Fatalf("got the verdicts %+v after %d s, want none", w.Verdicts, second+1)
		}
	}
}

func TestLeaderAtACutIsReplacedByAReplicaThatHasItsRecordsAndCanCommit(t *testing.T) {
	w := newReviewedWorld(t, 5)
	w.createOn(t, "stays", 4, 5, 1)
	w.createOn(t, "bridged", 4, 5, 3)
	w.createOn(t, "spread", 4, 1, 3)
	w.review(t, 6, healthReports{1: misses(4, 5), 2: misses(4, 5)})
	for topic, want := range map[string]int32{"stays": 4, "bridged": 3, "spread": 3} {
		if got := w.image.Topic(topic).Partition(0); got.Leader != want {
			t.Errorf("%s: got %s, want leader %d", topic, describe(got), want)
		}
	}
}
