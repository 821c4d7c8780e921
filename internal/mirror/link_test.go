package mirror_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/record"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
)

// side is one of two clusters.
type side struct {
	t *testing.T
	*brokertest.Cluster
	client *kgo.Client
	admin  *kadm.Client
	// acceptsOpen is Options.AcceptOpenTarget for the links to this cluster.
	acceptsOpen bool
}

func (s *side) options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(s.Bootstrap()...), kgo.Dialer(s.Dial), kgo.MetadataMinAge(50 * time.Millisecond), kgo.AlwaysRetryEOF()}, more...)
}

func (s *side) connect(more ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(s.options(more...)...)
	if err != nil {
		s.t.Fatal(err)
	}
	return client
}

func startSide(t *testing.T, choices ...brokertest.Option) *side {
	t.Helper()
	s := &side{t: t, Cluster: brokertest.Start(t, append(choices, brokertest.InMemory())...)}
	s.client = s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	t.Cleanup(s.client.Close)
	s.admin = kadm.NewClient(s.client)
	return s
}

// write appends records, some of them in transactions of which some are aborted.
func (s *side) write(topic string, partitions int32, records int, r *rand.Rand) {
	s.t.Helper()
	ctx := s.t.Context()
	writer := s.connect(kgo.TransactionalID(fmt.Sprint("writer-", r.Uint64())), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer writer.Close()
	record := func(i int) *kgo.Record {
		return &kgo.Record{
			Topic: topic, Partition: r.Int32N(partitions), Key: fmt.Appendf(nil, "key-%d", r.IntN(20)), Value: fmt.Appendf(nil, "value-%d-%d", i, r.Uint64()),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{1, 2}}}, Timestamp: time.Now().Add(-time.Duration(i) * time.Millisecond),
		}
	}
	for i := 0; i < records; {
		if r.IntN(2) == 0 {
			if err := s.client.ProduceSync(ctx, record(i)).FirstErr(); err != nil {
				s.t.Fatal(err)
			}
			i++
			continue
		}
		if err := writer.BeginTransaction(); err != nil {
			s.t.Fatal(err)
		}
		for range r.IntN(5) + 1 {
			if err := writer.ProduceSync(ctx, record(i)).FirstErr(); err != nil {
				s.t.Fatal(err)
			}
			i++
		}
		if err := writer.EndTransaction(ctx, kgo.TransactionEndTry(r.IntN(3) > 0)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// wantSame compares a topic's partitions batch by batch.
func wantSame(t *testing.T, source, target *side, topic string, partitions int32) {
	t.Helper()
	ends, err := source.admin.ListEndOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	ours, err := target.admin.ListEndOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	for index := range partitions {
		end, _ := ends.Lookup(topic, index)
		if mirrored, _ := ours.Lookup(topic, index); mirrored.Offset != end.Offset {
			t.Errorf("%s-%d ends at %d and its mirror at %d, want the same offset", topic, index, end.Offset, mirrored.Offset)
		}
		var originals []record.Batch
		for batch, err := range follow.Scan(t.Context(), source.client, follow.Partition{Topic: topic, Index: index}, 0, end.Offset) {
			if err != nil {
				t.Fatal(err)
			}
			originals = append(originals, batch)
		}
		at := 0
		for batch, err := range follow.Scan(t.Context(), target.client, follow.Partition{Topic: topic, Index: index}, 0, end.Offset) {
			if err != nil {
				t.Fatal(err)
			}
			if at >= len(originals) || !batch.IsCopyOf(originals[at]) {
				t.Fatalf("%s-%d: batch %d of %d differs", topic, index, at, len(originals))
			}
			at++
		}
		if at != len(originals) || at == 0 {
			t.Errorf("%s-%d: the mirror has %d of %d batches", topic, index, at, len(originals))
		}
	}
}

func selection(t *testing.T, topics string) mirror.Selection {
	t.Helper()
	s, err := mirror.NewSelection(topics, "", ".*")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// run runs a link until the returned function stops it as abruptly as a kill.
func run(t *testing.T, source, target *side, topics string) (link *mirror.Link, kill func()) {
	t.Helper()
	link, err := mirror.Open(t.Context(), mirror.Options{
		Source: source.options(), Target: target.options(), Selection: selection(t, topics), AcceptOpenTarget: target.acceptsOpen, Tell: func(text string) { t.Log(text) },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { link.Run(ctx) })
	kill = sync.OnceFunc(func() {
		link.Close() // Close the connections first, so that requests in flight get no response.
		cancel()
		running.Wait()
	})
	t.Cleanup(kill)
	return link, kill
}

// Links and target nodes are killed at random while the source is written to. In the end, the
// mirror must have every record once, at the same offset.
func TestMirrorEqualsSourceAfterRandomKills(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 1))
				source := startSide(t, brokertest.Topic("orders", 3, "retention.ms=86400000000"))
				target := startSide(t, brokertest.Nodes(3))
				ctx := t.Context()
				for round := range 6 {
					_, kill := run(t, source, target, "orders")
					source.write("orders", 3, 40, r)
					time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
					if round%2 == 1 {
						node := target.Node(1 + r.IntN(3))
						node.Kill()
						time.Sleep(time.Duration(r.IntN(2000)) * time.Millisecond)
						if err := node.Start(); err != nil {
							t.Fatal(err)
						}
					}
					kill()
				}
				positions := kadm.Offsets{}
				positions.AddOffset("orders", 1, 7, -1)
				if err := source.admin.CommitAllOffsets(ctx, "billing", positions); err != nil {
					t.Fatal(err)
				}
				link, _ := run(t, source, target, "orders")
				if err := link.CatchUp(ctx); err != nil {
					t.Fatal(err)
				}
				wantSame(t, source, target, "orders", 3)
				committed, err := target.admin.FetchOffsets(ctx, "billing")
				if at, _ := committed.Lookup("orders", 1); err != nil || at.At != 7 {
					t.Errorf("the group's position is %+v, %v, want offset 7", at, err)
				}
				settings, err := target.admin.DescribeTopicConfigs(ctx, "orders")
				if err != nil {
					t.Fatal(err)
				}
				has := map[string]string{}
				for _, c := range settings[0].Configs {
					has[c.Key] = c.MaybeValue()
				}
				if has["retention.ms"] != "86400000000" || has["mirror.source"] == "" {
					t.Errorf("the mirror's settings are %v, want the source's retention.ms and a mirror.source", has)
				}
			})
		})
	}
}

// After the promotion, the link also stops copying to the topic.
func TestMirrorRejectsProducersUntilPromoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("t", 1)), startSide(t)
		ctx := t.Context()
		hang := source.connect(kgo.TransactionalID("hangs"), kgo.DefaultProduceTopic("t"), kgo.TransactionTimeout(10*time.Minute))
		defer hang.Close()
		if err := hang.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := hang.ProduceSync(ctx, kgo.StringRecord("open")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		link, _ := run(t, source, target, "t")
		if err := link.CatchUp(ctx); err != nil {
			t.Fatal(err)
		}
		record := func() error {
			return target.client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("own")}).FirstErr()
		}
		if err := record(); err == nil {
			t.Error("the mirror accepted a producer's record")
		}
		if err := mirror.Pause(ctx, target.client, true, "t"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if status := link.Status(); len(status) != 0 {
			t.Errorf("status of a paused mirror = %+v, want no partitions being copied", status)
		}
		if err := mirror.Promote(ctx, target.client, "t"); err != nil {
			t.Fatal(err)
		}
		if err := record(); err != nil {
			t.Errorf("the promoted topic rejected a record: %v", err)
		}
		stable, err := target.admin.ListCommittedOffsets(ctx, "t")
		// the open record, its abort marker, and the new record
		if at, _ := stable.Lookup("t", 0); err != nil || at.Offset != 3 {
			t.Errorf("last stable offset = %+v, %v, want 3", at, err)
		}
		if mirrors, err := mirror.Mirrors(ctx, target.client, selection(t, ".*")); err != nil || len(mirrors) > 0 {
			t.Errorf("Mirrors = %v, %v, want none after the promotion", mirrors, err)
		}
	})
}
