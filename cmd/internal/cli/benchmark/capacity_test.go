package benchmark

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench/capacity"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestOnlyOwnAndAbandonedNamesMayBeErased(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for name, want := range map[string]bool{
		"bench-capacity-0a-1800000000-ff-0": true, "bench-capacity-0a-1800000000-ff-0-group-1": true, "bench-capacity-0b-1700000000-ff-0": true,
		"bench-capacity-0ab-1800000000-ff-0": false, "bench-capacity-results": false, "bench-capacity-2024-01-02": false, "bench-capacity-2024-01-02-3": false, "orders": false,
	} {
		name = strings.Replace(name, "-ff-", "-00000000000000ff-", 1)
		if got := mayErase(name, "0a", now); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func startedReport(p99Ms float64) *capacity.Report {
	return &capacity.Report{
		Plan:   capacity.Plan{P99Ms: p99Ms, Clusters: []capacity.Cluster{{Name: "a"}}},
		Trials: []*capacity.Trial{{Cluster: "a", Stage: capacity.Survey, Steps: []capacity.Step{{}}}},
	}
}

func TestJournalResumesOnlyTheSamePlanAndOnlyOnce(t *testing.T) {
	name := filepath.Join(t.TempDir(), "r.resume")
	first, err := openJournal(name)
	testutil.Must(t, err)
	testutil.Must(t, first.save(startedReport(50)))
	if _, err := openJournal(name); err == nil {
		t.Error("a journal that is in use was opened")
	}
	first.close()
	second, err := openJournal(name)
	testutil.Must(t, err)
	defer second.close()
	if err := second.resume(&capacity.Report{Plan: startedReport(20).Plan}); err == nil {
		t.Error("a run with another limit resumed")
	}
	same := &capacity.Report{Plan: startedReport(50).Plan}
	if err := second.resume(same); err != nil || len(same.Trials) != 1 || second.ID != first.ID {
		t.Errorf("got %d trials, the ID %s and the error %v, want one trial and the ID %s", len(same.Trials), second.ID, err, first.ID)
	}
}

func FuzzJournal(f *testing.F) {
	f.Add(`{"id": "0a", "report": {"plan": {"clusters": [{"name": "a"}]}, "trials": [{"cluster": "a", "stage": "survey", "steps": [{"rate": 1}]}]}}`)
	f.Add(`{"report": {"trials": [null]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		if j := new(journal); j.parse([]byte(text)) == nil {
			report := &capacity.Report{Plan: j.Saved.Plan}
			testutil.Must(t, j.resume(report))
			for _, trial := range report.Trials {
				report.Workload(trial)
			}
		}
	})
}

func describeRecords(records []*kgo.Record) (text string) {
	for _, r := range records {
		text += fmt.Sprintf("%s=%s ", r.Key, r.Value)
	}
	return text
}

func TestSampleFileKeepsKeysAndValues(t *testing.T) {
	for text, o := range map[string]sampleOptions{
		"\ufeffa:1\r\n\r\nb:22\r\n":                                   {input: "text", separator: ":"},
		`{"key":"a","value":"1"}` + "\n" + `{"key":"b","value":"22"}`: {input: "json"},
	} {
		o.file = filepath.Join(t.TempDir(), "records")
		testutil.Must(t, os.WriteFile(o.file, []byte(text), 0o644))
		if records, err := o.readFile(); err != nil || describeRecords(records) != "a=1 b=22 " {
			t.Errorf("%q: got %q and the error %v, want a=1 and b=22", text, describeRecords(records), err)
		}
	}
}

func TestTopicIsSampledInTheOrderOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("orders", 3))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		testutil.Must(t, err)
		defer client.Close()
		if _, err := readNewest(t.Context(), client, "orders"); err != errNoRecords {
			t.Errorf("got the error %v for an empty topic, want %v", err, errNoRecords)
		}
		for i, key := range []string{"a", "b", "c"} {
			time.Sleep(time.Second)
			testutil.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(i % 2), Key: []byte(key), Value: fmt.Append(nil, i)}).FirstErr())
		}
		if records, err := readNewest(t.Context(), client, "orders"); err != nil || describeRecords(records) != "a=0 b=1 c=2 " {
			t.Errorf("got %q and the error %v, want all three records in order", describeRecords(records), err)
		}
	})
}
