package bench

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

// runWithFaults runs a workload on its own broker, in virtual time.
func runWithFaults(t *testing.T, workload string, faults ...brokertest.Fault) (r *Result) {
	t.Helper()
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		for _, fault := range faults {
			c.Inject(fault)
		}
		var err error
		if r, err = runWorkload(t, c, workload, Options{}); err != nil {
			t.Fatal(err)
		}
	})
	return r
}

func TestLeadInIsNotMeasured(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 100, "text": true, "rate": 10, "lead_in_seconds": 4.05, "seconds": 2, "read": "beside"}`,
		brokertest.Fault{Key: kmsg.Produce, Delay: time.Second, Times: 1})
	if r.Produce.Records != 20 || r.EndToEndMs.Count != 20 || r.EndToEndMs.Max > 500 || r.RateMissed {
		t.Errorf("want 20 prompt records at the full rate, got:\n%s", r.Text())
	}
}

func TestBurstIsCommittedBeforeTheNextIsDue(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 100, "rate": 1, "burst_records": 10, "transaction_records": 10, "seconds": 45, "read": "beside"}`)
	if r.Consume.Records != 50 || r.CommitMs.Count != 5 || r.EndToEndMs.P50 > 1000 {
		t.Errorf("want 5 bursts of 10 records that are read within a second, got:\n%s", r.Text())
	}
}

func TestMissedRateIsReported(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 100, "rate": 100, "transaction_records": 1, "seconds": 2, "read": "no"}`,
		brokertest.Fault{Key: kmsg.EndTxn, Delay: time.Second, Times: 200})
	if !r.RateMissed || !strings.Contains(r.Text(), "missed the rate") || r.Produce.Seconds > 10 {
		t.Errorf("want a run that stops within 10 s and reports its missed rate, got:\n%s", r.Text())
	}
}

func TestClientsPerTopicShareTheRate(t *testing.T) {
	r := runWithFaults(t, `{"topics": 3, "clients_per_topic": true, "producers": 2, "groups": 2, "record_bytes": 100, "rate": 30, "seconds": 2, "transaction_records": 100, "read": "beside"}`)
	if r.Produce.Records != 60 || r.Consume.Records != 120 || r.CommitMs.Count != 6 {
		t.Errorf("want 60 records that are read twice, and a commit from each of 6 producers; got %d commits and:\n%s", r.CommitMs.Count, r.Text())
	}
}

func TestGroupsCommitEachPollAndAreDeleted(t *testing.T) {
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		commits := c.Inject(brokertest.Fault{Key: kmsg.OffsetCommit})
		_, err := runWorkload(t, c, `{"topics": 2, "clients_per_topic": true, "groups": 2, "commit_each_poll": true, "record_bytes": 100, "rate": 10, "seconds": 4, "read": "beside"}`, Options{})
		if err != nil || commits.Hits() < 60 {
			t.Errorf("got %d commits and error %v, want a commit for most of the 80 deliveries", commits.Hits(), err)
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if groups, err := kadm.NewClient(client).ListGroups(t.Context()); err != nil || len(groups) > 0 {
			t.Errorf("got the groups %v and error %v after the run, want none", groups.Groups(), err)
		}
	})
}

func TestScaledKeepsLimits(t *testing.T) {
	w := Workload{Rate: 1, Seconds: 8, WarmupSeconds: 4, LeadInSeconds: 12, BacklogSeconds: 16}.Scaled(0.25)
	if w.Rate != 1 || w.Records != 0 || w.Seconds != 2 || w.WarmupSeconds != 1 || w.LeadInSeconds != 3 || w.BacklogSeconds != 4 {
		t.Errorf("got %+v, want a rate of 1, no record limit and a quarter of each duration", w)
	}
}

func TestEvictionNeedsSegmentsOfTheWorkload(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("eviction requires Linux")
	}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "bench-1-0-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "bench-1-0-0", "0.log"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := evictTopics([]string{dir}, []string{"bench-1-0"}); err != nil {
		t.Error(err)
	}
	if err := evictTopics([]string{dir}, []string{"bench-2-0"}); err == nil {
		t.Error("got no error for a directory that has only another topic")
	}
}

// The broker's disk is in memory, so the eviction finds no segment and fails the run.
func TestColdBacklogIsEvictedBeforeALaterRead(t *testing.T) {
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		_, err := runWorkload(t, c, `{"records": 10, "cold_backlog": true}`, Options{DataDirs: []string{t.TempDir()}})
		if err == nil || !strings.Contains(err.Error(), "evict the backlog") {
			t.Errorf("got the error %v, want a failed eviction", err)
		}
	})
}

// Without a rate, a producer would otherwise buffer 50,000 records of any size.
func TestProducerBuffersFewLargeRecords(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 1000000, "batch_bytes": 1048576, "records": 80, "seconds": 1, "read": "no"}`,
		brokertest.Fault{Key: kmsg.Produce, Delay: 2 * time.Second, Times: 1})
	if want := int64(bufferedBytesMax/1_000_000 + 1); r.Produce.Records > want {
		t.Errorf("the producer accepted %d records while the broker did not respond, want at most %d", r.Produce.Records, want)
	}
}
