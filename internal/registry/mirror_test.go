package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/config"
	"odradek/internal/registry/store"
)

// foreignTopic accesses the registry's topic directly, as other programs would.
type foreignTopic struct {
	t      *testing.T
	ctx    context.Context
	client *kgo.Client
	*kadm.Client
}

func startForeign(t *testing.T) (*brokertest.Cluster, *foreignTopic) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	c := brokertest.Start(t, brokertest.InMemory())
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return c, &foreignTopic{t, ctx, client, kadm.NewClient(client)}
}

// succeed fails the test if a call with two results returned an error.
func (f *foreignTopic) succeed(_ any, err error) {
	f.t.Helper()
	testutil.Must(f.t, err)
}

// version returns the record of a version whose ID is its number.
func version(subject string, number int) *kgo.Record {
	return &kgo.Record{
		Topic: Topic,
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, number),
		Value: fmt.Appendf(nil, `{"subject":%q,"version":%d,"id":%[2]d,"schema":%q}`, subject, number, enum(number)),
	}
}

func (f *foreignTopic) produce(records ...*kgo.Record) {
	f.t.Helper()
	testutil.Must(f.t, f.client.ProduceSync(f.ctx, records...).FirstErr())
}

func (f *foreignTopic) end() int64 {
	ends, err := f.ListEndOffsets(f.ctx, Topic)
	testutil.Must(f.t, errors.Join(err, ends.Error()))
	return ends[Topic][0].Offset
}

func TestMirroredTopicIsReadOnlyUntilPromoted(t *testing.T) {
	c, f := startForeign(t)
	f.succeed(f.CreateTopic(f.ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, Topic))
	f.produce(version("s", 1), version("s", 2), &kgo.Record{Topic: Topic, Key: version("s", 2).Key})
	f.succeed(f.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Name: config.MirrorSource, Value: new("source/topic")}}, Topic))
	testutil.Retry(t, "the topic to become a mirror", func() error {
		if mirrored, err := isMirror(f.ctx, f.Client); !mirrored {
			return errors.Join(err, errors.New("the topic is not a mirror"))
		}
		return nil
	})
	r := open(t, c)
	testutil.Must(t, hasID(f.ctx, r, 1))
	if id, err := register(f.ctx, r, "s", enum(1)); err != nil || id != 1 {
		t.Errorf("registering a mirrored schema returned ID %d and error %v, want ID 1", id, err)
	}
	if _, err := register(f.ctx, r, "s", enum(9)); !errors.Is(err, errMirrored) {
		t.Errorf("registering a new schema returned %v, want %v", err, errMirrored)
	}
	f.succeed(f.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.MirrorSource}}, Topic))
	var id int
	testutil.Retry(t, "a registration after the promotion", func() (err error) {
		id, err = register(f.ctx, r, "s", enum(9))
		return err
	})
	if id != 3 {
		t.Errorf("after the promotion, a new schema got ID %d, want 3", id)
	}
}

func TestTopicStaysEmptyUntilThereIsSomethingToStore(t *testing.T) {
	c, f := startForeign(t)
	r := open(t, c)
	if _, err := register(f.ctx, r, "s", "{"); err == nil {
		t.Fatal("an invalid schema was accepted")
	}
	if end := f.end(); end != 0 {
		t.Errorf("the topic has %d records, want 0", end)
	}
}

func TestReplacedTopicIsReloadedBeforeAChange(t *testing.T) {
	c, f := startForeign(t)
	r := open(t, c)
	for i := range 3 {
		f.succeed(register(f.ctx, r, "old", enum(100+i)))
	}
	f.succeed(f.DeleteTopic(f.ctx, Topic))
	_, _ = f.CreateTopic(f.ctx, 1, 1, nil, Topic) // The registry may have recreated it first.
	testutil.Retry(t, "the topic to be recreated", func() error {
		if topics, err := f.ListTopics(f.ctx, Topic); err != nil || topics[Topic].ID == [16]byte{} {
			return errors.Join(err, errors.New("the topic does not exist"))
		}
		return nil
	})
	f.produce(version("new", 7))
	if id, err := register(f.ctx, r, "new", enum(1)); err != nil || id != 8 {
		t.Errorf("got ID %d and error %v, want ID 8", id, err)
	}
}

func TestRegistryStartsIfTheLastOffsetsHaveNoRecords(t *testing.T) {
	c, f := startForeign(t)
	f.succeed(f.CreateTopic(f.ctx, 1, 1, nil, Topic))
	f.produce(version("s", 1))
	var all kadm.Offsets
	all.AddOffset(Topic, 0, 1, -1)
	f.succeed(f.DeleteRecords(f.ctx, all))
	f.succeed(register(f.ctx, open(t, c), "s", enum(2)))
}

// TestLongSubjectIsDeletedInOneBatch writes more tombstones than fit into an uncompressed batch.
func TestLongSubjectIsDeletedInOneBatch(t *testing.T) {
	c, f := startForeign(t)
	f.succeed(f.CreateTopic(f.ctx, 1, 1, nil, Topic))
	subject := strings.Repeat("long", 150)
	var records []*kgo.Record
	for number := range 2000 {
		records = append(records, version(subject, number+1))
	}
	f.produce(records...)
	r := open(t, c)
	for _, permanent := range []bool{false, true} {
		testutil.Must(t, r.Change(f.ctx, func(s *store.State) ([]store.Record, error) {
			_, records, err := s.DeleteSubject(subject, permanent)
			return records, err
		}))
	}
	if err := hasID(f.ctx, r, 2000); !store.MayBeStale(err) {
		t.Errorf("reading a deleted schema returned %v, want a not-found error", err)
	}
}
