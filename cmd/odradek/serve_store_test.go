//go:build unix

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store/s3store/s3test"
)

// startWithStore starts a node that uploads and deletes local segments without delay.
func startWithStore(t *testing.T, data string, settings ...string) *serverProcess {
	arguments := []string{"--data", data, "--listen", "127.0.0.1:0"}
	for _, setting := range append(settings, "remote.log.manager.task.interval.ms=50", "log.retention.check.interval.ms=50", "log.initial.task.delay.ms=0") {
		arguments = append(arguments, "--set", setting)
	}
	return startServer(t, arguments...)
}

func (s *serverProcess) awaitLog(t *testing.T, text string) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("%q in the log", text), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Contains(s.log.String(), text)
	})
}

const tieredLines = 100

// fillTieredTopic creates the topic "tiered", and produces tieredLines to it.
func (s *serverProcess) fillTieredTopic(t *testing.T) {
	mustRun(t, "", "topic", "--create", "--bootstrap-server", s.address, "--topic", "tiered", "--partitions", "1",
		"--config", "remote.storage.enable=true", "--config", "local.retention.ms=1", "--config", "segment.ms=100")
	mustRun(t, numberedLines(0, tieredLines), "produce", "--bootstrap-server", s.address, "--topic", "tiered")
}

// readFromStore waits until the topic has no local records, and then consumes it.
func (s *serverProcess) readFromStore(t *testing.T) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.address))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Eventually(t, "the local records to be deleted", func() bool {
		starts, err := kadm.NewClient(client).ListLocalLogStartOffsets(t.Context(), "tiered")
		return err == nil && starts["tiered"][0].Offset == tieredLines
	})
	r := mustRun(t, "", "consume", "--bootstrap-server", s.address, "--topic", "tiered", "--partition", "0", "--from-beginning",
		"--timeout-ms", "120000", "--max-messages", fmt.Sprint(tieredLines))
	if r.stdout != numberedLines(0, tieredLines) {
		t.Errorf("consumed %q, want the %d lines that were produced", r.stdout, tieredLines)
	}
}

func TestNodeStartsWithoutItsBucketAndTiersOnceItWorks(t *testing.T) {
	t.Parallel()
	var isUp atomic.Bool
	bucket := s3test.Handler(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isUp.Load() {
			panic(http.ErrAbortHandler)
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(service.Close)
	const s3 = "remote.log.storage.s3."
	s := startWithStore(t, t.TempDir(), "remote.log.storage.url=s3://"+s3test.Bucket+"/prefix", s3+"endpoint="+service.URL, s3+"access.key=hunter1", s3+"secret.key=hunter2")
	s.awaitLog(t, "check that the service is running, and "+s3+"endpoint")
	s.fillTieredTopic(t)
	isUp.Store(true)
	s.readFromStore(t)
	described := mustRun(t, "", "config", "--describe", "--broker", "1", "--all", "--bootstrap-server", s.address).stdout
	if all := described + s.stop(t); !strings.Contains(described, s3+"secret.key=null sensitive=true") || strings.Contains(all, "hunter") {
		t.Errorf("the configuration and the log are:\n%s\nwant the keys to be hidden", all)
	}
}

func TestStoreDirectoryIsCreatedOnlyBeforeRecordsAreTiered(t *testing.T) {
	t.Parallel()
	data, dir := t.TempDir(), filepath.Join(t.TempDir(), "new", "store")
	s := startWithStore(t, data, "remote.log.storage.url=file://"+dir)
	s.fillTieredTopic(t)
	s.readFromStore(t)
	s.stop(t)

	// An empty directory is what an unmounted file system leaves behind.
	testutil.Must(t, os.Rename(dir, dir+".away"))
	testutil.Must(t, os.Mkdir(dir, 0o700))
	s = startWithStore(t, data, "remote.log.storage.url=file://"+dir)
	s.awaitLog(t, "that its file system is mounted")
	if err := os.Remove(dir); err != nil {
		t.Fatalf("the node wrote to the mount point: %v", err)
	}
	testutil.Must(t, os.Rename(dir+".away", dir))
	s.readFromStore(t)
	s.stop(t)
}
