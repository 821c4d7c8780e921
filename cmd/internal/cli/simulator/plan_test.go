package simulator

import (
	"bytes"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/cmd/internal/cli/clitest"
	"odradek/sim/campaign"
)

func TestDescribePlan(t *testing.T) {
	plan := chaos.Plan{
		Seed:   4,
		Phases: chaos.Phases{Calm: chaos.Duration(5 * time.Second), Faults: chaos.Duration(35 * time.Second), Heal: chaos.Duration(10 * time.Second), Read: chaos.Duration(10 * time.Second)},
		Cluster: chaos.Cluster{Nodes: 3, Config: map[string]string{"min.insync.replicas": "2"}, Topics: []chaos.Topic{
			{Name: "t0", Partitions: 2, ReplicationFactor: 3, Config: map[string]string{"flush.messages": "1"}},
			{Name: "t1", Partitions: 1, ReplicationFactor: 1, Config: map[string]string{"min.insync.replicas": "1"}},
		}},
		Producers: []chaos.Producer{
			{Topics: []string{"t0", "t1"}, Acks: "all", Idempotent: true, RecordsPerSecond: 12.5, ValueBytes: 100, Keys: 3, Linger: chaos.Duration(5 * time.Millisecond), Compression: "lz4"},
			{Topics: []string{"t0"}, Acks: "0", RecordsPerSecond: 3, ValueBytes: 20, Compression: "none"},
		},
		Consumers: []chaos.Consumer{{Topics: []string{"t0", "t1"}}},
		Schedule:  make(chaos.Schedule, 2),
	}
	var out bytes.Buffer
	describePlan(&out, &plan)
	want := `seed 4: 3 nodes, 2 faults; 5s calm, 35s of faults, 10s to heal, 10s to read
topic t0: 2 partitions of 3 replicas, min.insync.replicas 2, acknowledged when synced
topic t1: 1 partition of 1 replica, min.insync.replicas 1, acknowledged when synced
producer-1: 12.5 records/s of 100 bytes to t0 and t1, acks all, idempotent, 3 keys, linger 5ms, lz4
producer-2: 3 records/s of 20 bytes to t0, acks 0
consumer-1: t0 and t1 from the beginning
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

// The flags in a replay command must select the same simulation again.
func TestSelectionFlags(t *testing.T) {
	for want, o := range map[string]simOptions{
		"--seed 9":           {length: chaos.RunDefault},
		"--seed 9 --for 45s": {length: 45 * time.Second},
		"--plan p.json":      {length: chaos.RunDefault, planFile: "p.json"},

		"--plan p.json --seed 9":         {length: chaos.RunDefault, planFile: "p.json", reseeds: true},
		"--scenario power-loss --seed 9": {length: chaos.RunDefault, scenario: "power-loss"},
	} {
		if got := o.selectionFlags(9); got != want {
			t.Errorf("%q, expected %q", got, want)
		}
	}
}

func TestFailuresAreGroupedByKind(t *testing.T) {
	var out bytes.Buffer
	o := simOptions{length: 45 * time.Second}
	o.printCampaignLines(&out, &campaign.Tally{ByKind: map[string][]uint64{"lost-write": {3}, "unseen": {2, 5}}}, false)
	want := "unseen: 2 seeds; replay the first: bin/odradek sim --seed 2 --for 45s\nlost-write: 1 seed; replay the first: bin/odradek sim --seed 3 --for 45s\n"
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestPlanFileInAnyEncoding(t *testing.T) {
	var plan bytes.Buffer
	if err := chaos.WritePlan(&plan, chaos.Standard(1, time.Minute)); err != nil {
		t.Fatal(err)
	}
	clitest.CheckEncodings(t, plan.String(), planOfFile)
}
