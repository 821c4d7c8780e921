package mirror_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// startLikeKafka starts a cluster that rejects mirror.source as Kafka does, so that a mirror has to
// let it assign offsets.
func startLikeKafka(t *testing.T, choices ...brokertest.Option) *side {
	t.Helper()
	s := startSide(t, choices...)
	s.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.InvalidConfig, Match: func(req kmsg.Request) bool {
		return slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == "mirror.source" })
	}})
	return s
}

type starter func(*testing.T, ...brokertest.Option) *side

// inBothDirections runs a test with each kind of target.
func inBothDirections(t *testing.T, test func(t *testing.T, startTarget starter)) {
	t.Parallel()
	for name, start := range map[string]starter{"to odradek": startSide, "to Kafka": startLikeKafka} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, start) }) })
	}
}

func (s *side) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// appendValues writes count records to partition 0, each in a batch of its own.
func (s *side) appendValues(topic, prefix string, count int) {
	s.t.Helper()
	for i := range count {
		s.check(s.client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Append(nil, prefix, i)}).First())
	}
}

func (s *side) trimBefore(topic string, offset int64) {
	s.t.Helper()
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	s.check(s.admin.DeleteRecords(s.t.Context(), before))
}

func (s *side) setConfig(topic, key, value string) {
	s.t.Helper()
	s.check(s.admin.AlterTopicConfigs(s.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic))
	time.Sleep(time.Second)
}

func (s *side) recreateTopic(topic string) {
	s.t.Helper()
	s.check(s.admin.DeleteTopic(s.t.Context(), topic))
	s.check(s.admin.CreateTopic(s.t.Context(), 1, 1, nil, topic))
	s.client.PurgeTopicsFromClient(topic)
	time.Sleep(time.Second)
}

func (s *side) expectSetting(topic, key, want string) {
	s.t.Helper()
	described, err := s.admin.DescribeTopicConfigs(s.t.Context(), topic)
	s.check(nil, err)
	for _, c := range described[0].Configs {
		if c.Key == key && c.MaybeValue() == want {
			return
		}
	}
	s.t.Errorf("topic %s: expected %s=%s, got %+v", topic, key, want, described[0])
}

func (s *side) expectPosition(group, topic string, want int64) {
	s.t.Helper()
	committed, err := s.admin.FetchOffsets(s.t.Context(), group)
	if at, found := committed.Lookup(topic, 0); err != nil || !found || at.At != want {
		s.t.Errorf("group %s: expected offset %d, got %d and the error %v", group, want, at.At, err)
	}
}

// catchUp runs a new process until it has caught up, and then calls inspect with the result.
func catchUp(t *testing.T, source, target *side, inspect func(*mirror.Link, error)) {
	t.Helper()
	link, kill := run(t, source, target, ".*")
	defer kill()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	inspect(link, link.CatchUp(ctx))
}

// expectEqual mirrors, and expects the comparison of a topic to pass with a number of records.
func expectEqual(t *testing.T, source, target *side, topic string, want int64) {
	t.Helper()
	catchUp(t, source, target, func(link *mirror.Link, err error) {
		t.Helper()
		source.check(nil, err)
		if records, err := link.CompareTopics(t.Context(), []string{topic}); err != nil || records != want {
			t.Errorf("topic %s: expected %d equal records, got %d and the error %v", topic, want, records, err)
		}
	})
}

func TestTargetDefaultsDoNotApplyToMirrors(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		source := startSide(t, brokertest.Topic("t", 1))
		target := startTarget(t, brokertest.Set("log.retention.hours", "1"), brokertest.Set("log.cleanup.policy", "compact"))
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			source.check(nil, err)
			target.expectSetting("t", "retention.ms", "604800000")
			target.expectSetting("t", "cleanup.policy", "delete")
			target.setConfig("t", "retention.bytes", "5")
			want := []mirror.SettingDifference{{Topic: "t", Key: "retention.bytes", Source: "-1", Target: "5"}}
			if got, err := link.SettingDifferences(t.Context(), []string{"t"}); err != nil || !slices.Equal(got, want) {
				t.Errorf("expected the differences %v, got %v and the error %v", want, got, err)
			}
			source.check(nil, link.CatchUp(t.Context()))
			target.expectSetting("t", "retention.bytes", "-1")
		})
	})
}

func TestRewoundGroupIsRewoundAfterRestart(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		source, target := startSide(t, brokertest.Topic("t", 1)), startTarget(t)
		source.appendValues("t", "v", 10)
		source.commitOffset("rewound", "t", 8)
		source.commitOffset("moved", "t", 8)
		mirrorOnce(t, source, target, "t")
		target.expectPosition("rewound", "t", 8)
		target.commitOffset("moved", "t", 9)
		source.commitOffset("rewound", "t", 2)
		source.commitOffset("moved", "t", 2)
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			source.check(nil, err)
			want := []mirror.GroupDifference{{Group: "moved", Topic: "t", Want: 2, Got: 9, Ahead: true}}
			if got, err := link.GroupDifferences(t.Context(), []string{"t"}); err != nil || !slices.Equal(got, want) {
				t.Errorf("expected the differences %v, got %v and the error %v", want, got, err)
			}
		})
		target.expectPosition("rewound", "t", 2)
	})
}

func TestGapsAreRecordedDurably(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		source, target := startSide(t, brokertest.Topic("t", 1)), startTarget(t)
		expectGaps := func(want ...mirror.Gap) {
			t.Helper()
			states, err := mirror.Survey(t.Context(), source.options(), target.options(), selection(t, "t"), "")
			if err != nil || !slices.Equal(states[0].Gaps, want) {
				t.Fatalf("expected the gaps %v, got %+v and the error %v", want, states, err)
			}
		}
		source.appendValues("t", "v", 5)
		source.trimBefore("t", 2) // before the mirror exists
		expectEqual(t, source, target, "t", 3)
		source.trimBefore("t", 5) // after it was copied
		expectGaps()
		source.appendValues("t", "w", 5)
		source.trimBefore("t", 8)
		gap := mirror.Gap{Topic: "t", From: 5, To: 8}
		expectGaps(gap)
		expectEqual(t, source, target, "t", 2)
		expectGaps(gap)
		target.check(target.admin.DeleteTopic(t.Context(), "t"))
		expectEqual(t, source, target, "t", 2)
		expectGaps()
	})
}

func TestRecreatedTopicIsNotResumed(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		source, target := startSide(t, brokertest.Topic("t", 1, "retention.ms=-1")), startTarget(t)
		source.appendValues("t", "old", 3)
		expectEqual(t, source, target, "t", 3)
		source.recreateTopic("t")
		source.appendValues("t", "new", 5)
		catchUp(t, source, target, func(_ *mirror.Link, err error) {
			if !errors.Is(err, follow.ErrRecreated) {
				t.Errorf("expected ErrRecreated, got %v", err)
			}
		})
		target.expectSetting("t", "retention.ms", "-1")
		target.check(target.admin.DeleteTopic(t.Context(), "t"))
		expectEqual(t, source, target, "t", 5)
	})
}

func TestPositionsWithoutTopicIDsStillLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("kept", 1), brokertest.Topic("replaced", 1))
		target := startLikeKafka(t)
		source.appendValues("kept", "v", 3)
		source.appendValues("replaced", "old", 3)
		expectEqual(t, source, target, "kept", 3)
		cluster, err := source.admin.BrokerMetadata(t.Context())
		source.check(nil, err)
		for _, key := range []string{"kept/0", "replaced/0"} {
			position := &kgo.Record{Topic: transact.StatePrefix + cluster.Cluster, Key: []byte(key), Value: []byte(`{"next":3,"runs":[{"s":0,"t":0,"n":3}]}`)}
			target.check(target.client.ProduceSync(t.Context(), position).First())
		}
		source.appendValues("kept", "w", 2)
		source.recreateTopic("replaced")
		source.appendValues("replaced", "new", 5)
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			if !errors.Is(err, follow.ErrRecreated) || strings.Contains(err.Error(), "kept") {
				t.Errorf("expected ErrRecreated for the replaced topic only, got %v", err)
			}
			if records, err := link.CompareTopics(t.Context(), []string{"kept"}); err != nil || records != 5 {
				t.Errorf("expected 5 equal records, got %d and the error %v", records, err)
			}
		})
	})
}

func TestRejectedRecordStopsOnlyItsPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("large", 1), brokertest.Topic("keyless", 1), brokertest.Topic("other", 1))
		target := startLikeKafka(t)
		random := make([]byte, 20_000)
		rand.NewChaCha8([32]byte{}).Read(random)
		for topic, odd := range map[string]*kgo.Record{"large": {Key: []byte("k"), Value: random}, "keyless": {Value: []byte("v")}} {
			odd.Topic = topic
			source.appendValues(topic, "before", 70)
			source.check(source.client.ProduceSync(t.Context(), odd).First())
			source.appendValues(topic, "after", 30)
		}
		source.appendValues("other", "v", 3)
		source.setConfig("large", "max.message.bytes", "10000")
		source.setConfig("keyless", "cleanup.policy", "compact")
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			for _, want := range []string{"large-0: the target rejects a record, at offset 70", "max.message.bytes=20169", "keyless-0: the target rejects a record, at offset 70", "cleanup.policy=delete"} {
				if !errors.Is(err, transact.ErrRejected) || !strings.Contains(err.Error(), want) {
					t.Errorf("expected an error with %q, got %v", want, err)
				}
			}
			if records, err := link.CompareTopics(t.Context(), []string{"other"}); err != nil || records != 3 {
				t.Errorf("expected the other topic's 3 records, got %d and the error %v", records, err)
			}
			if _, err := link.CompareTopics(t.Context(), []string{"large"}); !errors.Is(err, mirror.ErrDifferent) {
				t.Errorf("expected ErrDifferent for the stopped partition, got %v", err)
			}
			source.setConfig("large", "max.message.bytes", "20169")
			source.setConfig("keyless", "cleanup.policy", "delete")
			time.Sleep(time.Minute)
			if records, err := link.CompareTopics(t.Context(), []string{"keyless", "large"}); err != nil || records != 202 {
				t.Errorf("expected 202 equal records with the named settings, got %d and the error %v", records, err)
			}
		})
	})
}

func TestTargetAcceptsWhatSourceAccepted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("t", 1, "max.message.bytes=5000", "message.timestamp.before.max.ms=1000", "message.timestamp.type=LogAppendTime"))
		target := startLikeKafka(t)
		gzip := source.connect(kgo.ProducerBatchCompression(kgo.GzipCompression()))
		defer gzip.Close()
		source.appendValues("t", "v", 200)
		source.check(gzip.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: bytes.Repeat([]byte("x"), 500_000)}).First())
		time.Sleep(time.Minute)
		expectEqual(t, source, target, "t", 201)
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			source.check(nil, err)
			if got, err := link.SettingDifferences(t.Context(), []string{"t"}); err != nil || len(got) > 0 {
				t.Errorf("expected no differences while the settings are relaxed, got %v and the error %v", got, err)
			}
			source.check(nil, link.FinishTopics(t.Context(), []string{"t"}))
		})
		catchUp(t, source, target, func(link *mirror.Link, err error) {
			source.check(nil, err)
			target.expectSetting("t", "message.timestamp.type", "LogAppendTime")
			target.expectSetting("t", "message.timestamp.before.max.ms", "1000")
			source.check(nil, errors.Join(link.ReopenTopics(t.Context(), []string{"t"}), link.CatchUp(t.Context())))
			target.expectSetting("t", "message.timestamp.type", "CreateTime")
		})
	})
}

// TestSwitchBackAfterCompactionAndRewind returns a topic to its original cluster, after that
// cluster's last record was removed by compaction and a group was rewound.
func TestSwitchBackAfterCompactionAndRewind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		kafka := startLikeKafka(t, brokertest.Set("log.cleaner.backoff.ms", "100000000"), brokertest.Topic("t", 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01"))
		ours := startSide(t)
		kafka.appendValues("t", "old", 3)
		kafka.commitOffset("g", "t", 3)
		mirrorOnce(t, kafka, ours, "t")
		ours.check(nil, mirror.Promote(t.Context(), ours.client, "t"))
		for _, prefix := range []string{"new", "newer"} {
			time.Sleep(time.Minute)
			ours.appendValues("t", prefix, 3)
		}
		time.Sleep(2 * time.Minute)
		for r, err := range follow.Records(t.Context(), ours.client, follow.Partition{Topic: "t"}, 0, 3) {
			t.Fatalf("expected the old records to be compacted away, got %v and the error %v", r, err)
		}
		ours.commitOffset("g", "t", 1)
		expectEqual(t, ours, kafka, "t", 3)
		kafka.expectPosition("g", "t", 1)
	})
}

func TestCanceledRoundReportsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("t", 1)), startSide(t)
		source.commitOffset("g", "t", 0)
		source.Inject(brokertest.Fault{Key: kmsg.OffsetFetch, Delay: 5 * time.Second})
		link, err := mirror.Open(t.Context(), mirror.Options{
			Source: source.options(), Target: target.options(), Selection: selection(t, "t"),
			Tell: func(text string) { t.Errorf("expected no message, got %q", text) },
		})
		source.check(nil, err)
		defer link.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		source.check(nil, link.Run(ctx))
	})
}
