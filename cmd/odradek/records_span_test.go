package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/recordtext/recordtest"
)

// wantValues runs consume with each of the flags, and compares the printed values, joined.
func wantValues(t *testing.T, c *brokertest.Cluster, byFlags map[string]string) {
	t.Helper()
	for flags, want := range byFlags {
		if got := strings.ReplaceAll(step{line: "consume " + flags}.run(t, c).stdout, "\n", ""); got != want {
			t.Errorf("consume %s printed %q, want %q", flags, got, want)
		}
	}
}

func recordClient(t *testing.T, c *brokertest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestConsumeReadsAPartOfATopic(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 3, "retention.ms=-1"), brokertest.Topic("empty", 1))
	var input strings.Builder
	for i, value := range "abcdef" {
		fmt.Fprintf(&input, `{"partition":%d,"timestamp":160000000%d000,"key":"k%d","value":"%c","headers":[{"key":"n","value":"%[2]d"}]}`+"\n\n", i%2, i, i%3, value)
	}
	input.WriteString(`{"partition":2,"timestamp":1500000000000,"key":{"base64":"AAAAAAAAMDk="},"value":"z"}`)
	step{line: "produce --topic t --input json", input: input.String()}.run(t, c)
	wantValues(t, c, map[string]string{
		"--topic empty --until end":                                "",
		"--topic empty --last 1":                                   "",
		"--topic t --partition 0 --until end":                      "ace",
		"--topic t --partition 0 --offset 1 --until 2":             "c",
		"--topic t --partition 1 --offset -2 --until end":          "df",
		"--topic t --offset @1600000002 --until @1600000003":       "c",
		"--topic t --last 3":                                       "def",
		"--include t|empty --last 100":                             "zabcdef",
		"--topic t --last 2 --until @1600000003":                   "bc",
		"--topic t --last 1 --key k0":                              "d",
		"--topic t --until end --key k":                            "",
		"--topic t --until end --key 12345":                        "z",
		"--topic t --last 9 --contains 12345":                      "z",
		"--include t --until end --header n=4":                     "e",
		"--topic t --last 9 --header n --contains K1":              "be",
		"--topic t --from-beginning --contains F --max-messages 1": "f",
		"--topic t --partition 0 --from-beginning --timeout-ms 1":  "ace",
	})
	deletion := t.TempDir() + "/delete.json"
	if err := os.WriteFile(deletion, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"offset":2}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	runSteps(t, c, []step{
		{line: "consume --topic t --group g --until @1600000002", want: "a … b … z … !c … !d"},
		{line: "consume --topic t --group g --until end", want: "c … d … e … f … !a … !z"},
		{line: "consume --topic t --group g --until end", want: "!\n"},
		{line: "consume --topic t --group h --from-beginning --timeout-ms 1", want: "e … f … z"},
		{line: "consume --topic t --group g --key k0", want: "group key", fails: true},
		{line: "consume --topic t --partition 0 --until 4", want: "t-0 has no offset 4", fails: true},
		{line: "consume --topic t --until @2999-01-01", want: "in the future", fails: true},
		{line: "consume --topic t --offset 2 --until 1", want: "must be before", fails: true},
		{line: "consume --topic t --last 0", want: "at least 1", fails: true},
		{line: "consume --include x --until end", want: "matches no topic", fails: true},
		{line: "offsets --topic t --time 1600000003", want: "t:0:2 … t:1:1"},
		{line: "delete-records --offset-json-file " + deletion},
		{line: "consume --topic t --partition 0 --offset 1 --until end", want: "has no offset 1: it starts at 2", fails: true},
	})
	r := step{line: "consume --topic t --partition 0 --offset 1 --max-messages 1 --key-separator :", want: "e"}.run(t, c)
	for _, want := range []string{"no record at offset 1; starting at offset 2", "--key-separator has no effect"} {
		if !strings.Contains(r.stderr, want) {
			t.Errorf("got the warnings %q, want %q", r.stderr, want)
		}
	}
	c.Inject(brokertest.Fault{Key: kmsg.Fetch, Error: kerr.KafkaStorageError})
	wantIncomplete(t, c, "--topic t --until end", "the output is incomplete")
}

// wantIncomplete runs consume with a short --wait, and expects it to fail with the given text.
func wantIncomplete(t *testing.T, c *brokertest.Cluster, flags, want string) {
	t.Helper()
	testutil.Retry(t, "the read to fail", func() error {
		// On a slow machine, the short wait may already expire while connecting.
		r := execute(t, "", strings.Fields("consume "+flags+" --wait 1s --bootstrap-server "+c.Bootstrap()[0])...)
		if r.code == 0 {
			t.Fatalf("got %+v, want a failure", r)
		}
		if !strings.Contains(r.stderr, want) {
			return fmt.Errorf("got %+v, want %q", r, want)
		}
		return nil
	})
}

func TestConsumeCountsRecordsOfTransactions(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Set("transaction.state.log.num.partitions", "1"))
	client := recordClient(t, c, kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"), kgo.TransactionTimeout(15*time.Minute))
	for _, value := range strings.Split("abXcXO", "") { // X is aborted, and O stays open.
		err := client.BeginTransaction()
		if err == nil {
			err = client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()
		}
		if err == nil && value != "O" {
			err = client.EndTransaction(t.Context(), value != "X")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	const committed = "--topic t --isolation-level read_committed "
	wantValues(t, c, map[string]string{
		"--topic t --until end":                  "abXcXO",
		"--topic t --offset -3 --max-messages 3": "cXO",
		"--topic t --last 4":                     "XcXO",
		committed + "--until 10":                 "abc",
		committed + "--until 5":                  "ab",
		committed + "--offset -2 --timeout-ms 1": "bc",
		committed + "--last 2":                   "bc",
	})
	for _, flags := range []string{"--until end", "--until end --last 1"} {
		wantIncomplete(t, c, committed+flags, "holds back the records from offset 10")
	}
	testutil.Must(t, client.EndTransaction(t.Context(), kgo.TryCommit))
	wantValues(t, c, map[string]string{committed + "--until end": "abcO"})

	const reset = "group --reset-offsets --group g --topic t:0 --export "
	step{line: reset + "--to-offset 3 --execute"}.run(t, c) // the marker after b
	if r := (step{line: reset + "--shift-by 1", want: "t,0,4"}).run(t, c); !strings.Contains(r.stderr, "the next one is at offset 6") {
		t.Errorf("got the warnings %q, want one that no record is skipped", r.stderr)
	}
	if r := (step{line: reset + "--skip-record --execute", want: "t,0,7"}).run(t, c); !strings.Contains(r.stderr, "skips the record at offset 6") {
		t.Errorf("got the warnings %q, want one that names the skipped offset", r.stderr)
	}
	runSteps(t, c, []step{
		{line: reset + "--topic t --skip-record", want: "needs explicit partitions", fails: true},
		{line: "group --reset-offsets --group g --all-topics --skip-record", want: "needs explicit partitions", fails: true},
		{line: reset + "--skip-record --execute", want: "t,0,11"},
		{line: reset + "--skip-record --execute", want: "no record to skip", fails: true},
		{line: reset + "--to-earliest --execute"},
	})
	_, err := kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
	testutil.Must(t, err)
	step{line: reset + "--skip-record", want: "offset 0 is already deleted; reset the group to offset 1", fails: true}.run(t, c)
}

func TestExportAndImportPreserveRecords(t *testing.T) {
	t.Parallel()
	keep := []string{"retention.ms=-1", "segment.ms=9000000000000"}
	c := brokertest.Start(t, brokertest.Topic("t", 3, keep...), brokertest.Topic("copy", 3, keep...), brokertest.Topic("by-key", 2, keep...))
	var originals []*kgo.Record
	for seed := range 300 {
		originals = append(originals, recordtest.Records("t", 3).Example(seed))
	}
	if err := recordClient(t, c).ProduceSync(t.Context(), originals...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	file := step{line: "consume --topic t --until end --output json"}.run(t, c).stdout
	imported := func(topic, flags string) (records []*kgo.Record) {
		step{line: "produce --input json --topic " + topic + flags, input: "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n \r\n")}.run(t, c)
		for client := recordClient(t, c, kgo.ConsumeTopics(topic)); len(records) < strings.Count(file, "\n"); {
			records = append(records, client.PollFetches(t.Context()).Records()...)
		}
		return records
	}
	copies := imported("copy", "")
	for _, want := range originals {
		at := slices.IndexFunc(copies, func(r *kgo.Record) bool { return r.Partition == want.Partition && r.Offset == want.Offset })
		if at < 0 || recordtest.Describe(copies[at]) != recordtest.Describe(want) {
			t.Fatalf("the copy lacks this record at offset %d: %s", want.Offset, recordtest.Describe(want))
		}
	}
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic("by-key")
	for _, r := range imported("by-key", " --partition -1") {
		if want := byKey.Partition(r, 2); r.Key != nil && int(r.Partition) != want {
			t.Fatalf("the key %q is in partition %d, want %d", r.Key, r.Partition, want)
		}
	}
}

func TestProduceReportsTheBrokersReason(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1, "cleanup.policy=compact"))
	step{line: "produce --topic t", input: "v\n", want: "line 1: INVALID_RECORD … without key", fails: true}.run(t, c)
}

// The long topic fails a write to the pipe. After the short one, nothing is left to write.
func TestConsumeLeavesItsGroupWhenTheOutputCloses(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("short", 1), brokertest.Topic("long", 1))
	for name, lines := range map[string]int{"short": 2, "long": 30_000} {
		step{line: "produce --topic " + name, input: numberedLines(0, lines)}.run(t, c)
		command := exec.CommandContext(t.Context(), os.Args[0], "consume", "--topic", name, "--group", name, "--from-beginning", "--bootstrap-server", c.Bootstrap()[0])
		out, err := command.StdoutPipe()
		if err == nil {
			err = command.Start()
		}
		if err == nil {
			_, err = bufio.NewReader(out).ReadString('\n')
		}
		if err != nil {
			t.Fatal(err)
		}
		out.Close()
		if err := command.Wait(); !command.ProcessState.Exited() {
			t.Errorf("%s: got %v, want the command to exit by itself", name, err)
		}
		step{line: "group --reset-offsets --to-offset 1 --execute --topic " + name + " --group " + name}.run(t, c)
	}
}
