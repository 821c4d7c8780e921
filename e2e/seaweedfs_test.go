//go:build e2e && seaweedfs

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/open"
)

const (
	bucket    = "odradek"
	accessKey = "test-access-key"
	secretKey = "test-secret-key"
)

// weedPorts are the flags of all ports that SeaweedFS listens on. The first is that of the S3 API.
var weedPorts = []string{"s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"}

// seaweed is a SeaweedFS server that listens only on loopback, and verifies signatures.
type seaweed struct {
	dir     string
	port    int // the first of weedPorts
	process *exec.Cmd
}

func startSeaweed(t *testing.T) *seaweed {
	// The path of t.TempDir may be too long for a Unix socket.
	dir, err := os.MkdirTemp("", "weed")
	testutil.Must(t, err)
	w := &seaweed{dir: dir, port: ports.Block(t)}
	identities := fmt.Sprintf(`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin", "Read", "Write", "List"]}]}`, accessKey, secretKey)
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600))
	t.Cleanup(func() {
		w.kill()
		if log, _ := os.ReadFile(filepath.Join(dir, "log")); t.Failed() {
			t.Logf("the log of SeaweedFS ends with:\n%s", log[max(0, len(log)-4000):])
		}
		os.RemoveAll(dir)
		for i, flag := range weedPorts {
			// The paths of these sockets can't be configured.
			if service, ok := strings.CutSuffix(flag, ".port.grpc"); ok {
				os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", service, w.port+i))
			}
		}
	})
	w.start(t)
	w.awaitVolumes(t)
	return w
}

// awaitVolumes waits until the bucket's volumes exist. The first upload succeeds after one of them
// is created, but a new master waits 15 seconds before it creates the others. Until then, uploads
// stall or fail. A request for one more volume returns only after that.
func (w *seaweed) awaitVolumes(t *testing.T) {
	master := w.port + slices.Index(weedPorts, "master.port")
	client := http.Client{Timeout: eventTimeout}
	response, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d/vol/grow?count=1&collection=%s", master, bucket))
	testutil.Must(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the request for a volume returned %s, want status 200", response.Status)
	}
}

// start starts the server, and waits until it stores objects.
func (w *seaweed) start(t *testing.T) {
	t.Helper()
	arguments := []string{"-logtostderr", "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-dir=.",
		"-master.peers=none", "-master.electionTimeout=1s", "-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=200MiB",
		"-filer.localSocket=" + filepath.Join(w.dir, "filer.sock"), "-s3.localSocket=" + filepath.Join(w.dir, "s3.sock"),
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"}
	for i, flag := range weedPorts {
		arguments = append(arguments, fmt.Sprintf("-%s=%d", flag, w.port+i))
	}
	log, err := os.OpenFile(filepath.Join(w.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	testutil.Must(t, err)
	defer log.Close()
	process := exec.Command("weed", arguments...)
	// The user's own SeaweedFS and AWS settings must not apply.
	process.Dir, process.Env, process.Stdout, process.Stderr = w.dir, []string{"HOME=" + w.dir}, log, log
	testutil.Must(t, process.Start())
	w.process = process
	s := w.open(t, "s3://"+bucket+"/ready", w.settings())
	testutil.RetryWithin(t, eventTimeout, "SeaweedFS to start", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		// SeaweedFS creates the bucket when an administrator uploads to it.
		return store.PutBytes(ctx, s, "object", []byte("x"))
	})
}

// kill sends SIGKILL to the server if it is running.
func (w *seaweed) kill() {
	if w.process != nil {
		w.process.Process.Kill()
		w.process.Wait()
		w.process = nil
	}
}

func (w *seaweed) settings() config.S3 {
	return config.S3{Endpoint: fmt.Sprintf("http://127.0.0.1:%d", w.port), Region: "us-east-1", AccessKey: accessKey, SecretKey: secretKey}
}

func (w *seaweed) open(t *testing.T, url string, settings config.S3) store.Store {
	t.Helper()
	s, err := open.Store(url, open.Settings{S3: settings})
	testutil.Must(t, err)
	return s
}

// flags returns the settings with which a node or a command uses the store at url, each after flag.
func (w *seaweed) flags(flag, url string) (flags []string) {
	s := w.settings()
	for _, pair := range [][]string{
		{config.StoreURLKey, url}, {config.S3EndpointKey, s.Endpoint}, {config.S3RegionKey, s.Region}, {config.S3AccessKey, s.AccessKey}, {config.S3SecretKey, s.SecretKey},
	} {
		flags = append(flags, flag, strings.Join(pair, "="))
	}
	return flags
}
