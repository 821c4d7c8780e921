package vectors

import (
	"context"
	"flag"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

var generatedSequences = flag.Int("record-generated", 0, "number of generated sequences to record from -reference")

// TestRecordGenerated records the reference's responses to generated sequences. `make differential
// RECORD=N` runs it.
func TestRecordGenerated(t *testing.T) {
	if *generatedSequences == 0 {
		t.Skip("no -record-generated number")
	}
	dial := dialer(*reference)
	if err := Prepare(t.Context(), dial); err != nil {
		t.Fatal(err)
	}
	versions, err := Versions(t.Context(), dial)
	if err != nil {
		t.Fatal(err)
	}
	versions = commonVersions(versions, versions)
	all := make([]generatedLine, *generatedSequences)
	var workers sync.WaitGroup
	seeds := make(chan int)
	for range 4 {
		workers.Go(func() {
			for i := range seeds {
				line, err := recordGenerated(t.Context(), dial, uint64(i+1), versions)
				if err != nil {
					t.Logf("%s is left out: %v", line.Name, err)
					continue
				}
				all[i] = line
			}
		})
	}
	for i := range all {
		seeds <- i
	}
	close(seeds)
	workers.Wait()
	var recorded []generatedLine
	for _, line := range all {
		if line.Steps != nil {
			recorded = append(recorded, line)
		}
	}
	content, err := encodeGenerated(recorded)
	if err == nil {
		err = os.WriteFile(filepath.Join(directory, generatedFile), content, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d sequences, %d bytes", len(recorded), len(content))
}

// TestGeneratedVectors replays generated sequences, in which responses depend on earlier requests.
func TestGeneratedVectors(t *testing.T) {
	every, least := 1, 3000
	if testing.Short() {
		every, least = 10, 300
	}
	// Use the reference's configuration at the time of recording.
	c := brokertest.Start(t, brokertest.InMemory(), brokertest.Set("min.insync.replicas", "1"), brokertest.Set("share.coordinator.state.topic.min.isr", "1"),
		brokertest.Set("offsets.topic.num.partitions", "8"), brokertest.Set("transaction.state.log.num.partitions", "8"),
		brokertest.Set("share.coordinator.state.topic.num.partitions", "8"), brokertest.Set("broker.session.timeout.ms", "60000"))
	dial := func(ctx context.Context) (net.Conn, error) { return c.Dial(ctx, "tcp", c.Bootstrap()[0]) }
	report, err := RunDrawn(t.Context(), dial, os.DirFS(directory), every)
	for _, difference := range report.Differences {
		t.Error(difference)
	}
	if err != nil {
		t.Fatal(err)
	}
	if report.Steps < least {
		t.Errorf("compared %d responses, want at least %d", report.Steps, least)
	}
}

// A seed always yields the same sequence, with only valid kinds and options.
func TestDrawIsDeterministicAndValid(t *testing.T) {
	versions := map[kmsg.Key][2]int16{}
	kinds := map[string]Kind{}
	for _, k := range Kinds() {
		versions[k.Key], kinds[k.Name] = [2]int16{3, 5}, k
	}
	delete(versions, kmsg.Fetch)
	for seed := range uint64(50) {
		moves := Draw(seed, versions)
		if !reflect.DeepEqual(moves, Draw(seed, versions)) || len(moves) < movesPerSequenceMin || len(moves) > movesPerSequenceMax {
			t.Fatalf("seed %d: got %d moves, want a number within the limits, and the same moves each time", seed, len(moves))
		}
		for _, m := range moves {
			if k, known := kinds[m.Kind]; !known || k.Key == kmsg.Fetch || m.Version < 3 || m.Version > 5 || len(m.With) != len(k.Dimensions) {
				t.Errorf("seed %d: invalid move v%d %v", seed, m.Version, m)
			}
		}
	}
}
