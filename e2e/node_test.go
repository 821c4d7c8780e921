//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
)

// node is the process of a single-node cluster.
type node struct {
	address string
	process *os.Process
}

// startNode starts a single-node cluster with the given settings and stops it when the test
// finishes.
func startNode(t *testing.T, settings ...string) *node {
	t.Helper()
	address := ports.Address(t)
	// With a configuration file, a single node has Kafka's defaults.
	arguments := []string{"serve", "--config", os.DevNull, "--data", filepath.Join(t.TempDir(), "data"), "--listen", address}
	for _, each := range settings {
		arguments = append(arguments, "--set", each)
	}
	command := exec.Command(program, arguments...)
	var log bytes.Buffer
	command.Stderr = &log
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	n := &node{address, command.Process}
	t.Cleanup(func() {
		_ = n.process.Signal(os.Interrupt)
		if err := command.Wait(); err != nil {
			t.Errorf("serve: %v", err)
		}
		if t.Failed() {
			t.Logf("the node's log ends with:\n%s", log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	n.await(t)
	return n
}

// await waits until the node has registered and can lead partitions.
func (n *node) await(t *testing.T) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(n.address), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	testutil.RetryWithin(t, eventTimeout, "the node to be ready", func() error {
		brokers, err := kadm.NewClient(cl).ListBrokers(t.Context())
		if err == nil && len(brokers) != 1 {
			return fmt.Errorf("%d brokers are listed, want 1", len(brokers))
		}
		return err
	})
}

func (n *node) dial(t *testing.T) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", n.address)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// checkServes checks that the node works: it creates a topic, produces a record and consumes it.
func (n *node) checkServes(t *testing.T) {
	t.Helper()
	topic := fmt.Sprintf("served-%d", time.Now().UnixNano())
	cl, err := kgo.NewClient(kgo.SeedBrokers(n.address), kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.MetadataMinAge(metadataMinAge))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), kgo.StringRecord("still here")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetches := cl.PollFetches(t.Context())
	if records := fetches.Records(); fetches.Err() != nil || len(records) != 1 || string(records[0].Value) != "still here" {
		t.Fatalf("consumed %v with error %v, want the one record that was produced", records, fetches.Err())
	}
}

// memory returns a field of /proc/PID/status in KiB.
func (n *node) memory(t *testing.T, field string) (kib int) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(bytes.NewReader(status)); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), field+":"); ok {
			if _, err := fmt.Sscanf(value, "%d kB", &kib); err != nil {
				t.Fatal(err)
			}
			return kib
		}
	}
	t.Fatalf("no %s in %s", field, status)
	return 0
}
