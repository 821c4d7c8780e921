package vectors

import (
	"context"
	"flag"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

// fixRapidFlags makes rapid's inputs and number of checks fixed for one test.
func fixRapidFlags(t *testing.T, checks string) {
	for name, value := range map[string]string{"rapid.seed": "7", "rapid.checks": checks, "rapid.nofailfile": "true", "moves": "6",
		"rapid.shrinktime": "20m"} {
		f := flag.Lookup(name)
		before := f.Value.String()
		if err := f.Value.Set(value); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Value.Set(before) })
	}
}

// inMemory starts and prepares a single-node odradek cluster.
func inMemory(t *testing.T) (*brokertest.Cluster, Dialer) {
	c := brokertest.Start(t, brokertest.InMemory())
	dial := func(ctx context.Context) (net.Conn, error) { return c.Dial(ctx, "tcp", c.Bootstrap()[0]) }
	if err := Prepare(t.Context(), dial); err != nil {
		t.Fatal(err)
	}
	return c, dial
}

// Two identical brokers must not differ: the exceptions cover all random values and timestamps.
func TestIdenticalBrokersDoNotDiffer(t *testing.T) {
	fixRapidFlags(t, "12")
	_, a := inMemory(t)
	_, b := inMemory(t)
	s := brokerPair{ours: a, reference: b}
	versions, err := s.versions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if found := s.find(t, versions, "same"); found.what != "" {
		t.Errorf("identical brokers differ: %s\nmoves: %v", found.what, found.moves)
	}
}

// One broker responds differently to group heartbeats. Shrinking must reduce the sequence to that
// one request, with default options.
func TestPlantedDifferenceIsFound(t *testing.T) {
	fixRapidFlags(t, "200")
	_, a := inMemory(t)
	planted, b := inMemory(t)
	planted.Inject(brokertest.Fault{Key: kmsg.Heartbeat, Error: kerr.IllegalGeneration})
	s := brokerPair{ours: a, reference: b}
	versions, err := s.versions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found := s.find(t, versions, "planted")
	if len(found.moves) != 1 || found.moves[0].String() != "heartbeat (g0, current, current, none)" || found.moves[0].Version != 0 {
		t.Errorf("shrunk to %v, want one heartbeat with default options", found.moves)
	}
	if !strings.Contains(found.what, "Heartbeat.ErrorCode is 25, the reference has 22") {
		t.Errorf("difference = %q, want error code 25 instead of 22", found.what)
	}
}

func TestOnlyCommonVersionsAreGenerated(t *testing.T) {
	both := commonVersions(
		map[kmsg.Key][2]int16{kmsg.Produce: {0, 13}, kmsg.Fetch: {4, 18}, kmsg.ListOffsets: {1, 3}, kmsg.Metadata: {0, 13}},
		map[kmsg.Key][2]int16{kmsg.Produce: {0, 12}, kmsg.Fetch: {6, 20}, kmsg.ListOffsets: {4, 11}})
	if len(both) != 2 || both[kmsg.Produce] != [2]int16{3, 12} || both[kmsg.Fetch] != [2]int16{6, 18} {
		t.Errorf("common versions = %v, want Produce 3 to 12 and Fetch 6 to 18", both)
	}
}
