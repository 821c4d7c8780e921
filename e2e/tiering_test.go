//go:build e2e && seaweedfs

package e2e

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/open"
	"odradek/broker/tier/store/storetest"
)

// TestSeaweedFS tests tiered storage with a real S3 server.
func TestSeaweedFS(t *testing.T) {
	w := startSeaweed(t)
	var stores atomic.Int32
	for _, checksum := range []string{"auto", "none", "crc32c"} {
		t.Run("checksum-"+checksum, func(t *testing.T) {
			settings := w.settings()
			settings.Checksum = checksum
			storetest.Run(t, func(t *testing.T) store.Store {
				return w.open(t, fmt.Sprintf("s3://%s/suite/%d", bucket, stores.Add(1)), settings)
			})
		})
	}
	t.Run("wrong-settings", func(t *testing.T) { probeWrongSettings(t, w) })
	t.Run("kills", func(t *testing.T) { killUnderLoad(t, w) })
}

func probeWrongSettings(t *testing.T, w *seaweed) {
	for _, c := range []struct{ bucket, accessKey, secretKey, want string }{
		{"missing", accessKey, secretKey, config.StoreURLKey},
		{bucket, "wrong", secretKey, config.S3AccessKey},
		{bucket, accessKey, "wrong", config.S3SecretKey},
	} {
		settings := w.settings()
		settings.AccessKey, settings.SecretKey = c.accessKey, c.secretKey
		if err := open.Probe(t.Context(), w.open(t, "s3://"+c.bucket, settings)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got error %v, want one that names the setting", c, err)
		} else {
			t.Log(err)
		}
	}
}

// killUnderLoad kills the store and brokers, one after the other and together. Afterwards, every
// acknowledged record must be read from the store once and in order, also by a new cluster that is
// restored from it.
func killUnderLoad(t *testing.T, w *seaweed) {
	const url = "s3://" + bucket + "/cluster"
	flags := append(w.flags("--set", url),
		"--set", "remote.log.manager.task.interval.ms=200", "--set", "log.retention.check.interval.ms=200", "--set", "log.initial.task.delay.ms=0")
	c := startCluster(t, flags...)
	admin := kadm.NewClient(client(t, c))
	l := startLoad(t, "tiered", c.options())
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.ms", Value: new("1")}, {Name: "segment.ms", Value: new("500")},
	}, l.topic)
	testutil.Must(t, err)
	testutil.Must(t, altered[0].Err)
	awaitTiered(t, admin, l)

	w.kill()
	awaitMoreRecords(t, l)
	c.kill(t, activeController(t, admin))
	awaitMoreRecords(t, l)
	testutil.RetryWithin(t, eventTimeout, "the node to start without the store", c.up)
	w.start(t)
	awaitTiered(t, admin, l)

	c.kill(t, leaderOf(t, admin, l.topic))
	w.kill()
	w.start(t)
	testutil.RetryWithin(t, eventTimeout, "the node to start", c.up)
	awaitMoreRecords(t, l)

	l.stopProducer()
	l.producers.Wait()
	awaitTiered(t, admin, l)
	l.finish(t)

	runProgram(t, "backup", "now", "--bootstrap-server", c.bootstrap[0])
	restored := startCluster(t, flags...)
	runProgram(t, "cluster", "down", "--dir", c.dir)
	runProgram(t, append([]string{"restore", "--from", url, "--execute", "--bootstrap-server", restored.bootstrap[0]}, w.flags("--store-property", url)...)...)
	l.options = restored.options()
	l.check(t)
}

// runProgram runs odradek, and fails the test unless it succeeds.
func runProgram(t *testing.T, arguments ...string) {
	t.Helper()
	out, err := exec.Command(program, arguments...).CombinedOutput()
	if err != nil {
		t.Fatalf("odradek %q: %v: %s", arguments, err, out)
	}
	t.Logf("%s", out)
}

// awaitMoreRecords waits until every partition has acknowledged enough records to fill a segment.
func awaitMoreRecords(t *testing.T, l *load) {
	t.Helper()
	before := l.ackedEnds()
	testutil.EventuallyWithin(t, eventTimeout, "more records to be acknowledged", func() bool {
		ends := l.ackedEnds()
		for partition := range int32(loadPartitions) {
			if ends[partition] < before[partition]+100 {
				return false
			}
		}
		return true
	})
}

// awaitTiered waits until the records acknowledged so far are only in the store.
func awaitTiered(t *testing.T, admin *kadm.Client, l *load) {
	t.Helper()
	ends := l.ackedEnds()
	testutil.RetryWithin(t, eventTimeout, "the records to be uploaded and deleted locally", func() error {
		starts, err := admin.ListLocalLogStartOffsets(t.Context(), l.topic)
		for partition, end := range ends {
			if start := starts[l.topic][partition]; start.Offset < end {
				err = errors.Join(err, fmt.Errorf("partition %d starts locally at %d (error %v), want at least %d", partition, start.Offset, start.Err, end))
			}
		}
		return err
	})
}

// ackedEnds returns the offset after the last acknowledged record of each partition.
func (l *load) ackedEnds() map[int32]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return endOffsets(l.acked)
}
