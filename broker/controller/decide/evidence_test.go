package decide

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"odradek/broker/metadata"
)

// graph is a cluster with lasting faults. Its vanished brokers have not been fenced yet.
type graph struct {
	image    *metadata.Image
	reports  healthReports
	vanished nodeSet
}

func generateGraph(t *rapid.T) graph {
	g := graph{image: &metadata.Image{Brokers: map[int32]*metadata.Broker{}}, reports: healthReports{}}
	nodes, density := rapid.Int32Range(1, 12).Draw(t, "nodes"), rapid.IntRange(0, 8).Draw(t, "density")
	for node := range nodes {
		g.image.Brokers[node] = &metadata.Broker{ID: node, Epoch: 1}
		switch rapid.IntRange(0, 9).Draw(t, "state") {
		case 8:
			g.reports[node] = stalledDisk
		case 9:
			g.vanished = append(g.vanished, node)
		}
	}
	for node := range nodes {
		report := g.reports[node]
		for peer := range nodes {
			if peer != node && (g.vanished.has(peer) || rapid.IntRange(0, 19).Draw(t, "link") >= 20-density) {
				report.Unreachable = append(report.Unreachable, peer)
			}
		}
		g.reports[node] = report
	}
	return g
}

// settle reviews the graph for 20 seconds, and returns every node that was demoted at any time.
func (g graph) settle(d *Diagnosis, start time.Time) (everDemoted nodeSet) {
	for second := range 20 {
		e := Evidence{Image: g.image, Heartbeats: map[int32]HealthReport{}, Now: start.Add(time.Duration(second+1) * time.Second), Confirmation: 2 * time.Second, MayDemote: true}
		for node := range g.image.Brokers {
			e.Heartbeats[node] = HealthReport{g.reports[node], e.Now}
		}
		for _, node := range g.vanished {
			e.Heartbeats[node] = HealthReport{At: start}
		}
		*d = d.Next(e)
		everDemoted = append(everDemoted, nodeSet(d.Verdicts.Demoted()).minus(everDemoted)...)
	}
	return everDemoted
}

func (g graph) works(set nodeSet) bool {
	return !slices.ContainsFunc(set, func(node int32) bool {
		return g.reports[node].StalledDir != "" || overlaps(g.reports[node].Unreachable, set)
	})
}

// largestWorking tries every subset.
func (g graph) largestWorking(living nodeSet) (size int) {
	for mask := range 1 << len(g.image.Brokers) {
		if set := living.where(func(node int32) bool { return mask>>node&1 == 1 }); len(set) > size && g.works(set) {
			size = len(set)
		}
	}
	return size
}

func TestLargestWorkingSetOfARandomGraphIsKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, d, start := generateGraph(t), Diagnosis{}, time.Unix(1e9, 0)
		living := nodeSet(slices.Sorted(maps.Keys(g.image.Brokers))).minus(g.vanished)
		everDemoted, demoted := g.settle(&d, start), nodeSet(d.Verdicts.Demoted())
		kept, largest := living.minus(demoted), g.largestWorking(living)
		if overlaps(demoted, g.vanished) || 2*len(kept) < len(living) {
			t.Fatalf("demoted %v, want at most half of the living brokers %v", demoted, living)
		}
		if largest >= 2 && 2*largest >= len(living) && (len(kept) != largest || !g.works(kept)) {
			t.Fatalf("kept %v, want %d working brokers that all reach each other", kept, largest)
		}
		for _, node := range everDemoted {
			if g.reports[node].StalledDir == "" && !slices.ContainsFunc(living, func(peer int32) bool {
				return slices.Contains(g.reports[node].Unreachable, peer) || slices.Contains(g.reports[peer].Unreachable, node)
			}) {
				t.Fatalf("node %d was demoted, although it works and reaches all living brokers", node)
			}
		}
		d = Diagnosis{Verdicts: d.Verdicts} // another controller takes over
		maps.DeleteFunc(g.image.Brokers, func(node int32, _ *metadata.Broker) bool { return g.vanished.has(node) })
		g.vanished = nil
		if later := g.settle(&d, start.Add(time.Minute)); !later.equals(demoted) {
			t.Fatalf("demoted %v and then %v, want the same nodes after the vanished ones are gone", demoted, later)
		}
		clear(g.reports)
		if g.settle(&d, start.Add(2*time.Minute)); d.Verdicts.Demoted() != nil {
			t.Fatalf("nodes %v are still demoted after the repair", d.Verdicts.Demoted())
		}
	})
}

func TestSearchOfALargeClusterEndsWithAConnectedSet(t *testing.T) {
	c, brokers := cuts{}, nodeSet{}
	for node := range int32(200) {
		c[node], brokers = nodeSet{node ^ 1}, append(brokers, node)
	}
	if kept := c.largestConnected(brokers, func(nodeSet) int { return 0 }); len(kept) != 100 {
		t.Errorf("kept %d brokers, want one end of each of the 100 cut links", len(kept))
	}
}

// silenceOf returns the evidence a few seconds after some nodes have sent their last heartbeats.
func (w *reviewedWorld) silenceOf(silent nodeSet, reports healthReports) Evidence {
	e := Evidence{Image: w.image, Heartbeats: map[int32]HealthReport{}, Now: w.now.Add(3 * time.Second), Confirmation: 2 * time.Second, MayDemote: true}
	for node := range w.image.Brokers {
		e.Heartbeats[node] = HealthReport{reports[node], e.Now}
	}
	for _, node := range silent {
		e.Heartbeats[node] = HealthReport{reports[node], w.now}
	}
	return e
}

func TestSilentNodesAreFencedWhereASurvivorTakesOver(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, silent, want nodeSet
		reports                healthReports
	}{
		"most brokers":         {replicas: nodeSet{1, 2, 4}, silent: nodeSet{1, 2, 3}, want: nodeSet{1, 2, 3}},
		"all replicas":         {replicas: nodeSet{1, 2}, silent: nodeSet{1, 2, 3}, want: nodeSet{3}},
		"only replica":         {replicas: nodeSet{1}, silent: nodeSet{1}, want: nodeSet{1}},
		"slow successor":       {replicas: nodeSet{1, 2}, silent: nodeSet{1}, reports: healthReports{2: {SlowSync: true}}},
		"new connections fail": {replicas: nodeSet{1, 2}, silent: nodeSet{1}, reports: healthReports{3: {Undialable: []int32{2}}}},
	} {
		w := newReviewedWorld(t, 5)
		w.createOn(t, "t", c.replicas...)
		e := w.silenceOf(c.silent, c.reports)
		e.Silent = c.silent
		if got := e.Vanished(); !slices.Equal(got, c.want) {
			t.Errorf("%s: fenced %v, want %v", name, got, c.want)
		}
	}
}

func TestControllerYieldsOnlyToAVoterThatReachesMoreBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		expired   nodeSet
		witnesses map[int32]int32
		again     bool
		want      int32
	}{
		"most brokers":           {expired: nodeSet{3, 4, 5}, witnesses: map[int32]int32{3: 3, 4: 2, 5: 2}, want: 2},
		"half of the brokers":    {expired: nodeSet{4, 5}, witnesses: map[int32]int32{4: 2, 5: 2}},
		"most have vanished":     {expired: nodeSet{3, 4, 5}},
		"the last other broker":  {expired: nodeSet{2, 3, 4, 5}, witnesses: map[int32]int32{2: 2}, want: 2},
		"no session has expired": {witnesses: map[int32]int32{3: 2, 4: 2, 5: 2}},
		"again":                  {expired: nodeSet{3, 4, 5}, witnesses: map[int32]int32{3: 2, 4: 2, 5: 2}, again: true},
		"again, and hears none":  {expired: nodeSet{2, 3, 4, 5}, witnesses: map[int32]int32{2: 2, 3: 2, 4: 2, 5: 2}, again: true, want: 2},
	} {
		e, yieldedAt := newReviewedWorld(t, 5).silenceOf(nil, nil), time.Time{}
		e.Witnesses = c.witnesses
		maps.DeleteFunc(e.Heartbeats, func(node int32, _ HealthReport) bool { return c.expired.has(node) })
		if c.again {
			yieldedAt = e.Now.Add(-time.Minute)
		}
		if got, ok := e.Successor(1, yieldedAt); got != c.want || ok != (c.want != 0) {
			t.Errorf("%s: got successor %d and %t, want %d", name, got, ok, c.want)
		}
	}
}
