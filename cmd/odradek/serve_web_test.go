package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/internal/node/web/webtest"
)

// TestServeMetrics checks a node's metrics, health checks and JSON log, and changes a log level at
// run time.
func TestServeMetrics(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", ":0", "--log-format", "json")
	at := []string{"--bootstrap-server", s.address, "config", "--entity-type", "broker-loggers", "--entity-name", "1"}
	mustRun(t, "", append(at, "--alter", "--add-config", "replica=DEBUG")...)
	if r := mustRun(t, "", append(at, "--describe")...); !strings.Contains(r.stdout, "replica=DEBUG") {
		t.Errorf("got %+v, want %q", r, "replica=DEBUG")
	}
	mustRun(t, "", "--bootstrap-server", s.address, "topic", "--create", "--topic", "a")
	address := s.metrics(t)
	for path, want := range map[string]string{"/metrics": "\nodradek_partitions_led 1\n", "/readyz": "ready\n", "/readyz?in-sync=true": "ready\n", "/healthz": "ok\n"} {
		// The topic is created before the node leads its partition.
		testutil.Retry(t, path, func() error {
			if _, body := webtest.Do(t, http.DefaultClient, "GET", "http://"+address+path, ""); !strings.Contains(body, want) {
				return fmt.Errorf("got %q, want %q", body, want)
			}
			return nil
		})
	}
	debug := false
	for line := range strings.Lines(s.stop(t)) {
		var entry struct{ Level, Msg, Component string }
		if err := json.Unmarshal([]byte(line), &entry); err != nil || entry.Msg == "" {
			t.Errorf("got the log line %q (%v), want JSON with a message", line, err)
		}
		debug = debug || entry.Level == "DEBUG" && entry.Component == "replica"
	}
	if !debug {
		t.Error("the log has no DEBUG entry of the replica component")
	}
	if r := odradek(t, "", "serve", "--data", t.TempDir(), "--log-format", "xml"); r.code != 2 || !strings.Contains(r.stderr, "must be text or json") {
		t.Errorf("got %+v, want exit code 2 and %q", r, "must be text or json")
	}
}

var metricsLine = regexp.MustCompile(`"metrics can be read","address":"([^"]+)"`)

// metrics returns the metrics address from the server's log.
func (s *serverProcess) metrics(t *testing.T) string {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	found := metricsLine.FindStringSubmatch(s.log.String())
	if found == nil {
		t.Fatalf("no address of metrics: %s", s.log.String())
	}
	return found[1]
}

// awaitRegistry waits until the schema registry at url has started, which is only after the
// node serves Kafka clients.
func awaitRegistry(t *testing.T, url string) {
	t.Helper()
	testutil.Eventually(t, "the registry at "+url+" to start", func() bool {
		status, _ := webtest.Do(t, http.DefaultClient, "GET", url, "")
		return status != http.StatusServiceUnavailable
	})
}

// checkValidation produces to a topic with schema validation. Only schema ID 1 is registered.
func checkValidation(t *testing.T, address string) {
	t.Helper()
	mustRun(t, "", "--bootstrap-server", address, "topic", "--create", "--topic", "a", "--config", "confluent.value.schema.validation=true")
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("a"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, each := range []struct {
		record kgo.Record
		want   error
	}{
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x01\x02a")}, nil},
		{kgo.Record{Value: []byte("\x02a"), Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte("\x00\x00\x00\x00\x01")}}}, nil},
		{kgo.Record{Key: []byte("k")}, nil},
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x02\x02a")}, kerr.InvalidRecord},
		{kgo.Record{Value: []byte("text")}, kerr.InvalidRecord},
	} {
		if err := client.ProduceSync(t.Context(), &each.record).FirstErr(); !errors.Is(err, each.want) {
			t.Errorf("%q: %v, want %v", each.record.Value, err, each.want)
		}
	}
}

// TestServeRegistry registers a schema by HTTP, and finds it again after a restart.
func TestServeRegistry(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	start := func() (*serverProcess, string) {
		s := startServer(t, "--data", data, "--listen", "127.0.0.1:0", "--metrics", ":0", "--schema-registry", "--log-format", "json")
		return s, "http://" + s.metrics(t)
	}
	request := func(method, url, body string) (status int, content string) {
		t.Helper()
		testutil.EventuallyWithin(t, commandTimeout, "the registry to load its topic", func() bool {
			status, content = webtest.Do(t, http.DefaultClient, method, url, body)
			return status != http.StatusServiceUnavailable
		})
		return status, strings.TrimSpace(content)
	}
	s, at := start()
	if status, body := request("POST", at+"/subjects/a-value/versions", `{"schema":"\"string\""}`); status != 200 || !strings.HasPrefix(body, `{"version":1,"id":1,`) {
		t.Fatalf("got status %d and %q, want status 200 and the prefix %q", status, body, `{"version":1,"id":1,`)
	}
	if status, body := request("GET", at+"/metrics", ""); status != 200 || !strings.Contains(body, "odradek_ready 1") {
		t.Errorf("metrics: got status %d and %q, want status 200 and %q", status, body, "odradek_ready 1")
	}
	if status, body := request("GET", at+"/", ""); status != 200 || body != "{}" {
		t.Errorf("got status %d and %q, want status 200 and %q", status, body, "{}")
	}
	checkValidation(t, s.address)
	s.stop(t)
	s, at = start()
	defer s.stop(t)
	if status, body := request("GET", at+"/subjects/a-value/versions/latest", ""); status != 200 || !strings.HasPrefix(body, `{"subject":"a-value","version":1,"id":1,`) || !strings.Contains(body, `"schema":"\"string\""`) {
		t.Errorf("got status %d and %q, want status 200, the prefix %q and %q", status, body, `{"subject":"a-value","version":1,"id":1,`, `"schema":"\"string\""`)
	}
}
