package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/tier/store/dirstore"
	"odradek/broker/tier/store/s3store/s3test"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// run executes a command line, and checks its exit code and that its output has each of want.
func run(t *testing.T, line string, code int, want ...string) string {
	t.Helper()
	root := &cobra.Command{Use: "odradek", SilenceUsage: true, SilenceErrors: true}
	root.AddCommand(Command(), RestoreCommand())
	var out strings.Builder
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(strings.Fields(line))
	got := 0
	if err := root.ExecuteContext(t.Context()); err != nil {
		got = cmdutil.ReportError(&out, err, remote.Hint)
	}
	if got != code || slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(out.String(), part) }) {
		t.Fatalf("%s: got exit code %d and\n%s\nwant %d and %q", line, got, &out, code, want)
	}
	return out.String()
}

// start returns a cluster whose store is dir, and its --bootstrap-server flag.
func start(t *testing.T, dir string, options ...brokertest.Option) (*brokertest.Cluster, string) {
	s := dirstore.New(dir, func(context.Context) bool { return true })
	c := brokertest.Start(t, append(options, brokertest.ObjectStore(s), brokertest.Set("remote.log.storage.url", "file://"+dir))...)
	return c, " --bootstrap-server " + c.Bootstrap()[0]
}

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	url := "file://" + dir
	source, at := start(t, dir, brokertest.Topic("orders", 1, "remote.storage.enable=true"), brokertest.Topic("plain", 1),
		brokertest.Set("remote.backup.exclude.topics", "other,pl*"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(source.Bootstrap()...))
	testutil.Must(t, err)
	defer producer.Close()
	testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("a")}).FirstErr())
	testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "plain", Value: []byte("a")}).FirstErr())
	run(t, "backup now"+at, 0, "Saved: 2 topics (1 tiered)", "not tiered: plain.", "-manual.backup partitions=1 not_tiered=1 open_transactions=0 failed=0\n")
	run(t, "restore --from "+url+at, 2, "no cluster other than the target")
	run(t, "restore --execute --topic orders --from "+url+at, 1, "Problem: The target cluster already has a topic orders", "Nothing was changed")
	testutil.Must(t, source.Close())
	run(t, "backup list "+url, 0, "complete", "-manual.backup")
	run(t, "backup verify --records "+url, 0, "partitions=1 segments=1", "records=1 problems=0\n")

	// The target has a store of its own, which it names in its response.
	targetDir := t.TempDir()
	_, at = start(t, targetDir)
	var dryRun struct {
		Plan struct{ Topics []struct{ Name string } }
	}
	testutil.Must(t, json.Unmarshal([]byte(run(t, "restore --output json --from "+url+at, 0)), &dryRun))
	if segments, _ := filepath.Glob(targetDir + "/*/*/*/*.log"); len(dryRun.Plan.Topics) != 2 || len(segments) > 0 {
		t.Errorf("the dry run planned %+v and copied %v, want two topics and no copies", dryRun.Plan, segments)
	}
	run(t, "restore --execute --to "+url+" --from "+url+at, 2, "not the target cluster's store")
	run(t, "restore --execute --from "+url+at, 0, "created empty: plain.", "restored_topics=2 ")
	run(t, "restore --execute --from "+url+at, 0, "Already restored: orders, plain.", "restored_topics=0 copied_bytes=0 failed=0\n")
	run(t, "backup verify --records file://"+targetDir, 0, "records=1 problems=0\n")

	// Only deleting a corrupt backup ends its report, so that is the advice.
	manual, err := filepath.Glob(dir + "/*/backups/*/*-manual.backup")
	testutil.Must(t, err)
	older := filepath.Join(filepath.Dir(manual[0]), "00000000000000000000-000000000000001-0000000000000001-manual.backup")
	testutil.Must(t, os.WriteFile(older, []byte("corrupt"), 0o600))
	if out := run(t, "backup verify "+url, 1, filepath.Base(older), "delete the corrupt object"); strings.Contains(out, "backup now --records") {
		t.Errorf("got\n%s\nwant no advice to upload records again", out)
	}
	testutil.Must(t, os.Remove(older))

	segments, err := filepath.Glob(dir + "/*/*/*/*.log")
	testutil.Must(t, errors.Join(err, os.Remove(segments[0])))
	run(t, "backup verify "+url, 1, "Problem: orders-0: offsets 0 to 0: ", "problems=1\n")
}

func TestCommandsFailIfRecordsAreNotBackedUp(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	url := "file://" + dir
	source, at := start(t, dir, brokertest.Topic("plain", 1), brokertest.Topic("empty", 1), brokertest.Topic("payments", 1, "remote.storage.enable=true"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(source.Bootstrap()...), kgo.TransactionalID("payer"))
	testutil.Must(t, err)
	defer producer.Close()
	testutil.Must(t, producer.BeginTransaction())
	testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "plain"}, &kgo.Record{Topic: "payments"}).FirstErr())
	run(t, "backup now --transaction-wait 0s"+at, 1, "Failed: payments-0: the records from offset 0 on", "open_transactions=1 failed=2\n")
	testutil.Must(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	run(t, "backup now"+at, 1, "disable: plain. Set", "open_transactions=0 failed=1\n")
	testutil.Must(t, source.Close())
	run(t, "backup list "+url, 0, "partial", "lacks records of: plain\n")
	run(t, "backup verify "+url, 1, "disable: plain. Set", "problems=1\n")
	run(t, "backup verify --without-records pl* "+url, 0)

	_, at = start(t, t.TempDir())
	run(t, "restore --execute --from "+url+at, 1, "Failed: The backup lacks records", "--without-records plain.", "restored_topics=3 ")
	run(t, "restore --execute --without-records plain --from "+url+at, 0, "failed=0\n")
}

func TestMistakesAreExplained(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run(t, "backup verify file://"+dir, 2, "missing or empty")
	testutil.Must(t, os.MkdirAll(filepath.Join(dir, "unrelated", "files"), 0o755))
	run(t, "backup verify file://"+dir, 2, "no backups and no tiered records")
	run(t, "backup list", 2, "give its URL")
	run(t, "restore", 2, "from")
	run(t, "backup now --bootstrap-server "+brokertest.Start(t).Bootstrap()[0], 2, "set remote.log.storage.url")
}

func TestLabeledLinesEscapeControlCharacters(t *testing.T) {
	var out strings.Builder
	printLabeled(&out, "Failed", []string{"group a\n\x1b[2J"})
	if want := `Failed: group a\x0a\x1b[2J` + "\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
}

func TestRemoveShowsItsPlanBeforeItDeletes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		testutil.Must(t, os.CopyFS(dir, os.DirFS("../../../../broker/tier/restore/testdata/bucket-1")))
		line := "backup remove file://" + dir + " --cluster "
		run(t, line+"typo", 2, "has no cluster typo")
		before, _ := filepath.Glob(dir + "/*/*/*/*")
		run(t, line+"fYn54MwcRi-XasTIFr6Lcg", 0, "payments", "Warning: A cluster that is only stopped", "Deletes: 3 topics", "Nothing was changed")
		run(t, line+"fYn54MwcRi-XasTIFr6Lcg --output json", 0, `"warning":"A cluster that is only stopped`)
		if after, _ := filepath.Glob(dir + "/*/*/*/*"); len(before) == 0 || !slices.Equal(after, before) {
			t.Errorf("the store has %v without --execute, want %v", after, before)
		}
		run(t, "backup verify --without-records plain file://"+dir, 0)
		run(t, line+"fYn54MwcRi-XasTIFr6Lcg --execute", 0, "deleted_objects=")
		run(t, "backup list file://"+dir, 2, "no backups and no tiered records")
	})
}

func TestCommandsSurviveTransientErrorsOfTheStore(t *testing.T) {
	t.Parallel()
	service, objects := s3test.Handler(t), os.DirFS("../../../../broker/tier/restore/testdata/bucket-1")
	testutil.Must(t, fs.WalkDir(objects, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(objects, key)
		request := httptest.NewRequest(http.MethodPut, "/"+s3test.Bucket+"/"+key, bytes.NewReader(content))
		request.Header.Set("Content-Length", strconv.Itoa(len(content)))
		service.ServeHTTP(httptest.NewRecorder(), request)
		return err
	}))
	// The first request of each kind gets an internal error, and the second a response that ends early.
	var failed, truncated sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Method + filepath.Ext(r.URL.Path) + r.URL.Query().Get("delimiter")
		if _, done := failed.LoadOrStore(kind, true); !done {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		if _, done := truncated.LoadOrStore(kind, true); !done {
			w = truncatingWriter{w}
		}
		service.ServeHTTP(w, r)
	}))
	defer server.Close()
	flags := " s3://" + s3test.Bucket
	for _, setting := range []string{"endpoint=" + server.URL, "region=test", "access.key=a", "secret.key=b"} {
		flags += " --store-property remote.log.storage.s3." + setting
	}
	for command, want := range map[string]string{
		"list": "lacks records of: plain", "verify --records --without-records plain": "problems=0", "remove --cluster fYn54MwcRi-XasTIFr6Lcg": "Deletes: 3 topics",
	} {
		failed.Clear()
		truncated.Clear()
		run(t, "backup "+command+flags, 0, want)
	}
}

// truncatingWriter closes the connection in the middle of the body.
type truncatingWriter struct{ http.ResponseWriter }

func (w truncatingWriter) Write(p []byte) (int, error) {
	w.ResponseWriter.Write(p[:len(p)/2])
	w.ResponseWriter.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}
