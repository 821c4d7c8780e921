package chaos

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestTieredPlansHaveEveryFeature(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range uint64(60) {
		p := DrawTiered(seed, RunDefault)
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if lost := lossyTopics(p); len(lost) > 0 || !p.Promises().Progress {
			t.Fatalf("seed %d may lose records of %v, or requires no progress:\n%s", seed, lost, text(t, p))
		}
		if !p.Uploads(p.Cluster.Topics[0].Name) {
			t.Errorf("seed %d does not require uploads of its first topic", seed)
		}
		for _, f := range p.Schedule {
			seen[string(f.Kind)]++
			seen[f.After.Probe]++
		}
		for _, topic := range p.Cluster.Topics {
			for _, version := range p.versions(topic) {
				for key := range version.Config {
					seen[key]++
				}
			}
		}
	}
	want := []string{string(WipeDisk), string(FullDisk), "manifest-saved", localAgeKey, localBytesKey, "retention.bytes", "unclean.leader.election.enable"}
	for _, row := range storeKinds() {
		want = append(want, string(row.kind))
	}
	for _, feature := range want {
		if seen[feature] == 0 {
			t.Errorf("none of 60 tiered plans has %s", feature)
		}
	}
}

func TestStoreFaultsAndTieredTopicsNeedAStore(t *testing.T) {
	faulty, tiered := basePlan(), basePlan()
	faulty.Schedule = Schedule{{At: seconds(6), For: seconds(1), Kind: StoreOutage, Target: Everyone}}
	tiered.Cluster.Topics[0].Config[tieredKey] = "true"
	for _, p := range []Plan{faulty, tiered} {
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), "cluster.object_store") {
			t.Errorf("without a store, got error %v, want one that names cluster.object_store", err)
		}
		if p.Cluster.ObjectStore = true; p.Validate() != nil {
			t.Errorf("with a store, got error %v", p.Validate())
		}
	}
}

func TestTieringLeavesOtherSeedsUnchanged(t *testing.T) {
	t.Parallel()
	var tiered []uint64
	for seed := range uint64(30) {
		p := Draw(seed)
		if p.Cluster.ObjectStore {
			tiered = append(tiered, seed)
			continue
		}
		if p.ResumeWithin > 0 || p.BoundsDisk() {
			continue
		}
		want := generateBySeed(seed, RunDefault)
		generateConformance(&want)
		generateUncleanRecovery(&want)
		generateCommittedConsumer(&want)
		generateProfiles(&want)
		generateDeadLetters(&want)
		generateAge(&want)
		generateSmallCache(&want)
		generateUndo(&want)
		want.useDefaultSync()
		generateCore(&want)
		generateSnapshotDecay(&want)
		if !reflect.DeepEqual(p, want) {
			t.Errorf("seed %d has no store, but tiering has changed its plan", seed)
		}
		if b := p.Cluster.Buggify; b != nil && slices.Contains(b.Points, tierBuggifyPoints[0]) {
			t.Errorf("seed %d has no store, but enables %v", seed, b.Points)
		}
	}
	t.Logf("tiered seeds: %v", tiered)
	if len(tiered) < 6 || len(tiered) > 15 {
		t.Errorf("the seeds %v of 30 are tiered, want about a third", tiered)
	}
}

// A node that is alone in its bootstrap list can't know of its cluster after it has lost its disk.
func TestWipeIsNotAddedToAPlanWithALoneBootstrapNode(t *testing.T) {
	p := basePlan()
	p.Cluster.Quorum = Quorum{Bootstrap: true, Alone: 1}
	if addWipe(Stream(1, ""), &p); p.Schedule.has(WipeDisk) {
		t.Errorf("got the faults %v, want no wiped disk", p.Schedule)
	}
}
