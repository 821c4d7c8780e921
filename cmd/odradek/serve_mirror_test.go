package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

// A node runs the mirrors of mirror.files by itself.
func TestServeMirror(t *testing.T) {
	t.Parallel()
	source := brokertest.Start(t, brokertest.Topic("orders", 1), brokertest.Topic("others", 1))
	from := strings.Join(source.Bootstrap(), ",")
	mustRun(t, numberedLines(0, 10), "produce", "--topic", "orders", "--bootstrap-server", from)
	file := filepath.Join(t.TempDir(), "source.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+from+"\nmirror.topics=orders\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--set", "mirror.files="+file)
	defer s.stop(t)
	testutil.Retry(t, "only orders to be mirrored", func() error {
		status := mustRun(t, "", "mirror", "status", "--from", from, "--to", s.address).stdout
		if !strings.Contains(status, "orders  1           mirror   0") || !strings.Contains(status, "others  1           missing  0") {
			return errors.New(status)
		}
		return nil
	})
}

// TestGapsAreReported checks that a gap appears in status before and after the mirror has skipped
// it, and in the progress line.
func TestGapsAreReported(t *testing.T) {
	t.Parallel()
	source, target := brokertest.Start(t, brokertest.Topic("orders", 1)), brokertest.Start(t)
	from, to := strings.Join(source.Bootstrap(), ","), strings.Join(target.Bootstrap(), ",")
	expect := func(want string, args ...string) {
		t.Helper()
		if got := mustRun(t, "", append(args, "--from", from, "--to", to)...).stdout; !strings.Contains(got, want) {
			t.Errorf("%v: expected %q, got:\n%s", args, want, got)
		}
	}
	expect("0 behind", "mirror", "--once")
	mustRun(t, numberedLines(0, 10), "produce", "--topic", "orders", "--bootstrap-server", from)
	client, err := kgo.NewClient(kgo.SeedBrokers(from))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var before kadm.Offsets
	before.AddOffset("orders", 0, 10, -1)
	if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	const gap = "orders-0: the source deleted offsets 0 to 9 before they were copied"
	expect(gap, "mirror", "status")
	expect("0 behind, 10 deleted by the source", "mirror", "--once")
	expect(gap, "mirror", "status")

}
