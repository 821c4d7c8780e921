package released

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/changes"
)

// This file writes and tests what format 6 adds: the history of changes, a protected topic, and a
// deleted topic that is kept.

// releasesWithHistory lists the releases whose archives have them.
var releasesWithHistory = []string{"f35f1b53", "e7b7b3a2", "fbe21066"}

const (
	keptTopic      = "kept"
	protectedTopic = "protected"
	keptValue      = "written before the deletion"
)

func fillFormat6(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	cl, err := client(address)
	testutil.Must(t, err)
	defer cl.Close()
	admin := kadm.NewClient(cl)
	_, err = admin.CreateTopic(ctx, 1, 1, map[string]*string{"deletion.protection.enable": value("true")}, protectedTopic)
	testutil.Must(t, err)
	_, err = admin.CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": value("-1")}, keptTopic)
	testutil.Must(t, err)
	testutil.Must(t, cl.ProduceSync(ctx, &kgo.Record{Topic: keptTopic, Timestamp: timestamp(0), Value: []byte(keptValue)}).FirstErr())
	alter := func(op kadm.IncrementalOp, ms *string) {
		results, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: op, Name: "log.segment.delete.delay.ms", Value: ms}})
		testutil.Must(t, err)
		testutil.Must(t, results[0].Err)
	}
	// The topic is kept for 90 years, so that it does not expire as the archives age.
	alter(kadm.SetConfig, value("2838240000000"))
	_, err = admin.DeleteTopic(ctx, keptTopic)
	testutil.Must(t, err)
	alter(kadm.DeleteConfig, nil)
}

func TestDataOfReleasesKeepsHistoryAndDeletedTopics(t *testing.T) {
	for _, release := range releasesWithHistory {
		for _, state := range []string{"clean", "killed"} {
			t.Run(release+" "+state, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				unpack(t, filepath.Join("testdata", release, state+".tar.zst"), dir)
				address, stop := serve(t, dir, true)
				defer stop()
				ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
				defer cancel()
				cl, err := client(address)
				testutil.Must(t, err)
				defer cl.Close()
				if _, err := kadm.NewClient(cl).DeleteTopic(ctx, protectedTopic); !errors.Is(err, kerr.PolicyViolation) {
					t.Errorf("deleting the protected topic returned %v, want POLICY_VIOLATION", err)
				}

				history, err := changes.Read(ctx, cl, changes.Query{Name: keptTopic, Limit: 10})
				testutil.Must(t, err)
				i := slices.IndexFunc(history.Changes, func(c changes.Change) bool { return c.Action == changes.Delete })
				if len(history.Changes) != 2 || i < 0 {
					t.Fatalf("the topic's history is %+v, want its creation and its deletion", history.Changes)
				}
				kept, err := changes.CallAny[[]changes.KeptTopic](ctx, cl, changes.OpKept, nil)
				if err != nil || len(kept) != 1 || kept[0].ExpiresMs-kept[0].DeletedMs < 1e12 {
					t.Fatalf("the kept topics are %+v (error %v), want one that is kept for decades", kept, err)
				}
				_, err = changes.CallAny[any](ctx, cl, changes.OpRestore, changes.Target{TopicID: history.Changes[i].TopicID, Name: keptTopic})
				testutil.Must(t, err)
				cl.AddConsumeTopics(keptTopic)
				if got := string(poll(ctx, t, cl, 1)[0].Value); got != keptValue {
					t.Errorf("the restored topic has the value %q, want %q", got, keptValue)
				}
			})
		}
	}
}
