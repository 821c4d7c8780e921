package bench

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/chaos/proc"
)

func TestBuiltInFaultSets(t *testing.T) {
	if len(Troubles()) < 5 {
		t.Fatalf("got fault sets %v, want at least 5", Troubles())
	}
	for _, name := range Troubles() {
		trouble, err := NamedTrouble(name)
		if err != nil || trouble.Name != name {
			t.Errorf("fault set %s: got name %q and error %v, want its own name and no error", name, trouble.Name, err)
		}
		w, err := Preset(trouble.Workload)
		if err != nil {
			t.Fatalf("workload of fault set %s: %v", name, err)
		}
		if err := trouble.checkWorkload(w.withDefaults()); err != nil {
			t.Errorf("%s rejects its own workload: %v", name, err)
		}
	}
	if _, err := NamedTrouble("nothing"); err == nil || !strings.Contains(err.Error(), "leader-kill") {
		t.Errorf("unknown fault set: got error %v, want one that lists the built-in sets", err)
	}
}

func TestInvalidFaultsAreRejected(t *testing.T) {
	for _, text := range []string{
		"", "{}", `{"after": "1s"}`, `{"moves": [{"at": "1s"}], "after": "1s"} more`, `{"moves": [{"at": "1s"}]}`, `{"moves": [{"at": "0s"}], "after": "1s"}`, `{"movs": [], "after": "1s"}`,
		`{"members": [{"at": "1s"}], "after": "1s"}`, `{"schedule": [{"at": "1s", "for": "1s", "kind": "bit-rot", "target": "all"}], "after": "1s"}`,
		`{"schedule": [{"at": "1s", "kind": "crash", "target": "all"}], "after": "1s"}`,
	} {
		if _, err := ParseTrouble([]byte(text)); err == nil {
			t.Errorf("%s was accepted, want an error", text)
		}
	}
	good, members := Workload{Rate: 10, Read: "beside", RecordBytes: 100}, &Trouble{Members: []Member{{1, 1}}}
	for name, change := range map[string]func(*Workload){
		"no rate": func(w *Workload) { w.Rate = 0 }, "read after": func(w *Workload) { w.Read = "after" }, "acks": func(w *Workload) { w.Acks = "1" },
		"small": func(w *Workload) { w.RecordBytes = 5 }, "two groups": func(w *Workload) { w.Groups = 2 }, "batches": func(w *Workload) { w.Client = "batches" },
	} {
		w := good
		change(&w)
		if err := new(Trouble).checkWorkload(w.withDefaults()); err == nil {
			t.Errorf("workload %s was accepted, want an error", name)
		}
	}
	if err := members.checkWorkload(good.withDefaults()); err == nil {
		t.Error("members were accepted for a workload without a group, want an error")
	}
}

// Latencies and gaps count towards the phase that covers most of them, and duplicate reads count
// once.
func TestPhases(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(100, 0).Add(time.Duration(ms) * time.Millisecond) }
	p := newPhases(at(0))
	send := func(partition int32, intended, acked int) { p.written(partition, at(intended), at(acked)) }
	send(0, 10, 15)
	send(1, 10, 16)
	send(0, 90, 100)
	p.startFaults(at(110))
	p.startFaults(at(120)) // a second fault
	send(1, 105, 300)
	send(0, 130, 900)
	p.addFault(faultInterval{"crash node 1", at(110), at(950)})
	p.endFaults(at(1000), time.Second)
	send(0, 990, 1010)
	send(0, 1005, 1030)
	for sequence, want := range map[uint64]bool{0: true, 200: true} {
		if got := p.read(0, sequence, at(20), at(40)); got != want {
			t.Errorf("read of record %d: got first read %v, want %v", sequence, got, want)
		}
	}
	if p.read(0, 200, at(20), at(60)) || p.duplicates != 1 {
		t.Error("a record is counted twice")
	}
	if p.shouldStop(at(1999)) || !p.shouldStop(at(2000)) {
		t.Error("the producers do not stop exactly one second after the last fault")
	}
	all, struck := p.result(at(-50))
	if !reflect.DeepEqual(struck, []Struck{{"crash node 1", 0.16, 1}}) {
		t.Errorf("got faults %v, want one crash from 0.16 s to 1 s", struck)
	}
	for i, want := range []Phase{
		{Name: "before", Seconds: 0.11, Written: 3, Read: 2, WriteGapMs: 85, Produce: Percentiles{Max: 10, Count: 3}, EndToEnd: Percentiles{Count: 2}},
		{Name: "during", Seconds: 0.89, Written: 2, WriteGapMs: 800, Produce: Percentiles{Max: 770, Count: 3}},
		{Name: "after", Seconds: 0.03, Written: 2, WriteGapMs: 20, Produce: Percentiles{Max: 25, Count: 1}},
	} {
		got := all[i]
		near := func(a, b float64) bool { return a > b*0.99 && a < b*1.01 || a == b }
		if got.Name != want.Name || !near(got.Seconds, want.Seconds) || got.Written != want.Written || got.Read != want.Read || !near(got.WriteGapMs, want.WriteGapMs) ||
			!near(got.Produce.Max, want.Produce.Max) || got.Produce.Count != want.Produce.Count || got.EndToEnd.Count != want.EndToEnd.Count {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	if !(*phases)(nil).read(0, 1, at(0), at(1)) {
		t.Error("a nil phases reported a duplicate read")
	}
}

func TestNextNodes(t *testing.T) {
	if got := nextNodes([]int32{5, 1}, []int32{1, 3, 5}); !slices.Equal(got, []int32{1, 3}) {
		t.Errorf("nextNodes() = %v, want [1 3]", got)
	}
}

// Control runs an arbitrary command with the documented arguments.
func TestControl(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "control")
	text := "#!/bin/sh\necho \"$@\" >>" + dir + "/asked\ncase $1 in status) echo 'node 1 pid 4711 rss_kB 5'; echo 'node 2 down';; start) [ $2 = 2 ] || { echo 'no such node' >&2; exit 1; };; esac\n"
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	c, ctx := Control("sh "+script), context.Background()
	if pids, err := c.PIDs(ctx); err != nil || !reflect.DeepEqual(pids, map[int]int{1: 4711}) {
		t.Errorf("got PIDs %v (error %v), want only node 1 with PID 4711", pids, err)
	}
	if err := c.Start(ctx, 2); err != nil {
		t.Error(err)
	}
	if err := c.Start(ctx, 3); err == nil || !strings.Contains(err.Error(), "no such node") {
		t.Errorf("starting an unknown node: got error %v, want the command's message", err)
	}
	if err := c.driver().SetDisk(ctx, 2, proc.Disk{Factor: 50}); err != nil {
		t.Error(err)
	}
	asked, err := os.ReadFile(dir + "/asked")
	if want := "status\nstart 2\nstart 3\ndisk 2 {\"factor\":50}\n"; err != nil || string(asked) != want {
		t.Errorf("the command was called with %q (error %v), want %q", asked, err, want)
	}
}

func TestMoveWaitsForItsReassignments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		const polls = 3
		moving := c.Inject(brokertest.Fault{Key: kmsg.ListPartitionReassignments, Times: polls, Respond: func(kmsg.Request) kmsg.Response {
			response := kmsg.NewPtrListPartitionReassignmentsResponse()
			response.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "t", Partitions: make([]kmsg.ListPartitionReassignmentsResponseTopicPartition, 1)}}
			return response
		}})
		testutil.Must(t, (&run{topics: []string{"t"}}).move(t.Context(), kadm.NewClient(client)))
		if moving.Hits() != polls {
			t.Errorf("the move ended after %d responses with a reassignment, want %d", moving.Hits(), polls)
		}
	})
}
