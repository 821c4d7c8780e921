package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/changes"
	"odradek/internal/registry/store"
)

// testTimeout limits how long a test waits.
const testTimeout = 5 * time.Minute

func open(t *testing.T, c *brokertest.Cluster) *Registry {
	r := Open([]kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial)}, 3, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	return r
}

// enum returns a distinct schema for each number.
func enum(number int) string {
	return fmt.Sprintf(`{"type":"enum","name":"E%d","symbols":["A"]}`, number)
}

// register registers a schema, retrying while the registry is starting.
func register(ctx context.Context, r *Registry, subject, schema string) (id int, err error) {
	for {
		err = r.Change(ctx, func(s *store.State) ([]store.Record, error) {
			v, records, err := s.Register(subject, store.Registration{Schema: schema}, false, true)
			if err == nil {
				id = v.ID
			}
			return records, err
		})
		if !errors.Is(err, ErrStarting) {
			return id, err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// TestRegistrationsAreVisibleToAllRegistries checks that a schema registered through one registry
// is immediately visible in another, and in one that starts later.
func TestRegistrationsAreVisibleToAllRegistries(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c := brokertest.Start(t, brokertest.InMemory())
	both := []*Registry{open(t, c), open(t, c)}
	for i := range 10 {
		if id, err := register(ctx, both[i%2], "s", enum(i)); err != nil || id != i+1 {
			t.Fatalf("registering schema %d returned ID %d and error %v, want ID %d", i, id, err, i+1)
		}
		if err := both[1-i%2].Query(ctx, func(s *store.State) error {
			_, err := s.ByID(i+1, "")
			return err
		}); err != nil {
			t.Fatalf("reading schema %d from the other registry: %v", i, err)
		}
	}
	if id, err := register(ctx, open(t, c), "t", enum(3)); err != nil || id != 4 {
		t.Errorf("a registry that started later returned ID %d and error %v, want ID 4", id, err)
	}
	// Validate four schema identifiers: none, an unregistered ID, a registered ID, and a registered
	// GUID.
	var guid string
	if err := both[0].Query(ctx, func(s *store.State) error {
		guid = "\x01" + string(s.Latest("s").GUID[:])
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if reasons, err := both[0].Refuse(ctx, "s", []string{"", "\x00\x00\x00\x00\x0b", "\x00\x00\x00\x00\x04", guid}); err != nil || len(reasons) != 2 ||
		reasons["\x00\x00\x00\x00\x0b"] != "Schema 11 is not registered under the subject s" {
		t.Errorf("got reasons %q and error %v, want the first two identifiers rejected", reasons, err)
	}
	for _, r := range both {
		err := r.Change(ctx, func(*store.State) ([]store.Record, error) { return nil, &store.Error{Code: 1, Text: "no"} })
		if storeErr, ok := errors.AsType[*store.Error](err); !ok || storeErr.Code != 1 {
			t.Errorf("Change returned %v, want the error from its callback", err)
		}
	}
}

// Kafka 4.5 rejects any other first sequence.
func TestNewLogStartsWithSequenceZero(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c := brokertest.Start(t, brokertest.InMemory())
	if _, err := register(ctx, open(t, c), "s", enum(1)); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	ends, listErr := admin.ListEndOffsets(ctx, Topic)
	described, err := admin.DescribeProducers(ctx, kadm.TopicsSet{Topic: {0: {}}})
	if err := errors.Join(listErr, err); err != nil {
		t.Fatal(err)
	}
	if got, want := described.SortedProducers(), ends[Topic][0].Offset-1; len(got) != 1 || int64(got[0].LastSequence) != want {
		t.Errorf("got the producers %+v, want one with the last sequence %d", got, want)
	}
}

func TestRegistryIsEmptyAfterItsTopicIsDeleted(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c := brokertest.Start(t, brokertest.InMemory())
	r := open(t, c)
	if _, err := register(ctx, r, "s", enum(1)); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).DeleteTopics(ctx, Topic); err != nil {
		t.Fatal(err)
	}
	testutil.EventuallyWithin(t, testTimeout, "the registry to drop the deleted topic", func() bool {
		subjects := 0
		err := r.Query(ctx, func(s *store.State) error {
			subjects = len(s.Subjects("", store.WithDeleted))
			return nil
		})
		return err == nil && subjects == 0
	})
	if id, err := register(ctx, r, "s", enum(2)); err == nil || !strings.Contains(err.Error(), "--replace") {
		t.Fatalf("while the deleted topic is kept: got ID %d and error %v, want the advice to restore it", id, err)
	}
	kept, err := changes.CallAny[[]changes.KeptTopic](ctx, client, changes.OpKept, nil)
	testutil.Must(t, err)
	_, err = changes.CallAny[any](ctx, client, changes.OpErase, changes.Target{TopicID: kept[0].ID})
	testutil.Must(t, err)
	if id, err := register(ctx, r, "s", enum(2)); err != nil || id != 1 {
		t.Errorf("got ID %d and error %v, want ID 1", id, err)
	}
}

// TestConcurrentWritersSurviveNodeKills registers the same schemas concurrently through several
// registries, while nodes are killed and registries are closed in the middle of a write. No ID may
// be assigned to two schemas, no schema may get two IDs, and every acknowledged registration must
// survive.
func TestConcurrentWritersSurviveNodeKills(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Set("min.insync.replicas", "2"))
	const writers, schemas = 4, 60
	var mu sync.Mutex
	acknowledged := map[int]map[int]bool{} // IDs by schema
	left := writers
	var working sync.WaitGroup
	for w := range writers {
		working.Go(func() {
			r := rand.New(rand.NewPCG(1, uint64(w)))
			registry := open(t, c)
			for _, number := range r.Perm(schemas) {
				limited, stop := context.WithTimeout(ctx, time.Duration(r.IntN(3000)+20)*time.Millisecond)
				id, err := register(limited, registry, fmt.Sprintf("s%d", r.IntN(5)), enum(number))
				stop()
				if err != nil && r.IntN(4) == 0 { // simulate a crash of its process
					registry.Close()
					registry = open(t, c)
				}
				if err != nil {
					continue // the outcome is unknown
				}
				mu.Lock()
				if acknowledged[number] == nil {
					acknowledged[number] = map[int]bool{}
				}
				acknowledged[number][id] = true
				mu.Unlock()
			}
			mu.Lock()
			left--
			mu.Unlock()
		})
	}
	kills := 0
	for r := rand.New(rand.NewPCG(2, 2)); ; kills++ {
		mu.Lock()
		done := left == 0
		mu.Unlock()
		if done {
			break
		}
		node := c.Leader(Topic, 0) // the leader arbitrates between the writers
		if node == nil || r.IntN(3) == 0 {
			node = c.Node(r.IntN(3) + 1)
		}
		node.Kill()
		time.Sleep(time.Duration(r.IntN(300)) * time.Millisecond)
		if err := node.Start(); err != nil {
			t.Fatal(err)
		}
		if err := node.AwaitReady(ctx); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Duration(r.IntN(500)) * time.Millisecond)
	}
	working.Wait()
	owners := map[int]int{}
	last := open(t, c)
	for _, number := range slices.Sorted(maps.Keys(acknowledged)) {
		ids := slices.Sorted(maps.Keys(acknowledged[number]))
		if len(ids) != 1 {
			t.Errorf("schema %d has the IDs %v, want exactly one", number, ids)
		}
		if other, taken := owners[ids[0]]; taken {
			t.Errorf("ID %d was assigned to both schema %d and schema %d", ids[0], other, number)
		}
		owners[ids[0]] = number
		if id, err := register(ctx, last, "after", enum(number)); err != nil || id != ids[0] {
			t.Errorf("schema %d was lost: it had ID %d and now has ID %d (error %v)", number, ids[0], id, err)
		}
	}
	if err := last.Query(ctx, func(s *store.State) error {
		for _, v := range s.All(":*:", store.WithDeleted, false) {
			if others, err := s.ByID(v.ID, ""); err != nil || others[0].Text != v.Text {
				t.Errorf("ID %d was assigned to both %s and %s", v.ID, v.Text, others[0].Text)
			}
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if len(acknowledged) < schemas/2 || kills == 0 {
		t.Errorf("only %d of %d schemas were registered, with %d kills", len(acknowledged), schemas, kills)
	}
	t.Logf("%d schemas, %d kills", len(acknowledged), kills)
}

// TestSlowQueryBlocksNothing makes a change and a query while another query is in progress.
func TestSlowQueryBlocksNothing(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	r := open(t, brokertest.Start(t, brokertest.InMemory()))
	if err := r.Query(ctx, func(old *store.State) error {
		if _, err := register(ctx, r, "s", enum(1)); err != nil {
			return err
		}
		if old.Has("s", store.WithDeleted) {
			t.Error("the state changed during a query")
		}
		return hasID(ctx, r, 1)
	}); err != nil {
		t.Fatal(err)
	}
}

func hasID(ctx context.Context, r *Registry, id int) error {
	return r.Query(ctx, func(s *store.State) error {
		_, err := s.ByID(id, "")
		return err
	})
}
