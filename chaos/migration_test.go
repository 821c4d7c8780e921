package chaos

import (
	"strings"
	"testing"
)

func TestMigrationsAreValidAndLoseNothing(t *testing.T) {
	kinds, ordinary := map[PeerKind]bool{}, 0
	for seed := range uint64(96) {
		p := DrawMigration(seed, RunDefault)
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if promises := p.Promises(); !promises.Progress || promises.MayLoseAcksAll != nil || p.InternalMayBeLost() {
			t.Errorf("seed %d promises %+v, want progress and no loss", seed, promises)
		}
		kinds[p.Migration.Peer.Kind] = true
		if kindOf(seed) == "migration" && Draw(seed).Migration != nil {
			ordinary++
		}
	}
	if len(kinds) != 3 || ordinary != 3 {
		t.Errorf("got the peers %v and %d ordinary seeds with a migration, want all 3 kinds and 3 seeds", kinds, ordinary)
	}
}

func TestInvalidMigrationsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*Plan){
		"peer.nodes":      func(p *Plan) { p.Migration.Peer.Nodes = 0 },
		"peer.kind":       func(p *Plan) { p.Migration.Peer.Kind = "other" },
		"peer.crashes[0]": func(p *Plan) { p.Migration.Peer.Crashes = []Kill{{At: p.Phases.Calm, For: 1, Instance: 9}} },
		"changes must be": func(p *Plan) { p.Migration.Changes = []SourceChange{"other"} },
		"moves[0]":        func(p *Plan) { p.Migration.Moves[0].Interruptions = []Interruption{{Step: 5}} },
		"reserved": func(p *Plan) {
			p.Cluster.Topics = append(p.Cluster.Topics, Topic{Name: "m-x", Partitions: 1, ReplicationFactor: 1})
		},
	} {
		p := DrawMigration(1, RunDefault)
		change(&p)
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
