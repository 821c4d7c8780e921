package serde

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
)

var testLimits = Limits{RecordBytes: 32 << 20, CacheBytes: 1 << 20}

// fakeRegistry maps the paths of GET requests to responses.
type fakeRegistry struct {
	responses map[string]any
	requests  int
}

func (f *fakeRegistry) send(_ context.Context, _, path, _ string) (int, string, error) {
	f.requests++
	response, ok := f.responses[path]
	if !ok {
		return http.StatusNotFound, `{"message":"not found"}`, nil
	}
	content, err := json.Marshal(response)
	return http.StatusOK, string(content), err
}

var testGUID = uuid.MustParse("00112233-4455-6677-8899-aabbccddeeff")

// codecFor returns a Codec whose registry has one schema: ID 1, the latest of subject t-value.
func codecFor(language, text string, style Style) *Codec {
	v := version{Definition: Definition{Type: language, Schema: text}, ID: 1, GUID: testGUID}
	f := &fakeRegistry{responses: map[string]any{"/schemas/ids/1": v, "/subjects/t-value/versions/latest": v, "/schemas/guids/" + testGUID.String(): v}}
	return NewCodec(f.send, NewPool(testLimits), style)
}

var prefix = []byte{0, 0, 0, 0, 1}

func decode(c *Codec, payload []byte) (string, error) {
	decoded, err := c.Decode(context.Background(), &kgo.Record{Topic: "t", Value: append(prefix[:5:5], payload...)}, Value)
	return string(decoded.JSON), err
}

func encode(c *Codec, message, text string) ([]byte, error) {
	e, err := c.Encoder(context.Background(), Value, Selection{Subject: "t-value", Message: message})
	if err != nil {
		return nil, err
	}
	r := &kgo.Record{Value: []byte(text)}
	if err := e.Encode(context.Background(), r); err != nil {
		return nil, err
	}
	return bytes.TrimPrefix(r.Value, prefix), nil
}

func checkError(t *testing.T, input string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%.100s: got error %v, want one that contains %q", input, err, want)
	}
}

func TestTopLevelBytesHaveNoLength(t *testing.T) {
	for _, test := range []struct{ schema, text, payload string }{
		{`"bytes"`, `"abc"`, "abc"},
		{`"bytes"`, `""`, ""},
		{`["bytes"]`, `"abc"`, "\x00\x06abc"},
	} {
		c := codecFor("AVRO", test.schema, Readable)
		if data, err := encode(c, "", test.text); err != nil || string(data) != test.payload {
			t.Errorf("%s with schema %s: encoded as %q, %v; want %q", test.text, test.schema, data, err, test.payload)
		}
		if got, err := decode(c, []byte(test.payload)); got != test.text {
			t.Errorf("%q with schema %s: decoded %s, %v; want %s", test.payload, test.schema, got, err, test.text)
		}
	}
}

const shopProto = `syntax = "proto3"; package shop;
	import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
	message Order { string order_id = 1; map<string, int32> counts = 2; message Line { int32 n = 1; } repeated Order parts = 3; }
	message Event { google.protobuf.Timestamp at = 1; google.protobuf.Any detail = 2; }`

func TestProtobufMessages(t *testing.T) {
	c := codecFor("PROTOBUF", shopProto, Readable)
	for _, test := range []struct{ message, text, start string }{
		{"", `{"order_id":"a","counts":{"x":1},"parts":[]}`, "000a0161"},
		{"shop.Order.Line", `{"n":7}`, "0400020807"},
		{"Event", `{"at":"2026-01-01T00:00:00Z","detail":{"@type":"type.googleapis.com/shop.Order.Line","n":7}}`, "0202"},
		{"Event", `{"detail":{"@type":"type.googleapis.com/google.protobuf.StringValue","value":"x"}}`, "0202"},
	} {
		data, err := encode(c, test.message, test.text)
		if err != nil || !strings.HasPrefix(hex.EncodeToString(data), test.start) {
			t.Errorf("%s: encoded as %x, %v; want it to start with %s", test.text, data, err, test.start)
		}
		if got, err := decode(c, data); got != test.text {
			t.Errorf("decoded %s, %v; want %s", got, err, test.text)
		}
	}
	if got, err := decode(c, []byte{4, 0, 0, 8, 7}); got != `{"n":7}` {
		t.Errorf("indexes that skip a map's entry type: decoded %s, %v; want a Line", got, err)
	}
	if got, err := decode(codecFor("PROTOBUF", shopProto, Standard), []byte("\x00\x0a\x01a")); got != `{"orderId":"a","counts":{},"parts":[]}` {
		t.Errorf("standard style: decoded %s, %v; want the JSON name orderId", got, err)
	}
	_, err := encode(c, "Bill", `{}`)
	checkError(t, "Bill", err, "the schema has shop.Order, shop.Event, shop.Order.Line")
	_, err = decode(c, []byte{2, 8})
	checkError(t, "index 4", err, "match no message")
}

func TestProtobufZeroValuesAreShown(t *testing.T) {
	const schema = `syntax = "proto3"; message Order { bool paid = 1; State state = 2; optional int32 unset = 3; Order parent = 4; enum State { PENDING = 0; } }`
	for _, style := range []Style{Readable, Standard} {
		const want = `{"paid":false,"state":"PENDING"}`
		if got, err := decode(codecFor("PROTOBUF", schema, style), []byte{0}); got != want {
			t.Errorf("style %d: decoded %s, %v; want %s", style, got, err, want)
		}
	}
	wide := `syntax = "proto3"; message A { repeated A all = 1; bool ` + strings.Repeat("x", 10_000) + ` = 2; }`
	_, err := decode(codecFor("PROTOBUF", wide, Readable), []byte("\x00"+strings.Repeat("\x0a\x00", 1000)))
	checkError(t, "many empty messages with a long field name", err, "limit exceeded")
}

func TestProtobufBuiltInImports(t *testing.T) {
	c := codecFor("PROTOBUF", `syntax = "proto3"; import "google/type/money.proto"; import "confluent/type/decimal.proto";
		message Bill { google.type.Money total = 1; confluent.type.Decimal rate = 2; }`, Readable)
	const text = `{"total":{"currency_code":"EUR","units":"3","nanos":0},"rate":{"value":"AQ==","precision":0,"scale":2}}`
	data, err := encode(c, "", text)
	if got, decodeErr := decode(c, data); got != text {
		t.Errorf("read back %s, %v, %v; want %s", got, err, decodeErr, text)
	}
}

func TestSchemaIDInHeader(t *testing.T) {
	c := codecFor("PROTOBUF", shopProto, Readable)
	e, err := c.Encoder(t.Context(), Value, Selection{Subject: "t-value", Message: "Order.Line", InHeader: true})
	if err != nil {
		t.Fatal(err)
	}
	r := &kgo.Record{Topic: "t", Value: []byte(`{"n":7}`), Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte("stale")}}}
	if err := e.Encode(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprintf("%d %x %x", len(r.Headers), r.Headers[0].Value, r.Value), "1 0100112233445566778899aabbccddeeff040002 0807"; got != want {
		t.Errorf("got headers, header and value %s, want %s", got, want)
	}
	for _, header := range [][]byte{r.Headers[0].Value, {0, 0, 0, 0, 1, 4, 0, 2}} {
		r.Headers[0].Value = header
		if got, err := c.Decode(t.Context(), r, Value); string(got.JSON) != `{"n":7}` || got.Message != "shop.Order.Line" {
			t.Errorf("header %x: decoded %+v, %v; want a Line with n=7", header, got, err)
		}
	}
	r.Value = nil
	if _, err := c.Decode(t.Context(), r, Value); !errors.Is(err, ErrNoSchemaID) {
		t.Errorf("tombstone: got %v, want ErrNoSchemaID", err)
	}
}

func TestContextSelectsSchemaAndReferences(t *testing.T) {
	f := &fakeRegistry{responses: map[string]any{
		"/schemas/ids/1": version{Definition: Definition{Schema: `"int"`}},
		"/schemas/ids/1?subject=t-value": version{Subject: ":.eu:t-value", Definition: Definition{
			Schema: `{"type":"array","items":"a.Color"}`, References: []Reference{{"a.Color", "color", 2}}}},
		"/subjects/:.eu:color/versions/2?deleted=true": version{Definition: Definition{Schema: `{"type":"enum","name":"a.Color","symbols":["RED"]}`}},
	}}
	if got, err := decode(NewCodec(f.send, NewPool(testLimits), Readable), []byte{2, 0, 0}); got != `["RED"]` {
		t.Errorf(`decoded %s, %v; want ["RED"]`, got, err)
	}
}

func TestJSONSchemaValidation(t *testing.T) {
	f := &fakeRegistry{responses: map[string]any{
		"/subjects/t-value/versions/latest": version{ID: 1, Definition: Definition{Type: "JSON", References: []Reference{{"size.json", "size", 1}}, Schema: `{
			"$id":"https://example.com/order.json","required":["id"],
			"properties":{"id":{"type":"integer"},"size":{"$ref":"size.json"},"day":{"format":"date"},"code":{"pattern":"^(?!x)"}}}`}},
		"/subjects/size/versions/1?deleted=true": version{Definition: Definition{Type: "JSON", Schema: `{"enum":["S","L"]}`}},
	}}
	c := NewCodec(f.send, NewPool(testLimits), Readable)
	if got, err := encode(c, "", `{"id": 1, "size": "S", "code": "a"}`); string(got) != `{"id":1,"size":"S","code":"a"}` {
		t.Errorf("encoded %s, %v; want the compact JSON", got, err)
	}
	for text, want := range map[string]string{
		`{}`: "missing property 'id'", `{"id":1,"size":"M"}`: "/size", `{"id":1,"day":"x"}`: "/day", `{"id":1} 2`: "invalid JSON", `{"id":1e9999999}`: "digits",
	} {
		_, err := encode(c, "", text)
		checkError(t, text, err, want)
	}
}

func TestEncoderRejectsSchemaWithWriteRules(t *testing.T) {
	v := version{ID: 1, Definition: Definition{Schema: `"string"`}}
	v.RuleSet.DomainRules = []rule{{Name: "hide", Type: "ENCRYPT", Mode: "WRITEREAD"}}
	f := &fakeRegistry{responses: map[string]any{"/subjects/t-value/versions/latest": v}}
	_, err := encode(NewCodec(f.send, NewPool(testLimits), Readable), "", `"secret"`)
	checkError(t, "a schema with an encryption rule", err, `ENCRYPT rule "hide"`)
}

func TestCacheIsBoundedAndPrivate(t *testing.T) {
	pool := NewPool(testLimits)
	allowed := &fakeRegistry{responses: map[string]any{"/schemas/ids/1?subject=t-value": version{Definition: Definition{Schema: `"int"`}}}}
	c, denied := NewCodec(allowed.send, pool, Readable), &fakeRegistry{}
	other := NewCodec(denied.send, pool, Readable)
	for id := range 2000 {
		if got, err := decode(c, []byte{2}); got != "1" {
			t.Fatalf("decoded %s, %v; want 1", got, err)
		}
		if _, err := other.Decode(t.Context(), &kgo.Record{Topic: "t", Value: append(SchemaID{ID: 1 + id}.bytes(), 2)}, Value); err == nil {
			t.Fatal("a user decoded a record with a schema that only another user can read")
		}
	}
	if allowed.requests != 1 {
		t.Errorf("a schema in constant use was fetched %d times, want once", allowed.requests)
	}
	if most := testLimits.CacheBytes / entryBytes; len(pool.entries) > most || pool.recent.Len() != len(pool.entries) {
		t.Errorf("the cache has %d entries and lists %d, want equal numbers up to %d", len(pool.entries), pool.recent.Len(), most)
	}
}

func TestLargeConversionsWaitForASlot(t *testing.T) {
	c := codecFor("JSON", `{}`, Readable)
	if _, err := decode(c, []byte("1")); err != nil || !c.pool.large.TryAcquire(largeConversionsMax) {
		t.Fatalf("got %v, want a decoded record and free slots", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for size, want := range map[int]error{smallInputMax: nil, smallInputMax + 1: context.Canceled} {
		r := &kgo.Record{Topic: "t", Value: append(prefix[:5:5], strings.Repeat("1", size)...)}
		if _, err := c.Decode(ctx, r, Value); !errors.Is(err, want) {
			t.Errorf("%d bytes while all slots are taken: got %v, want %v", size, err, want)
		}
	}
}

func fuzzCodecs() []*Codec {
	return []*Codec{
		codecFor("AVRO", everythingAvro, Readable), codecFor("AVRO", everythingAvro, Standard), codecFor("PROTOBUF", shopProto, Readable),
		codecFor("JSON", `{"properties":{"a":{"minimum":1}},"items":{"$ref":"#"}}`, Readable),
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x02\x02\x12\x04\x0a\x02/x"))
	f.Add([]byte("\x02\x04\x04\x07\xcf\x00"))
	codecs := fuzzCodecs()
	f.Fuzz(func(t *testing.T, payload []byte) {
		for _, c := range codecs {
			if text, err := decode(c, payload); err == nil && !json.Valid([]byte(text)) {
				t.Errorf("%x was decoded to invalid JSON: %s", payload, text)
			}
		}
	})
}

func FuzzEncode(f *testing.F) {
	f.Add(`[1.50,"2026-01-01",{"next":null},{"months":1,"days":2,"milliseconds":3}]`)
	f.Add(`{"parts":[{"counts":{"a":1}}]}`)
	codecs := fuzzCodecs()
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range codecs {
			if data, err := encode(c, "", text); err == nil {
				if _, err := decode(c, data); err != nil && !errors.Is(err, ErrTooExpensive) {
					t.Errorf("%s was encoded as %x, which can't be decoded: %v", text, data, err)
				}
			}
		}
	})
}
