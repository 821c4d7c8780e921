package deadletters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

// fixture is a cluster with the source topic t and the dead-letter topic dlq.
type fixture struct {
	*testing.T
	cluster     *brokertest.Cluster
	client      *kgo.Client
	destination string
}

func newFixture(t *testing.T, sourceConfigs ...string) fixture {
	cluster := brokertest.Start(t, brokertest.Topic("t", 1, append(sourceConfigs, "retention.ms=-1")...), brokertest.Topic("dlq", 1, "retention.ms=-1"))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	testutil.Must(t, err)
	t.Cleanup(client.Close)
	return fixture{T: t, cluster: cluster, client: client}
}

func (f fixture) produce(topic, value, headers string, timeMs int64) {
	r := &kgo.Record{Topic: topic, Value: append([]byte(nil), value...), Headers: headersOf(headers), Timestamp: time.UnixMilli(timeMs)}
	testutil.Must(f, f.client.ProduceSync(f.Context(), r).FirstErr())
}

func (f fixture) open(topic string) *Queue {
	q, err := Open(f.Context(), f.client, topic)
	testutil.Must(f, err)
	q.SourceTopic = f.destination
	return q
}

func (f fixture) sourceRecords() (all []string) {
	testutil.Must(f, f.open("t").scan(f.Context(), func(r *kgo.Record) error {
		all = append(all, fmt.Sprintf("%s%s", r.Value, r.Headers))
		return nil
	}))
	return all
}

func (f fixture) wantSent(ctx context.Context, want int, wantErr error) {
	f.Helper()
	if sent, err := f.open("dlq").Send(ctx, time.Minute); sent != want || !errors.Is(err, wantErr) {
		f.Fatalf("sent %d with error %v, want %d with error %v", sent, err, want, wantErr)
	}
}

func TestSendRestoresOriginalsAndNeverSendsEmptyLetters(t *testing.T) {
	f := newFixture(t)
	for _, value := range []string{"deleted", "a", "b", "c"} {
		f.produce("t", value, "own=1", 258)
	}
	f.produce("t", "newer", "own=1", time.Hour.Milliseconds())
	_, err := kadm.NewClient(f.client).DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "t", At: 1}}.Offsets())
	testutil.Must(t, err)
	letters := []struct{ value, headers, want string }{
		{"", position(share, "t", 0, 1), "ready"},
		{"", position(share, "t", 0, 1), "duplicate"},
		{"c", position(share, "t", 0, 3), "ready"},
		{"Yg==", position(spring, "t", int0, int0+int2) + ",kafka_dlt-original-timestamp=" + long258, "ready"},
		{"deleted", position(share, "t", 0, 0), "ready any headers are lost"},
		{"old", "own=2," + position(connect, "t", 0, 1), "may be forged"},
		{"future", position(connect, "t", 0, 99), "may be forged"},
		{"", position(share, "t", 0, 0), "was deleted"},
		{"", position(share, "t", 0, 98), "has not reached"},
		{"", position(share, "t", 0, 4), "newer or different"},
		{"x", position(share, "t", 1, 0), "partition does not exist"},
		{"x", position(share, "gone", 0, 0), "topic does not exist"},
		{"x", "own=1", "no header"},
	}
	for _, l := range letters {
		f.produce("dlq", l.value, l.headers, 1000)
	}
	plan, err := f.open("dlq").Plan(t.Context(), func(l Letter, _ *kgo.Record) {
		if got, want := string(l.State)+" "+l.Note, letters[l.Offset].want; !strings.Contains(got, want) {
			t.Errorf("letter %v is %q, want %q", l.Place, got, want)
		}
	})
	if err != nil || plan.Topics["t"] != 4 || plan.Unverified["t"] != 2 || plan.States[Unsendable] != 8 {
		t.Fatalf("got plan %+v and error %v, want 4 records, 2 of them unverified, and 8 unsendable letters", plan, err)
	}
	if text := fmt.Sprint(plan.Warnings); strings.Count(text, "was recreated") != 1 || strings.Count(text, "aborted transactions") != 1 {
		t.Errorf("got the warnings %q, want one each about recreated topics and aborted transactions", plan.Warnings)
	}
	f.wantSent(t.Context(), 4, nil)
	f.destination = "t"
	f.wantSent(t.Context(), 2, nil)
	f.wantSent(t.Context(), 0, nil)
	if got, want := strings.Join(f.sourceRecords()[4:], " "), "a[{own 1}] c[{own 1}] b[{own 1}] deleted[] old[{own 2}] future[]"; got != want {
		t.Errorf("sent %s, want %s", got, want)
	}
}

func TestSendNeverCommitsAnUncommittedRecord(t *testing.T) {
	f := newFixture(t)
	producer, err := kgo.NewClient(append(f.client.Opts(), kgo.TransactionalID("p"))...)
	testutil.Must(t, err)
	defer producer.Close()
	testutil.Must(t, producer.BeginTransaction())
	testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	f.produce("dlq", "a", position(share, "t", 0, 0), 1000)
	f.wantSent(t.Context(), 0, nil)
	testutil.Must(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	testutil.EventuallyWithin(t, time.Minute, "the abort marker", func() bool { return f.open("t").Ranges[0].To > 0 })
	f.wantSent(t.Context(), 0, nil)
}

func TestSendContinuesAfterAnInterruption(t *testing.T) {
	const n = 2*stepRecordsMax + 7
	f := newFixture(t)
	for i := range n { // The records take several reads.
		f.produce("t", fmt.Sprintf("%2000d", i), "own=1", 1)
		f.produce("dlq", "", position(share, "t", 0, i)+",pad="+strings.Repeat("x", 2000), 1)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	f.cluster.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, DropResponse: true, Match: func(kmsg.Request) bool { interrupt(); return true }})
	f.wantSent(ctx, stepRecordsMax, context.Canceled)

	rejecting := f.cluster.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.InvalidRecord})
	f.wantSent(t.Context(), 0, kerr.InvalidRecord)
	rejecting.Remove()

	f.wantSent(t.Context(), n-stepRecordsMax, nil)
	if all := f.sourceRecords(); !slices.Equal(all[:n], all[n:]) {
		t.Errorf("got %d records, want each of the %d originals once more, in order", len(all), n)
	}
}

func TestSendObeysTheSourceTopicsSizeLimit(t *testing.T) {
	f := newFixture(t, "max.message.bytes=1000")
	f.destination = "t"
	for i, size := range []int{600, 2000, 600, 600} {
		f.produce("dlq", strings.Repeat("x", size), position(connect, "t", 0, i), 1)
	}
	f.wantSent(t.Context(), 3, kerr.MessageTooLarge)
	f.wantSent(t.Context(), 0, kerr.MessageTooLarge)
}

func TestRejectedLetterIsNamedAndCanBeDiscarded(t *testing.T) {
	f := newFixture(t, "cleanup.policy=compact")
	f.destination = "t"
	for i, key := range [][]byte{{1}, nil, {2}} { // A compacted topic rejects a batch with a null key.
		letter := &kgo.Record{Topic: "dlq", Key: key, Value: []byte("v"), Headers: headersOf(position(connect, "t", 0, 10+i))}
		testutil.Must(t, f.client.ProduceSync(t.Context(), letter).FirstErr())
	}
	sent, err := f.open("dlq").Send(t.Context(), time.Minute)
	if rejected, _ := errors.AsType[Rejections](err); sent != 2 || len(rejected) != 1 || !strings.Contains(err.Error(), "letter 0:1 ") {
		t.Fatalf("sent %d with error %v, want 2 and a rejection of letter 0:1", sent, err)
	}
	if n, err := f.open("dlq").Discard(t.Context(), time.Minute); n != 1 || err != nil {
		t.Fatalf("discarded %d with error %v, want 1", n, err)
	}
	f.wantSent(t.Context(), 0, nil)
}

func TestReceiptsApplyInAnotherCluster(t *testing.T) {
	for _, withHeaders := range []bool{true, false} { // Release 0.5.0 wrote none.
		old, moved := newFixture(t), newFixture(t)
		for _, f := range []fixture{old, moved} {
			f.produce("t", "a", "own=1", 1)
			f.produce("dlq", "", position(share, "t", 0, 0), 1)
		}
		old.wantSent(t.Context(), 1, nil)
		const receipts = "dlq.odradek-sent"
		testutil.Must(t, moved.cluster.CreateTopic(receipts, 1))
		testutil.Must(t, old.open(receipts).scan(t.Context(), func(r *kgo.Record) error {
			if !withHeaders {
				r.Headers = nil
			}
			return moved.client.ProduceSync(t.Context(), &kgo.Record{Topic: receipts, Key: r.Key, Value: r.Value, Headers: r.Headers}).FirstErr()
		}))
		moved.wantSent(t.Context(), 0, nil)
		// A later letter for the same offset is what a recreated topic causes.
		moved.produce("dlq", "", position(share, "t", 0, 0), time.Now().Add(time.Minute).UnixMilli())
		moved.wantSent(t.Context(), 1, nil)
	}
}

func TestOriginalsAreFetchedTogether(t *testing.T) {
	const n = 40
	f := newFixture(t)
	for i := range n {
		f.produce("t", fmt.Sprintf("%1000d", i), "own=1", 1)
		f.produce("dlq", "", position(share, "t", 0, n-1-i), 1)
	}
	for bytes, fetchesMax := range map[int]int{1 << 20: 2, 10_000: n / 2} {
		q, fetches := f.open("dlq"), f.cluster.Inject(brokertest.Fault{Key: kmsg.Fetch, Delay: time.Nanosecond})
		q.BytesAhead = bytes
		plan, err := q.Plan(t.Context(), func(l Letter, r *kgo.Record) {
			if got := strings.TrimSpace(string(r.Value)); got != fmt.Sprint(l.Source.Offset) {
				t.Errorf("the letter of %v has the original %q", l.Source, got)
			}
		})
		if err != nil || plan.Topics["t"] != n || fetches.Hits() > fetchesMax {
			t.Errorf("got %v and error %v in %d fetches, want %d records in at most %d", plan.Topics, err, fetches.Hits(), n, fetchesMax)
		}
		fetches.Remove()
	}
}

func FuzzReceipts(f *testing.F) {
	f.Add(make([]byte, 32), make([]byte, 40))
	f.Fuzz(func(t *testing.T, key, portable []byte) {
		known := ledger{}
		known.add(&kgo.Record{Key: key, Headers: []kgo.RecordHeader{{Key: portableHeader, Value: portable}}})
		if (len(known) > 0) != (len(key) == len(receipt{})) {
			t.Errorf("a key of %d bytes gave %d entries", len(key), len(known))
		}
	})
}

func TestLetterWithoutCopyIsNotSentAfterAMirrorAssignedNewOffsets(t *testing.T) {
	f := newFixture(t)
	f.produce("t", "another record", "own=1", 1000)
	mirror, err := kgo.NewClient(kgo.SeedBrokers(f.cluster.Bootstrap()...), kgo.TransactionalID("mirror"))
	testutil.Must(t, err)
	defer mirror.Close()
	testutil.Must(t, mirror.BeginTransaction())
	fixture{T: t, client: mirror}.produce("dlq", "", position(share, "t", 0, 0), 1000)
	testutil.Must(t, mirror.EndTransaction(t.Context(), kgo.TryCommit))
	testutil.Eventually(t, "the letter to be unsendable", func() bool {
		plan, err := f.open("dlq").Plan(t.Context(), func(Letter, *kgo.Record) {})
		return err == nil && plan.States[Unsendable] == 1
	})
}
