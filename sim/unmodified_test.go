package sim

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/appbuild"
	"odradek/sim/clock"
)

// oneRecordBatch returns a valid batch of one record.
func oneRecordBatch(attributes int16) []byte {
	record := kmsg.Record{Value: []byte("order")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	batch := kmsg.RecordBatch{Magic: 2, Attributes: attributes, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}
	batch.FirstTimestamp, batch.MaxTimestamp = clock.Epoch/1e6, clock.Epoch/1e6
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[8:], uint32(len(data)-12))
	binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

func requestFrame(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
}

// servicePlan runs testdata/service on one node. Like a shrunk plan, it has no topics of its own.
func servicePlan(mode string, instances int, kills ...chaos.Kill) chaos.Plan {
	produce := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: oneRecordBatch(0)}}},
	}}
	join := &kmsg.JoinGroupRequest{Version: 5, Group: "workers", SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 60_000}
	plan := smallPlan()
	plan.Cluster.Nodes, plan.Cluster.Topics = 1, nil
	plan = chaos.WithAppOf(plan, chaos.App{
		Instances: instances, Unmodified: true, Args: []string{"-mode", mode}, Topics: []chaos.AppTopic{{Name: "orders", Partitions: 1}},
		Env: map[string]string{"TZ": "Europe/Prague", "PRODUCE": hex.EncodeToString(requestFrame(produce)), "JOIN": hex.EncodeToString(requestFrame(join))},
	})
	plan.Phases.Read, plan.App.Kills, plan.App.NetworkFaults = seconds(4), kills, nil
	return plan
}

func TestUnmodifiedProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a program with its own standard library")
	}
	name := filepath.Join(t.TempDir(), "service.wasm")
	testutil.Must(t, appbuild.Build(t.Context(), "testdata/service", name))
	service, err := LoadProgram(t.Context(), name)
	testutil.Must(t, err)
	defer service.Close()
	simulate := func(t *testing.T, plan chaos.Plan) (*result.Result, string) {
		var log bytes.Buffer
		result, err := Run(Options{Plan: plan, Program: program(t), App: service, Log: &log})
		testutil.Must(t, err)
		result.Explain(&log)
		return result, log.String()
	}

	t.Run("the standard library works", func(t *testing.T) {
		plan := servicePlan("serve", 2,
			chaos.Kill{At: seconds(4), For: seconds(1), Instance: 2, Graceful: true}, chaos.Kill{At: seconds(6), For: seconds(1), Instance: 2})
		result, log := simulate(t, plan)
		if result.Verdict != verdict.Pass || result.App.Starts != 4 || result.App.Total.Produced != 8 {
			t.Errorf("got verdict %s and %v, want a pass with 4 starts that each produce 2 records", result.Verdict, result.App)
		}
		if seen := result.Traffic; len(seen.Processes) != 4 || len(seen.Produces) != 8 || len(seen.Faults) != 2 || len(seen.Final[seen.Produces[0].Partition].Records) != 8 {
			t.Errorf("got the traffic %+v, want 4 processes, 2 faults, and 8 records that are produced and stored", seen)
		}
		for line, want := range map[string]int{
			"zones: 14:00 CEST 21:00 JST":             4,
			"app-2 has temporary files: 3":            1, // files survive both kinds of stop
			"app-1 greets 10.0.2.2":                   3,
			"app-2 greets 10.0.2.2":                   3,
			"app-2 is at [10.0.2.2]":                  4,
			"unknown name: true":                      4,
			"closed port: true":                       4,
			"dial timeout: true":                      4,
			"app-2 stops: terminated signal received": 2, // the graceful stop and the end of the run
		} {
			if got := strings.Count(log, line); got != want {
				t.Errorf("got %q %d times, want %d", line, got, want)
			}
		}
		if t.Failed() {
			t.Log(log)
		}
		if again, _ := simulate(t, plan); again.Hash != result.Hash {
			t.Errorf("the second run has the hash %x, want %x", again.Hash, result.Hash)
		}
	})

	t.Run("findings", func(t *testing.T) { testFindings(t, simulate) })
	t.Run("services", func(t *testing.T) { servicesReachEachOtherUnlessTheNetworkFails(t, simulate) })
	t.Run("external parts", func(t *testing.T) { testExternalParts(t, service) })
	t.Run("flaky dependency", func(t *testing.T) { flakyDependencyLosesResponses(t, service) })
	t.Run("power loss", func(t *testing.T) { powerLossDestroysOnlyUnsyncedWrites(t, simulate) })

	t.Run("the run waits for a session timeout, and no longer than necessary", func(t *testing.T) {
		result, log := simulate(t, servicePlan("slow-group", 1))
		if result.Verdict != verdict.Pass || result.Virtual > 70*time.Second {
			t.Errorf("got verdict %s after %v, want a pass soon after 50s\n%s", result.Verdict, result.Virtual, log)
		}
	})

	for _, c := range []struct {
		mode    string
		verdict verdict.Verdict
		kinds   []string
		text    string
	}{
		{"idle", verdict.Unknown, nil, "no instance sent a request to the cluster"},
		{"busy-wait", verdict.Pass, nil, "all busy waits ended"},
		{"poll", verdict.Fail, []string{"spins"}, "in main.pollForever"},
		{"panic", verdict.Fail, []string{"app-died"}, "code 2\n    panic: assignment to entry in nil map"},
		{"fail", verdict.Fail, []string{"app-died"}, "3 times after the cluster had healed\n    no configuration"},
		{"fail-once", verdict.Pass, nil, "app-1 exited with code 1"},
		{"ignore", verdict.Fail, []string{"app-stop-hangs"}, "30s after SIGTERM, although the cluster was healthy\n    goroutines of app-1:\n      goroutine 1 ["},
		{"unsubscribe", verdict.Pass, nil, "app-1 exited with code 143"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			result, log := simulate(t, servicePlan(c.mode, 1))
			if result.Verdict != c.verdict || !slices.Equal(result.Kinds(), c.kinds) || !strings.Contains(log, c.text) {
				t.Errorf("got verdict %s %v, want %s %v and %q in the log:\n%s", result.Verdict, result.Kinds(), c.verdict, c.kinds, c.text, log)
			}
		})
	}
}
