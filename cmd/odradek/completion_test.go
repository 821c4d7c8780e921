package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/brokertest"
)

func TestShellCompletion(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("orders", 1), brokertest.Topic("pay", 1), brokertest.Nodes(2), brokertest.Set("offsets.topic.replication.factor", "1"))
	step{line: "group reset-offsets billing -t pay --to-earliest --execute"}.run(t, c)
	for line, want := range map[string]string{
		"topic --describe --topic":                           "orders pay",
		"topic de":                                           "delete describe",
		"topic describe o":                                   "orders",
		"consume -t o":                                       "orders",
		"config describe topic o":                            "orders",
		"group describe b":                                   "billing",
		"reassign --broker-list":                             "1 2",
		"topic --create --config cleanup.p":                  "cleanup.policy=",
		"topic --create --config cleanup.policy=":            "cleanup.policy=compact cleanup.policy=delete",
		"config --topic t --delete-config retention.b":       "retention.bytes",
		"config --entity-type topics --entity-name":          "orders pay",
		"config --user u --add-config request":               "request_percentage=",
		"config --topic t --add-config retention.ms=1,preal": "retention.ms=1,preallocate=",
		"group --list --output":                              "json text",
		"consume --isolation-level":                          "read_committed read_uncommitted",
	} {
		words := append([]string{"__complete"}, strings.Fields(line)...)
		last := ""
		if !strings.HasPrefix(words[len(words)-1], "--") {
			last, words = words[len(words)-1], words[:len(words)-1]
		}
		words = append(words[:2:2], append([]string{"--bootstrap-server", c.Bootstrap()[0]}, append(words[2:], last)...)...)
		r := execute(t, "", words...)
		for _, word := range strings.Fields(want) {
			if !strings.Contains("\n"+r.stdout, "\n"+word+"\n") {
				t.Errorf("%s: %q lacks %s", line, r.stdout, word)
			}
		}
	}
	if r := execute(t, "", "__complete", "topic", "--bootstrap-server", "127.0.0.1:1", "--topic", ""); r.stdout != ":4\n" {
		t.Errorf("without a cluster: got %+v, want %q", r, ":4\n")
	}
}

// Connecting to an HTTP server is diagnosed, both in plaintext and with TLS.
func TestNonKafkaServerIsDiagnosed(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	encrypted := filepath.Join(t.TempDir(), "ssl.properties")
	if err := os.WriteFile(encrypted, []byte("security.protocol=SSL\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, config := range []string{"", encrypted} {
		if r := execute(t, "", "topic", "--list", "--command-config", config, "--bootstrap-server", web.Listener.Addr().String()); r.code != 2 || !strings.Contains(r.stderr, "responds with HTTP") {
			t.Errorf("%q: got %+v, want exit code 2 and %q", config, r, "responds with HTTP")
		}
	}
}
