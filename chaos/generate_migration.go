package chaos

import (
	"math/rand/v2"
	"slices"
	"time"
)

// migrationHeal is the length of the heal phase, in which the switch of clients to the other
// cluster must succeed. The switch may first wait for producers to go idle, fail once, and be
// retried.
const migrationHeal = 30 * time.Second

// DrawMigration generates a plan with a [Migration] that lasts for at least RunDefault. The plan's
// own clients do little, which keeps the run cheap.
func DrawMigration(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: Phases{Calm: millis(3000), Heal: Duration(migrationHeal), Read: millis(4000)}}
	p.Phases.Faults = Duration(max(total, RunDefault)) - p.Phases.End()
	r := Stream(seed, "migration")
	nodes := weighted(r, []option[int]{{3, 60}, {1, 40}})
	p.Cluster = Cluster{Nodes: nodes, Config: MigrationSettings(nodes), Topics: []Topic{{Name: "t0", Partitions: 1, ReplicationFactor: nodes, Config: map[string]string{"flush.messages": "1"}}}}
	p.Cluster.generateTimeouts(r)
	p.Producers = []Producer{{Topics: []string{"t0"}, Acks: "all", Idempotent: true, BatchBytes: 1 << 12, RecordsPerSecond: 1, ValueBytes: 20, MaxInFlight: 1}}
	if r.IntN(3) == 0 {
		p.Cluster.Buggify = &Buggify{Points: []string{"late-metadata", "late-markers"}, Share: 0.25}
	}
	m := &Migration{
		Peer: Peer{
			Nodes: weighted(r, []option[int]{{1, 85}, {3, 15}}),
			Kind:  weighted(r, []option[PeerKind]{{PeerOdradek, 55}, {PeerKafkaACLs, 38}, {PeerKafka, 7}}),
		},
		Inbound: r.IntN(2) == 0, Schemas: r.IntN(3) == 0, ChangeEvery: millis(between(r, 300, 1200)), TopicChangesMax: 1, ShareGroup: true,
		Changes: slices.DeleteFunc(slices.Clone(sourceChanges), func(SourceChange) bool { return r.IntN(3) == 0 }),
	}
	if m.Peer.Kind == PeerKafkaACLs {
		m.Peer.Nodes = 1
	}
	m.OwnSchemas = m.Schemas && r.IntN(2) == 0
	for range 3 {
		m.Moves = append(m.Moves, randomMove(r))
	}
	if r.IntN(3) == 0 {
		down := millis(between(r, 200, 6000))
		at := p.Phases.Calm + millis(r.IntN(int((p.Phases.Faults - down).D().Milliseconds())))
		m.Peer.Crashes = []Kill{{At: at, For: down, Instance: between(r, 1, m.Peer.Nodes)}}
	}
	p.Migration = m
	if r.IntN(3) > 0 {
		p.disturb(r)
	}
	return p
}

func randomMove(r *rand.Rand) Move {
	move := Move{Mirror: millis(between(r, 1000, 2500)), KeepMirror: r.IntN(2) == 0, Pause: r.IntN(4) == 0, SkipCheck: r.IntN(2) == 0}
	if r.IntN(2) == 0 {
		move.Outage = millis(between(r, 500, 2500))
	}
	for range weighted(r, []option[int]{{0, 30}, {1, 50}, {2, 20}}) {
		each := Interruption{Writes: between(r, 0, 6), Signal: r.IntN(4) == 0, Undo: r.IntN(2) == 0}
		if r.IntN(2) == 0 {
			each.Step, each.Writes = between(r, 1, 3), between(r, 0, 2)
		}
		move.Interruptions = append(move.Interruptions, each)
	}
	return move
}
