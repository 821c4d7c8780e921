package main

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady" // makes rapid deterministic
	"odradek/broker/brokertest"
)

func TestProduceAndConsumeWithSchemas(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("avro", 1), brokertest.Topic("proto", 1), brokertest.Topic("json", 1))
	node := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--schema-registry", "--log-format", "json")
	defer node.stop(t)
	url := "http://" + node.metrics(t)
	registry, all := " --schema-registry-url "+url, " --from-beginning --max-messages "
	file := filepath.Join(t.TempDir(), "shop.proto")
	if err := os.WriteFile(file, []byte("\ufeff"+`syntax = "proto3"; package shop; message A {} message B { int32 item_count = 1; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	const order = `{"type":"record","name":"O","fields":[{"name":"total","type":["null",{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}]}]}`
	runSteps(t, c, []step{
		{line: "produce --topic avro --schema-id topic" + registry, want: "subject avro-value … 404", fails: true},
		{line: "produce --topic avro --property schema.registry.url=" + url + " --property value.schema=" + order + " --key k", input: `{"total":{"bytes":"\tÀ"}}`},
		{line: "produce --topic avro --schema-id topic --tombstone --key k" + registry, input: `{"total":1.5}` + "\n\n"},
		{line: "produce --topic avro --schema-id 1" + registry, input: `{"total":true}`, want: "line 1: the value does not match its schema: field total", fails: true},
		{line: "consume --topic avro --print-key" + registry + all + "3", want: "k\t{\"total\":24.96}\nk\t{\"total\":1.50}\nk\tnull\n"},
		{line: "consume --topic avro --property print.schema.ids=true --property schema.registry.url=" + url + all + "1", want: `{"total":{"bytes":"\tÀ"}}` + "\t1\n"},
		{line: "consume --topic avro --use-schema-registry --output json --command-property schema.registry.url=" + url + all + "1", want: `"value":"{\"total\":24.96}"`},
		{line: "consume --topic avro --use-schema-registry" + all + "1", want: "no schema registry is configured", fails: true},

		{line: "produce --topic proto --property value.schema.file=" + file + " --schema-type B --schema-id-header --schema-key-subject avro-value --key-separator |" + registry,
			input: `{"total":null}|{"itemCount":3}`},
		{line: "consume --topic proto --print-key" + registry + all + "1", want: "{\"total\":null}\t{\"item_count\":3}\n"},
		{line: "consume --topic proto --output json --use-schema-registry=value --json-style standard" + registry + all + "1", want: `__value_schema_id … "value":"{\"itemCount\":3}" … !total`},

		{line: `produce --topic json --property value.schema={"type":"object","required":["id"]}` + registry, input: `{"id": 1}` + "\n{}", want: "line 2 … missing property 'id' … acknowledged: 1 of 1", fails: true},
		{line: "produce --topic json --input json", input: `{"value":{"base64":"AAAAAGMx"}}` + "\n" + `{"value":"plain"}`},
		{line: "consume --topic json" + registry + all + "3", want: "json-0, offset 1: value: schema 99", fails: true},
		{line: "consume --topic json --skip-message-on-error" + registry + all + "3", want: "{\"id\":1}\nplain\n"},
		{line: "produce --topic json" + registry, want: "no schema is selected", fails: true},
		{line: "produce --topic avro --schema-key-id 1" + registry, want: "the records have none", fails: true},

		// These integer keys start like the ID of an existing schema, and like an unknown ID.
		{line: "produce --topic avro --input json --schema-id 1" + registry, input: `{"key":{"base64":"AAAAAAGA3oA="}}` + "\n" + `{"key":{"base64":"AAAAAGOA3oA="}}`},
		{line: "consume --topic avro --until end --contains 24.96" + registry, want: "24.96 … !1.50"},
		{line: `consume --topic proto --last 1 --key '{"total": null}'` + registry, want: "item_count"},
	})
	export := func(topic, flags string) string {
		return step{line: "consume --until end --output json --topic " + topic + flags}.run(t, c).stdout
	}
	const mixed = "produce --input json --schema-subject proto-value --schema-key-subject proto-value --topic "
	runSteps(t, c, []step{
		{line: "topic --create --partitions 1 --topic mixed"},
		{line: "topic --create --partitions 1 --topic copy"},
		{line: mixed + "mixed" + registry, input: `{"key":"{}","value":"{}","value_message":"B"}` + "\n" + `{"key":"{}","value":"{}","key_message":"B"}`},
		{line: "consume --until end --output json --topic mixed" + registry, want: `"key_message":"shop.A","value_message":"shop.B" … "key_message":"shop.B","value_message":"shop.A"`},
		{line: mixed + "copy --schema-type A" + registry, input: `{"value":"{}","value_message":"B"}`, want: "got B, but shop.A is selected", fails: true},
		{line: mixed + "copy" + registry, input: `{"value":"{}","value_message":"C"}`, want: "message C not found", fails: true},
	})
	step{line: mixed + "copy" + registry, input: export("mixed", registry)}.run(t, c)
	if got, want := strings.ReplaceAll(export("copy", ""), "copy", "mixed"), export("mixed", ""); got != want {
		t.Errorf("decoded and serialized again, the Protobuf records are\n%swant\n%s", got, want)
	}
	var totals strings.Builder
	for seed := range 100 {
		fmt.Fprintf(&totals, "{\"total\":%.2f}\n", float64(rapid.IntRange(-99999, 99999).Example(seed))/100)
	}
	step{line: "produce --topic avro --schema-id 1" + registry, input: totals.String()}.run(t, c)
	for _, style := range []string{"readable", "standard"} {
		flags := registry + " --json-style " + style
		runSteps(t, c, []step{{line: "topic --create --partitions 1 --topic " + style}, {line: "produce --input json --schema-id 1 --topic " + style + flags, input: export("avro", flags)}})
		if got, want := strings.ReplaceAll(export(style, ""), style, "avro"), export("avro", ""); got != want {
			t.Errorf("decoded as %s JSON and serialized again, the records are\n%swant\n%s", style, got, want)
		}
	}
}

func TestRegistryCredentialsAndTLS(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	registry := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user+" "+password != "ann a:b" && r.Header.Get("Authorization") != "Bearer token" {
			http.Error(w, "who?", http.StatusUnauthorized)
			return
		}
		io.WriteString(w, `{"id":1,"schema":"\"int\""}`)
	}))
	registry.StartTLS()
	defer registry.Close()
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer broken.Close()
	dir := t.TempDir()
	for name, content := range map[string][]byte{
		"ca.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: registry.Certificate().Raw}),
		"client": fmt.Appendf(nil, "schema.registry.url=%s,%s\nschema.registry.ssl.truststore.location=ca.pem\n", broken.URL, registry.URL),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	produce := "produce --topic t --schema-id topic --command-config " + filepath.Join(dir, "client")
	consume := "consume --topic t --from-beginning --max-messages 1 --use-schema-registry --skip-message-on-error --command-config " + filepath.Join(dir, "client")
	runSteps(t, c, []step{
		{line: produce + " --command-property basic.auth.user.info=ann:a:b", input: "7"},
		{line: consume + " --command-property bearer.auth.token=token", want: "7\n"},
		{line: consume + " --schema-registry-url " + strings.Replace(registry.URL, "//", "//ann:a%3Ab@", 1), want: "7\n"},
		{line: consume + " --command-property basic.auth.user.info=ann:hunter2", want: "HTTP 401 … !hunter2 … !unknown", fails: true},
		{line: "produce --topic t --schema-id topic --schema-registry-url " + registry.URL, want: "certificate", fails: true},
		{line: produce + " --command-property basic.auth.credentials.source=SASL_INHERIT", want: "needs a user name and password", fails: true},
		{line: produce + " --command-property schema.registry.proxy.host=x", want: "schema.registry.proxy.host is not supported", fails: true},
	})
}

func TestProduceUpToTheTopicsLimit(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("default", 1))
	const overhead = 72 // of a batch with one value of about a megabyte
	line := func(size int) string { return strings.Repeat("x", size) + "\n" }
	runSteps(t, c, []step{
		{line: "produce --topic default", input: "a\n" + line(1_048_588-overhead) + "b\n"},
		{line: "consume --topic default --from-beginning --max-messages 3", want: "a\nx … x\nb\n"},
		{line: "produce --topic default --acks 0", input: line(1_048_589 - overhead), want: "1048589 bytes … max.message.bytes=1048588 of topic default", fails: true},
		{line: "produce --topic default --compression-codec zstd", input: line(3 << 20)},
		{line: "produce --topic default --command-property max.request.size=1000", input: line(1000), want: "max.request.size=1000 of the client", fails: true},
		{line: "topic --create --topic small --config max.message.bytes=2000"},
		{line: "produce --topic small --timeout 100", input: strings.Repeat(line(100), 200)},
		{line: "topic --create --topic tiny --config max.message.bytes=70"},
		{line: "produce --topic tiny --compression-codec gzip", input: line(5000), want: "exceeds max.message.bytes=70 of topic tiny", fails: true},
	})
}

func TestFiltersUseAConfiguredRegistry(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("t", 1))
	s.write("key", `"long"`)
	s.expect("schema register --subject t-key --file @key", 0, "")
	if r := s.run("4711|wanted\n12|other\n", "produce --topic t --key-separator | --schema-key-id topic"); r.code != 0 {
		t.Fatalf("got %+v, want exit code 0", r)
	}
	s.expect("consume --topic t --last 2 --key 4711", 0, "wanted … !other")
	s.expect("consume --topic t --until end --contains 471", 0, "wanted … !other")
}
