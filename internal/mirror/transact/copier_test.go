package transact_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

func optionsOf(c *brokertest.Cluster) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(50 * time.Millisecond), kgo.AlwaysRetryEOF()}
}

func connect(t *testing.T, c *brokertest.Cluster) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(optionsOf(c), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func write(t *testing.T, client *kgo.Client, r *rand.Rand, n int) {
	t.Helper()
	for i := range n {
		record := &kgo.Record{Topic: "t", Partition: r.Int32N(2), Key: fmt.Append(nil, i%7), Value: fmt.Append(nil, r.Uint64())}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// start runs a copier until stop is called.
func start(t *testing.T, source, target *brokertest.Cluster) (c *transact.Copier, ended <-chan error, stop func()) {
	c = transact.New(optionsOf(source), optionsOf(target), "test", func(err error) { t.Log(err) })
	c.Follow([]follow.Topic{{Name: "t", Mirror: "t"}})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	end := make(chan error, 1)
	running.Go(func() { end <- c.Run(ctx) })
	stop = sync.OnceFunc(func() { cancel(); running.Wait() })
	t.Cleanup(stop)
	return c, end, stop
}

func endsOf(t *testing.T, client *kgo.Client) map[int32]int64 {
	t.Helper()
	listed, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	ends := map[int32]int64{}
	listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
	return ends
}

// await waits until everything is copied, and compares it.
func await(t *testing.T, c *transact.Copier, from, to *kgo.Client) {
	t.Helper()
	ends, began := endsOf(t, from), time.Now()
	for done := 0; done < len(ends); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 5*time.Minute {
			t.Fatalf("timed out: the source ends at %v, but the copier's status is %+v", ends, c.Status())
		}
		done = 0
		for _, s := range c.Status() {
			if s.End >= ends[s.Index] {
				done++
			}
			if s.Stopped {
				t.Fatalf("%s has stopped: %v", s.Partition, s.Err)
			}
		}
	}
	copies, all := endsOf(t, to), int64(0)
	for index, end := range ends {
		p := follow.Partition{Topic: "t", Index: index}
		theirs, ours := follow.Records(t.Context(), from, p, 0, end), follow.Records(t.Context(), to, p, 0, copies[index])
		same := func(original, copied *kgo.Record) bool { all++; return transact.SameRecord(original, copied) }
		if err := transact.Compare(p, theirs, ours, "target", same, func(r *kgo.Record) int64 { return r.Offset }); err != nil {
			t.Fatal(err)
		}
	}
	if all == 0 {
		t.Error("no record was compared")
	}
}

// Copiers and target nodes are killed at random.
func TestRecordsAreCopiedOnceAndInOrderDespiteKills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 1))
		source := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 2))
		target := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Topic("t", 2, "min.insync.replicas=2"))
		from, to := connect(t, source), connect(t, target)
		for round := range 6 {
			_, _, stop := start(t, source, target)
			write(t, from, r, 50)
			time.Sleep(time.Duration(r.IntN(4000)) * time.Millisecond)
			if round%2 == 1 {
				node := target.Node(1 + r.IntN(3))
				node.Kill()
				time.Sleep(time.Duration(r.IntN(2000)) * time.Millisecond)
				if err := node.Start(); err != nil {
					t.Fatal(err)
				}
			}
			stop()
		}
		c, ended, _ := start(t, source, target)
		await(t, c, from, to)

		// Another process takes over, and the first one stops at its next write.
		next, _, _ := start(t, source, target)
		write(t, from, r, 10) // either may copy these
		await(t, next, from, to)
		write(t, from, r, 10)
		select {
		case err := <-ended:
			if !errors.Is(err, transact.ErrTakenOver) {
				t.Errorf("the previous process returned %v, want ErrTakenOver", err)
			}
		case <-time.After(time.Minute):
			t.Fatal("the previous process still runs")
		}
		await(t, next, from, to)
	})
}

// A topic that was mirrored to the source earlier is continued after the last common record. A
// topic with other records is left unchanged.
func TestCopyBackResumesAfterCommonRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(2, 1))
		former := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 2))
		present := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 2, "mirror.source=former/t"))
		old, now := connect(t, former), connect(t, present)
		write(t, old, r, 40)
		copier := follow.New(old, now, 1<<20)
		copier.Follow([]follow.Topic{{Name: "t", Mirror: "t"}})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = copier.Run(ctx) })
		time.Sleep(5 * time.Second)
		cancel()
		running.Wait()
		if _, err := kadm.NewClient(now).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "mirror.source"}}, "t"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		before := endsOf(t, old)
		write(t, now, r, 30)
		c, _, stop := start(t, present, former)
		await(t, c, now, old)
		if at, ok := c.Translate(follow.Partition{Topic: "t", Index: 0}, 3); !ok || at != 3 {
			t.Errorf("Translate(3) = %d, %v, want the same offset", at, ok)
		}
		for index, end := range endsOf(t, old) {
			if added := end - before[index]; added > 40 {
				t.Errorf("partition %d got %d records, want at most the 40 new ones", index, added)
			}
		}
		stop()

		other := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 2))
		write(t, connect(t, other), r, 10)
		c, _, _ = start(t, present, other)
		time.Sleep(10 * time.Second)
		for _, s := range c.Status() {
			if !errors.Is(s.Err, transact.ErrOccupied) || !s.Stopped {
				t.Errorf("%s: got error %v, want it stopped with ErrOccupied", s.Partition, s.Err)
			}
		}
	})
}
