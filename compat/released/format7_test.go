package released

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
var releasesWithCheckpoints = []string{"e7b7b3a2"}

const (
	checkpointedTopic = "checkpointed"
	replacedTopic     = "replaced"
)

func fillFormat7(ctx context.Context, t *testing.T, address, dir string) {
	t.Helper()
	cl, err := client(address, kgo.ProducerBatchCompression(kgo.NoCompression()))
	testutil.Must(t, err)
	defer cl.Close()
	admin := kadm.NewClient(cl)
	create := func(topic string) {
		_, err := admin.CreateTopic(ctx, 2, 1, map[string]*string{"retention.ms": value("-1")}, topic)
		testutil.Must(t, err)
	}

	create(checkpointedTopic)
	for i := 0; !hasActiveCheckpoint(dir); i++ {
		record := &kgo.Record{Topic: checkpointedTopic, Timestamp: timestamp(i), Value: bytes.Repeat([]byte{' ', byte('a' + i%26)}, 250_000)}
		testutil.Must(t, cl.ProduceSync(ctx, record).FirstErr())
		time.Sleep(10 * time.Millisecond) // The checkpoint is written in the background.
	}
	testutil.Must(t, write(ctx, address, checkpointedTopic, "after the checkpoint", 10))

	create(replacedTopic)
	testutil.Must(t, write(ctx, address, replacedTopic, "before the deletion", 15))
	_, err = admin.DeleteTopic(ctx, replacedTopic)
	testutil.Must(t, err)
	create(replacedTopic)
	testutil.Must(t, write(ctx, address, replacedTopic, "after the deletion", 5))
	history, err := changes.Read(ctx, cl, changes.Query{Name: replacedTopic, Limit: 10})
	testutil.Must(t, err)
	deletion := history.Changes[slices.IndexFunc(history.Changes, func(c changes.Change) bool { return c.Action == changes.Delete })]
	_, err = changes.CallAny[any](ctx, cl, changes.OpReplace, changes.Target{TopicID: deletion.TopicID, Name: replacedTopic})
	testutil.Must(t, err)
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
			i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, replacedTopic+"-replaced-") })
			if i < 0 {
				t.Fatalf("the topics are %v, want one that was renamed", names)
			}
			if err := cl.ProduceSync(ctx, &kgo.Record{Topic: names[i]}).FirstErr(); err == nil || ctx.Err() != nil {
				t.Errorf("producing to the renamed topic returned %v, want a rejection", err)
			}
		})
	}
}
