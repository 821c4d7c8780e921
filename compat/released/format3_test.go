package released

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/open"
)

// This file writes and tests what format 3 stores in addition to format 2: an object store.

// releasesWithStore lists the releases whose archives have an object store, in storeDir.
var releasesWithStore = []string{"2eaa27a2", "302f8e01", "d28ddae3", "f35f1b53", "e7b7b3a2", "fbe21066"}

const (
	storeDir    = "store"
	tieredTopic = "tiered"
)

func storeURL(dir string) string { return "file://" + filepath.ToSlash(filepath.Join(dir, storeDir)) }

// openStore returns the store in dir, which is created if necessary.
func openStore(t *testing.T, dir string) store.Store {
	t.Helper()
	s, err := open.Store(storeURL(dir), open.Settings{MayCreate: func(context.Context) bool { return true }})
	testutil.Must(t, err)
	return s
}

// fillFormat3 adds a tiered topic whose first segments are only in the store, a compacted tiered
// topic, a group's offset, and a backup. dir is the argument of serve.
func fillFormat3(ctx context.Context, t *testing.T, address, dir string) {
	t.Helper()
	cl, err := client(address)
	testutil.Must(t, err)
	defer cl.Close()
	admin := kadm.NewClient(cl)
	for name, settings := range map[string]map[string]*string{
		tieredTopic:        {"local.retention.bytes": value("1"), "file.delete.delay.ms": value("0")},
		"tiered-compacted": {"cleanup.policy": value("compact"), "min.compaction.lag.ms": value("9000000000000")},
	} {
		settings["remote.storage.enable"], settings["retention.ms"], settings["internal.segment.bytes"] = value("true"), value("-1"), value("4096")
		_, err := admin.CreateTopic(ctx, 2, 1, settings, name)
		testutil.Must(t, err)
		for _, tag := range []string{"first", "second", "third"} {
			testutil.Must(t, write(ctx, address, name, tag, 50, kgo.ProducerBatchCompression(kgo.NoCompression())))
		}
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: tieredTopic, Partition: 1, At: 123, LeaderEpoch: -1})
	testutil.Must(t, admin.CommitAllOffsets(ctx, groups[0], offsets))
	report, err := backup.Now(ctx, cl, backup.Options{}, nil)
	if testutil.Must(t, err); report.Failures() > 0 {
		t.Fatalf("the backup has failures, want none: %+v", report)
	}
	for hasFirstSegment(dir) {
		testutil.Must(t, ctx.Err())
		time.Sleep(100 * time.Millisecond)
	}
}

// hasFirstSegment reports whether the first segment of the tiered topic is in the data directory.
func hasFirstSegment(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, dataDir, tieredTopic+"-0", "00000000000000000000.log"))
	return !errors.Is(err, fs.ErrNotExist)
}

func TestDataOfReleasesCanBeVerifiedAndRestored(t *testing.T) {
	for _, release := range releasesWithStore {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			source := t.TempDir()
			unpack(t, filepath.Join("testdata", release, "killed.tar.zst"), source)
			if hasFirstSegment(source) {
				t.Error("the first tiered segment is also local, so no test reads it from the store")
			}
			from, untiered := openStore(t, source), []string{"*"}
			series, err := backup.FindSeries(t.Context(), from)
			testutil.Must(t, err)
			verified, err := backup.Verify(t.Context(), from, backup.VerifyOptions{Series: series, Records: true, WithoutRecords: untiered})
			if testutil.Must(t, err); len(verified.Problems) > 0 || verified.Backups == 0 || verified.Records != 600 {
				t.Errorf("got %+v, want a backup, 600 records and no problems", verified)
			}

			target := t.TempDir()
			address, stop := serve(t, target, true)
			defer stop()
			cl, err := client(address)
			testutil.Must(t, err)
			defer cl.Close()
			plan, err := restore.NewPlan(t.Context(), from, cl, restore.Options{WithoutRecords: untiered})
			testutil.Must(t, err)
			result, err := plan.Execute(t.Context(), restore.Target{Client: cl, Store: openStore(t, target)})
			if testutil.Must(t, err); len(result.Failures) > 0 {
				t.Errorf("the restore failed in %v, want no failures", result.Failures)
			}
			compare(t, "restored", restorable(contents(t, address)), restorable(expected(t, release)))
		})
	}
}

// restorable returns the lines that a restore reproduces exactly. Topics that are not tiered come
// back empty.
func restorable(lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool {
		kind, _, _ := strings.Cut(strings.TrimPrefix(line, `{"`), `"`)
		return !strings.Contains(line, `"topic":"`+tieredTopic) && !slices.Contains([]string{"acl", "quota", "schema", "scram"}, kind)
	})
}
