package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func clientOptions(c *brokertest.Cluster, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(100*time.Millisecond))
}

func newClient(t *testing.T, c *brokertest.Cluster, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(clientOptions(c, more...)...)
	testutil.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

// expectFindings runs doctor. Each text must occur in the findings, or must not if it starts with !.
func expectFindings(t *testing.T, client *kgo.Client, texts ...string) {
	t.Helper()
	findings, err := Examine(t.Context(), client, false)
	testutil.Must(t, err)
	for _, want := range texts {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(fmt.Sprint(findings), text) == absent {
			t.Errorf("the findings are %v, want %q", findings, want)
		}
	}
}

func TestDoctorTellsStuckMembersFromSlowOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		client := newClient(t, c)
		for range 5 {
			testutil.Must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		}
		join := func(group string) *kgo.Client {
			return newClient(t, c, kgo.ClientID("app"), kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
		}
		step := func(member *kgo.Client) error {
			return member.CommitRecords(ctx, member.PollRecords(ctx, 1).Records()...)
		}
		stuck, slow := join("stuck"), join("slow")
		join("uncommitted")
		testutil.Must(t, step(stuck))
		testutil.Must(t, step(slow))
		expectFindings(t, client, "!may be stuck")

		time.Sleep(stuckAge)
		committed := make(chan error)
		time.AfterFunc(5*time.Second, func() { committed <- step(slow) })
		expectFindings(t, client, "advice: group stuck may be stuck in t-0: its member app", "--topic t:0 --skip-record",
			"advice: group uncommitted may be stuck", "!group slow")
		testutil.Must(t, <-committed)
	})
}

func TestDoctorNamesTheTransactionThatBlocksAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		producer := newClient(t, c, kgo.TransactionalID("export"), kgo.TransactionTimeout(10*time.Minute))
		for i := range 4 { // two commits, an abort and an open transaction
			testutil.Must(t, producer.BeginTransaction())
			testutil.Must(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
			if i < 3 {
				testutil.Must(t, producer.EndTransaction(ctx, i < 2))
			}
		}
		for group, records := range map[string]int{"behind": 1, "waiting": 2} {
			member := newClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			for range records {
				testutil.Must(t, member.CommitRecords(ctx, member.PollRecords(ctx, 1).Records()...))
			}
		}
		time.Sleep(stuckAge)
		expectFindings(t, newClient(t, c), "group waiting waits in t-0 for an open transaction", "--transactional-id export",
			"!group waiting may be stuck", "group behind may be stuck")
	})
}

// slowOffsets delays OffsetFetch by its size, as if each group had thousands of offsets.
type slowOffsets struct{}

func (slowOffsets) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetFetch.Int16() {
		time.Sleep(time.Duration(bytes) * time.Millisecond)
	}
}

func TestDoctorChecksTheGroupsThatItHasTimeFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		admin := kadm.NewClient(newClient(t, c))
		for i := range 600 {
			testutil.Must(t, admin.CommitAllOffsets(t.Context(), fmt.Sprint("g", i), kadm.Offsets{"t": {0: {Topic: "t", At: int64(max(1-i, 0))}}}))
		}
		expectFindings(t, newClient(t, c, kgo.WithHooks(slowOffsets{})), "!not checked", "group g0 has committed offsets beyond", "groups were skipped")
	})
}
