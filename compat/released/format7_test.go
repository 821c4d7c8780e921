package released

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/protocol/changes"
)

// This file writes and tests what format 7 adds: a checkpoint within an active segment, and a topic
// that was renamed because a restored topic got its name back.

// releasesWithCheckpoints lists the releases whose archives have them.
var releasesWithCheckpoints = []string{"e7b7b3a2", "fbe21066"}

const (
	checkpointedTopic = "checkpointed"
	replacedTopic     = "replaced"
)

func fillFormat7(ctx context.Context, t *testing.T, address, dir string) {
	t.Helper()
	cl, err := client(address, kgo.ProducerBatchCompression(kgo.NoCompression()))
	testutil.Must(t, err)
	defer cl.Close()

	createWithoutRetention(ctx, t, cl, checkpointedTopic)
	for i := 0; !hasActiveCheckpoint(dir); i++ {
		record := &kgo.Record{Topic: checkpointedTopic, Timestamp: timestamp(i), Value: bytes.Repeat([]byte{' ', byte('a' + i%26)}, 250_000)}
		testutil.Must(t, cl.ProduceSync(ctx, record).FirstErr())
		time.Sleep(10 * time.Millisecond) // The checkpoint is written in the background.
	}
	testutil.Must(t, write(ctx, address, checkpointedTopic, "after the checkpoint", 10))

	replace(ctx, t, cl, address, replacedTopic)
}

func createWithoutRetention(ctx context.Context, t *testing.T, cl *kgo.Client, topic string) {
	t.Helper()
	_, err := kadm.NewClient(cl).CreateTopic(ctx, 2, 1, map[string]*string{"retention.ms": value("-1")}, topic)
	testutil.Must(t, err)
}

// replace creates a topic, deletes it, creates it again, and gives the first one its name back.
func replace(ctx context.Context, t *testing.T, cl *kgo.Client, address, topic string) {
	t.Helper()
	createWithoutRetention(ctx, t, cl, topic)
	testutil.Must(t, write(ctx, address, topic, "before the deletion", 15))
	_, err := kadm.NewClient(cl).DeleteTopic(ctx, topic)
	testutil.Must(t, err)
	createWithoutRetention(ctx, t, cl, topic)
	testutil.Must(t, write(ctx, address, topic, "after the deletion", 5))
	history, err := changes.Read(ctx, cl, changes.Query{Name: topic, Limit: 10})
	testutil.Must(t, err)
	deletion := history.Changes[slices.IndexFunc(history.Changes, func(c changes.Change) bool { return c.Action == changes.Delete })]
	_, err = changes.CallAny[any](ctx, cl, changes.OpReplace, changes.Target{TopicID: deletion.TopicID, Name: topic})
	testutil.Must(t, err)
}

// renamedFrom returns the existing topic that has ceded a name.
func renamedFrom(ctx context.Context, t *testing.T, cl *kgo.Client, name string) changes.KeptTopic {
	t.Helper()
	topics, err := changes.CallAny[[]changes.KeptTopic](ctx, cl, changes.OpKept, changes.KeptQuery{Live: true})
	testutil.Must(t, err)
	i := slices.IndexFunc(topics, func(topic changes.KeptTopic) bool { return topic.DisplacedFrom == name && topic.LiveAs != "" })
	if i < 0 {
		t.Fatalf("the kept topics are %+v, want one that was renamed from %s", topics, name)
	}
	return topics[i]
}

// hasActiveCheckpoint reports whether the recovery point of the checkpointed topic is within its only segment.
func hasActiveCheckpoint(dir string) bool {
	content, _ := os.ReadFile(filepath.Join(dir, dataDir, checkpointedTopic+"-0", "recovery-point-checkpoint"))
	point, err := commitlog.DecodeRecoveryPoint(content)
	return err == nil && point.Position > 0 && !point.Clean
}

// TestDataOfReleasesOpensIntact compares the records of both topics.
func TestDataOfReleasesHasCheckpointAndRenamedTopic(t *testing.T) {
	for _, release := range releasesWithCheckpoints {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			unpack(t, filepath.Join("testdata", release, "killed.tar.zst"), dir)
			if !hasActiveCheckpoint(dir) {
				t.Error("the archive has no checkpoint within an active segment, so no test recovers from one")
			}
			address, stop := serve(t, dir, true)
			defer stop()
			ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
			defer cancel()
			cl, err := client(address, kgo.MetadataMinAge(10*time.Millisecond))
			testutil.Must(t, err)
			defer cl.Close()
			topics, err := kadm.NewClient(cl).ListTopics(ctx)
			testutil.Must(t, err)
			names := topics.Names()
			i := slices.Index(names, renamedFrom(ctx, t, cl, replacedTopic).LiveAs)
			if i < 0 {
				t.Fatalf("the topics are %v, want one that was renamed", names)
			}
			if err := cl.ProduceSync(ctx, &kgo.Record{Topic: names[i]}).FirstErr(); err == nil || ctx.Err() != nil {
				t.Errorf("producing to the renamed topic returned %v, want a rejection", err)
			}
		})
	}
}
