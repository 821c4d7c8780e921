package released

import (
	"archive/tar"
	"context"
	"errors"
	"flag"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"odradek/broker"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/osenv"
)

// releases lists the releases that have data in testdata. The package comment describes them.
var releases = []string{"061cb47", "bb256b8", "2eaa27a2", "302f8e01", "d28ddae3", "f35f1b53", "e7b7b3a2", "fbe21066"}

var storeAs = flag.String("store", "", "write test data to testdata under this release name")

// requestTimeout is the timeout for all requests to one broker, generous enough for a busy machine.
const requestTimeout = 5 * time.Minute

// dataDir is the name of the data directory in an archive.
const dataDir = "one"

// serve starts a broker on the data directory in dir, and optionally on the object store there. It
// returns the broker's address and a function that stops it.
func serve(t *testing.T, dir string, withStore bool) (address string, stop func()) {
	t.Helper()
	properties := []config.Property{
		{Key: "node.id", Value: "1"}, {Key: "log.dirs", Value: filepath.ToSlash(filepath.Join(dir, dataDir))},
		{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, {Key: "super.users", Value: "User:ANONYMOUS"},
		// The archives' offsets must not expire as the archives age.
		{Key: "offsets.retention.minutes", Value: "52560000"},
	}
	options := broker.Options{Env: osenv.New(), Logger: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})), PanicIsFatal: true}
	var err error
	if withStore {
		properties = append(properties, config.Property{Key: "remote.log.storage.url", Value: storeURL(dir)},
			config.Property{Key: "log.retention.check.interval.ms", Value: "500"}, config.Property{Key: "log.initial.task.delay.ms", Value: "0"})
		options.Store = openStore(t, dir)
	}
	options.Static, _, err = config.Load(properties)
	testutil.Must(t, err)
	b, err := broker.Start(options)
	testutil.Must(t, err)
	select {
	case <-b.Ready():
	case <-time.After(requestTimeout):
		t.Fatal("the broker is not ready")
	}
	return b.Addresses()[0], func() {
		if err := b.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func contents(t *testing.T, address string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
	defer cancel()
	lines, err := Print(ctx, address)
	if err != nil {
		t.Fatal(err)
	}
	// Compaction may remove records from the registry's topic, so printFormat2 prints the resulting
	// state instead.
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, `{"record"`) && strings.Contains(line, `"topic":"_schemas"`)
	})
	more, err := printFormat2(ctx, address)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(slices.Values(append(lines, more...)))
}

// decompress returns a reader for a compressed file in testdata.
func decompress(t *testing.T, name string) io.Reader {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	content, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(content.Close)
	return content
}

// unpack extracts an archive into a directory.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	r := tar.NewReader(decompress(t, archive))
	for {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		name := filepath.Join(dir, filepath.FromSlash(header.Name))
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(name, 0o755)
		} else {
			var content []byte
			if content, err = io.ReadAll(r); err == nil {
				err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, content, 0o644))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// expected returns what contents returned when a release's data was written.
func expected(t *testing.T, release string) []string {
	t.Helper()
	text, err := io.ReadAll(decompress(t, filepath.Join("testdata", release, "expected.zst")))
	testutil.Must(t, err)
	return slices.Sorted(strings.Lines(string(text)))
}

// The data of every release must open intact, accept new records, and reopen with all of them.
func TestDataOfReleasesOpensIntact(t *testing.T) {
	for _, release := range releases {
		want, withStore := expected(t, release), slices.Contains(releasesWithStore, release)
		for _, state := range []string{"clean", "killed"} {
			t.Run(release+" "+state, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				unpack(t, filepath.Join("testdata", release, state+".tar.zst"), dir)
				address, stop := serve(t, dir, withStore)
				compare(t, "opened", contents(t, address), want)
				if err := writeMore(t.Context(), address); err != nil {
					t.Error(err)
				}
				more := contents(t, address)
				stop()
				if len(more) <= len(want) {
					t.Errorf("the data has %d lines after further writes, want more than %d", len(more), len(want))
				}
				address, stop = serve(t, dir, withStore)
				compare(t, "reopened", contents(t, address), more)
				stop()
			})
		}
	}
}

// writeMore appends records to every topic and commits a transaction, as continued use of the data
// would.
func writeMore(ctx context.Context, address string) error {
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		if err := write(ctx, address, topic, "later", 20); err != nil {
			return err
		}
	}
	return transactions(ctx, address)
}

// compare reports the first difference between got and want.
func compare(t *testing.T, how string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	t.Errorf("the %s data has %d lines, want %d", how, len(got), len(want))
	for i, line := range want {
		if i >= len(got) || got[i] != line {
			t.Errorf("line %d is missing: %.300s", i+1, line)
			return
		}
	}
}

// TestStore writes the test data for the release in whose source tree it runs.
func TestStore(t *testing.T) {
	if *storeAs == "" {
		t.Skip("writes data only with -store")
	}
	dir, to := t.TempDir(), filepath.Join("testdata", *storeAs)
	if err := os.MkdirAll(to, 0o755); err != nil {
		t.Fatal(err)
	}
	address, stop := serve(t, dir, true)
	ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
	defer cancel()
	if err := Fill(ctx, address); err != nil {
		t.Fatal(err)
	}
	fillFormat2(ctx, t, address)
	fillFormat5(ctx, t, address) // before the backup, which includes the share group
	fillFormat6(ctx, t, address)
	fillFormat7(ctx, t, address, dir)
	fillFormat8(ctx, t, address)
	fillFormat3(ctx, t, address, dir)
	lines := contents(t, address)
	compress(t, filepath.Join(to, "expected.zst"), func(w io.Writer) error {
		_, err := io.WriteString(w, strings.Join(lines, ""))
		return err
	})
	// a copy of an idle broker's directory equals what a killed process leaves
	pack(t, dir, filepath.Join(to, "killed.tar.zst"))
	stop()
	pack(t, dir, filepath.Join(to, "clean.tar.zst"))
}

func compress(t *testing.T, name string, write func(io.Writer) error) {
	t.Helper()
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	w, err := zstd.NewWriter(file, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err == nil {
		err = errors.Join(write(w), w.Close(), file.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pack archives the files in a directory.
func pack(t *testing.T, dir, archive string) {
	t.Helper()
	compress(t, archive, func(w io.Writer) error {
		out := tar.NewWriter(w)
		err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			inside, err := filepath.Rel(dir, name)
			if err != nil {
				return err
			}
			header := &tar.Header{Name: filepath.ToSlash(inside), Mode: 0o644, Size: int64(len(content))}
			if err := out.WriteHeader(header); err != nil {
				return err
			}
			_, err = out.Write(content)
			return err
		})
		return errors.Join(err, out.Close())
	})
}
