package main

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestProduceReadsOrdinaryInput(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1, "retention.ms=-1"), brokertest.Topic("small", 1, "max.message.bytes=1000"))
	runSteps(t, c, []step{
		{line: "produce t --input json", input: `{"timestamp":1767225600}` + "\n" + `{"timestamp":"2026-01-02"}` + "\n" + `{"timestamp":1767225601,"timestamp_type":"CreateTime"}`},
		{line: "consume t --until end --output json", want: `"timestamp":1767225600000, … "timestamp":1767312000000, … "timestamp":1767225601,`},
		{line: "produce small", input: strings.Repeat("x", 200_000), want: "line 1: MESSAGE_TOO_LARGE: the line has more than", fails: true},
	})
}

func TestImportOfAFileFailsBeforeItWrites(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	name := filepath.Join(t.TempDir(), "records")
	testutil.Must(t, os.WriteFile(name, []byte(`{"partition":0}`+"\n"+`{"partition":1}`), 0o600))
	file, err := os.Open(name)
	testutil.Must(t, err)
	defer file.Close()
	command := exec.CommandContext(t.Context(), os.Args[0], "produce", "t", "--input", "json", "--bootstrap-server", c.Bootstrap()[0])
	command.Stdin = file
	if out, err := command.CombinedOutput(); err == nil || !strings.Contains(string(out), "line 2: partition 1") {
		t.Errorf("got %q and the error %v, want a rejection of line 2", out, err)
	}
	step{line: "offsets --topic t", want: "t:0:0"}.run(t, c)
}

func TestConsumerCommitsWhatItPrintedHoweverItEnds(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	runSteps(t, c, []step{
		{line: "produce t", input: "aaaa\nbbbb\nccccc\n"},
		{line: "consume t --group failed --until end --value-deserializer IntegerDeserializer", want: "offset 2", fails: true},
		{line: "consume t --group failed --until end", want: "ccccc … !bbbb"},
	})
	command := exec.CommandContext(t.Context(), os.Args[0], "consume", "t", "--group", "hangup", "--from-beginning", "--bootstrap-server", c.Bootstrap()[0])
	out, err := command.StdoutPipe()
	testutil.Must(t, err)
	testutil.Must(t, command.Start())
	_, err = io.ReadFull(out, make([]byte, len("aaaa\nbbbb\nccccc\n")))
	testutil.Must(t, err)
	if signal.Ignored(syscall.SIGHUP) {
		testutil.Must(t, command.Process.Signal(syscall.SIGTERM)) // The tests run under nohup.
	}
	testutil.Must(t, command.Process.Signal(syscall.SIGHUP))
	if err := command.Wait(); err != nil {
		t.Fatalf("after a hangup, the consumer ended with %v", err)
	}
	step{line: "consume t --group hangup --until end", want: "!ccccc"}.run(t, c)
}

func TestJSONExportIsAnExactCopy(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Topic("copy", 1))
	node := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--schema-registry", "--log-format", "json")
	defer node.stop(t)
	url := "http://" + node.metrics(t)
	registry := " --schema-registry-url " + url
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, client.BeginTransaction())
	testutil.Must(t, client.ProduceSync(t.Context(), kgo.StringRecord("aborted")).FirstErr())
	testutil.Must(t, client.EndTransaction(t.Context(), kgo.TryAbort))
	step{line: `produce t --property value.schema=["int","long"]` + registry, input: `{"long":1}` + "\n\n"}.run(t, c)
	// The abort marker may still be on its way.
	exported := step{line: "consume t --from-beginning --max-messages 1 --output json" + registry, want: "!aborted"}.run(t, c).stdout
	runSteps(t, c, []step{
		{line: "produce copy --input json", input: exported, want: "the value was decoded with schema 1", fails: true},
		{line: "produce copy --input json --schema-subject t-value" + registry, input: exported},
		{line: "consume copy --until end --json-style standard" + registry, want: `{"long":1}`},
	})

	// A node without security ignores all credentials.
	for _, header := range []string{"Bearer ", "Basic OnVudXNlZA==", "Digest x"} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/subjects", nil)
		testutil.Must(t, err)
		req.Header.Set("Authorization", header)
		resp, err := http.DefaultClient.Do(req)
		testutil.Must(t, err)
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			t.Errorf("Authorization %q: got %s, want 200", header, resp.Status)
		}
	}
}
