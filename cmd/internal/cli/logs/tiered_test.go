package logs

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/cmd/internal/cli/cmdutil"
)

// run executes `odradek log`, and checks its exit code and that its output has each of want.
func run(t *testing.T, line string, code int, want ...string) {
	t.Helper()
	command := Command()
	command.SilenceUsage = true
	var out strings.Builder
	command.SetOut(&out)
	command.SetErr(io.Discard)
	command.SetArgs(strings.Fields(line))
	got := 0
	if err := command.ExecuteContext(t.Context()); err != nil {
		got = cmdutil.ReportError(&out, err, func(error) string { return "" })
	}
	if got != code || slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(out.String(), part) }) {
		t.Errorf("%s: got exit code %d and\n%s\nwant %d and %q", line, got, &out, code, want)
	}
}

// copyBucket returns a directory with a store, and the first segment of partition 1 of its topic
// "orders", without the suffix.
func copyBucket(t *testing.T) (dir, segment string) {
	dir = t.TempDir()
	testutil.Must(t, os.CopyFS(dir, os.DirFS("../../../../broker/tier/restore/testdata/bucket-1")))
	segments, err := filepath.Glob(dir + "/*/*/1/*.log")
	testutil.Must(t, err)
	return dir, strings.TrimSuffix(segments[0], ".log")
}

func TestReadsPartitionsOfAStore(t *testing.T) {
	dir, _ := copyBucket(t)
	url := " file://" + dir
	run(t, "dump --print-data-log --topic orders --partition 0"+url, 0, "payload: a\n", "| offset: 3 ", "payload: c\n")
	run(t, "dump --deep-iteration --topic payments"+url, 0, "endTxnMarker: ABORT")
	run(t, "stat --topic orders"+url, 0, "orders-0: segments=2 ", "offsets=1..4 ", "orders-1: segments=1 ")
	run(t, "verify --topic orders --partition 1"+url, 0, "orders-1: files=1 batches=1 records=1 ")
	run(t, "stat"+url, 2, "needs --topic")
	run(t, "stat --topic typo"+url, 2, "no intact manifest of a topic typo")
	run(t, "stat --topic orders --partition 2"+url, 2, "has no tiered records")
	run(t, "stat --topic orders "+dir, 2, "only to an object store's URL")
}

func TestReadsDownloadedObjects(t *testing.T) {
	dir, segment := copyBucket(t)
	run(t, "dump --print-data-log "+segment+".log", 0, "payload: x\n")
	run(t, "stat "+segment+".log", 0, "offsets=0..1 batches=1")
	run(t, "dump "+filepath.Dir(segment), 0, `"chunks": [`, `"topic": "orders"`)
	run(t, "dump --output json "+segment+".index", 0, `{"chunks":[{"next":1,`)
	run(t, "verify "+dir, 0, ".backup: files=1", ".manifest: files=1", ".log: files=1 batches=1")

	change := func(name string, position int) {
		content, err := os.ReadFile(name)
		testutil.Must(t, err)
		content[position]++
		testutil.Must(t, os.WriteFile(name, content, 0o644))
	}
	change(segment+".log", 15) // the leader epoch, which the batch's CRC does not cover
	run(t, "verify "+segment+".log", 1, "do not match the checksum in the index")
	run(t, "verify --topic orders file://"+dir, 1, "checksum mismatch")
	change(segment+".index", 30)
	run(t, "verify "+segment+".index", 1, "checksum mismatch in the index")
	change(segment+".log", 30)
	run(t, "verify "+segment+".log", 1, "batch 1, offset 0, position 0: ", "not compared with its index")
}
