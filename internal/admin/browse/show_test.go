package browse

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/serde"
)

// upper is a Decoder that decodes data that starts with A, with schema ID 7.
func upper(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	if data := part.Of(r); len(data) == 0 || data[0] != 'A' {
		return serde.Decoded{}, serde.ErrNoSchemaID
	}
	return serde.Decoded{JSON: []byte(`{"city":"Prague","n":12}`), Language: "Avro", Schema: serde.SchemaID{ID: 7}}, nil
}

func TestViewFormatsAndTruncatesData(t *testing.T) {
	short, long := View{Schemas: upper, Length: 12}, View{Schemas: upper, Length: 1000, Long: true}
	for _, test := range []struct {
		view View
		data []byte
		want Text
	}{
		{short, nil, Text{Kind: "null"}},
		{short, []byte{}, Text{Kind: "text"}},
		{short, []byte("<b>ž</b>"), Text{Kind: "text", Text: "<b>ž</b>", Bytes: 9}},
		// truncated at a character boundary
		{short, []byte("12345678901žž"), Text{Kind: "text", Text: "12345678901", Bytes: 15, Cut: true}},
		{short, []byte("12"), Text{Kind: "text", Text: "12", Bytes: 2}},
		{short, []byte(`{"a":1}`), Text{Kind: "json", Text: `{"a":1}`, Bytes: 7}},
		{long, []byte(`{"a":1}`), Text{Kind: "json", Text: "{\n  \"a\": 1\n}", Bytes: 7, Source: `{"a":1}`}},
		{short, []byte{0, 0, 1, 2}, Text{Kind: "hex", Text: "00 00 01 02 = 258", Bytes: 4}},
		{short, []byte("\x00\xff\xff\xff\xff"), Text{Kind: "hex", Text: "00 ff ff ff", Bytes: 5, Cut: true}},
		{long, []byte("\x1b[31m"), Text{Kind: "hex", Text: "00000000  1b 5b 33 31 6d                                    |.[31m|\n", Bytes: 5}},
		{short, []byte("A..."), Text{Kind: "Avro", Schema: 7, Text: `{"city":"Pra`, Bytes: 4, Cut: true}},
	} {
		if got := test.view.Part(&kgo.Record{Value: test.data}, serde.Value); got != test.want {
			t.Errorf("Part(%q) = %+v, want %+v", test.data, got, test.want)
		}
	}
}

func TestFiltersMatchTextAndFields(t *testing.T) {
	r := &kgo.Record{
		Key: []byte("Order-1"), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("ŽLUŤ")}},
		Value: []byte(`{"customer":{"city":"Praha 1","vip":true,"left":null},"items":[{"sku":"a","n":2},{"sku":"b","n":3.50}],"a.b":{"n":1e2},"tags":["web","promo"]}`),
	}
	for _, test := range []struct {
		filter Filter
		want   bool
	}{
		{Filter{}, true},
		{Filter{Text: "order-1"}, true},
		{Filter{Text: "order-1", In: "value"}, false},
		{Filter{Text: "PRAHA"}, true},
		{Filter{Text: "žluť"}, true},
		{Filter{Text: "trace", In: "headers"}, true},
		{Filter{Text: "brno"}, false},
		{Filter{Field: "customer.city", Equals: "Praha 1"}, true},
		{Filter{Field: "$.customer.city", Equals: "Praha"}, false},
		{Filter{Field: "customer.vip", Equals: "true"}, true},
		{Filter{Field: "customer.left", Equals: "null"}, true},
		{Filter{Field: "items[1].sku", Equals: "b"}, true},
		{Filter{Field: "items[0].sku", Equals: "b"}, false},
		{Filter{Field: "items[2].sku", Equals: "b"}, false},
		{Filter{Field: "items[*].sku", Equals: "b"}, true},
		{Filter{Field: "tags", Equals: "promo"}, true},
		{Filter{Field: "tags", Equals: "promo "}, true},
		{Filter{Field: "tags[0]", Equals: "promo"}, false},
		{Filter{Field: "items", Equals: "b"}, false},
		{Filter{Field: "items.n", Equals: "3.5"}, true},
		{Filter{Field: `["a.b"].n`, Equals: "100"}, true},
		{Filter{Field: `customer.city`, Equals: "Praha 1", In: "key"}, false},
	} {
		matches, err := test.filter.Matcher(View{})
		if err != nil {
			t.Fatal(err)
		}
		if matches(r) != test.want {
			t.Errorf("%+v: match = %v, want %v", test.filter, !test.want, test.want)
		}
	}
	written := &kgo.Record{Value: []byte("A")}
	for _, f := range []Filter{{Text: "prague"}, {Field: "n", Equals: "12"}} {
		if matches, err := f.Matcher(View{Schemas: upper}); err != nil || !matches(written) {
			t.Errorf("%+v does not find what was written with a schema: %v", f, err)
		}
	}
	for _, bad := range []Filter{{Field: "a..b"}, {Field: "a[x]"}, {Field: "a[-2]"}, {Field: "a[1"}, {Field: "$"}, {Field: `[""]`}, {In: "topic"}, {Field: "a", In: "headers"}} {
		if _, err := bad.Matcher(View{}); err == nil {
			t.Errorf("invalid filter %+v was accepted", bad)
		}
	}
}

// FuzzFilter applies arbitrary paths to arbitrary data.
func FuzzFilter(f *testing.F) {
	f.Add("items[0].sku", "a", []byte(`{"items":[{"sku":"a"}]}`))
	f.Add(`["a.b"][*]`, "1e999999999", []byte(`{"a.b":[1e999999999]}`))
	f.Fuzz(func(t *testing.T, field, equals string, value []byte) {
		if matches, err := (Filter{Field: field, Equals: equals}).Matcher(View{}); err == nil {
			matches(&kgo.Record{Value: value})
		}
		text := View{Length: 20, Long: len(field)%2 == 0}.Text(value)
		if _, err := json.Marshal(text); err != nil || text.Kind != "hex" && len(text.Text) > 20 || !strings.Contains("null text json hex", text.Kind) {
			t.Errorf("%q is formatted as %+v, want an encodable text of a known kind within the length limit", value, text)
		}
	})
}

func TestSearchMatchesDecodedText(t *testing.T) {
	padding := strings.Repeat("é", foldBytesMax/2-1)
	for _, test := range []struct {
		value  string
		filter Filter
		want   bool
	}{
		{`{"name":"\u017dofie \ud83d\ude00"}`, Filter{Text: "žofie 😀"}, true},
		{`{"name":"\u017dofie"}`, Filter{Text: `\u017d`}, true},
		{`INFO {"url":"a\/b","quote":"\"x\""}`, Filter{Text: `a/b`}, true},
		{`{"path":"C:\\u0041x"}`, Filter{Text: "ax"}, false},
		{`"\ud83d \u12 \`, Filter{Text: "z"}, false},
		{"Cafe\u0301", Filter{Text: "CAFÉ"}, true},
		{"Café", Filter{Text: "cafe\u0301"}, true},
		{"\u1107\u116e\u1109\u1161\u11ab", Filter{Text: "부산"}, true},
		{"북", Filter{Text: "부"}, false},
		{"ＡＢＣ ｶﾞ", Filter{Text: "abc ガ"}, true},
		{"Straße ΟΔΟΣ İzmir", Filter{Text: "STRASSE οδος izmir"}, true},
		{padding + "xe\u0301yz", Filter{Text: "éxéy"}, true},
		{`{"me\u030csto":"Plzen\u030c"}`, Filter{Field: "město", Equals: "Plzeň"}, true},
		{"\ufeff" + `{"a":{"b":[[{"c":1}],{"c":2}]}}`, Filter{Field: "a.b.c", Equals: "2"}, true},
		{`{"a":{"b":1},"c":{"a":1}}`, Filter{Field: "a", Equals: "1"}, false},
	} {
		matches, err := test.filter.Matcher(View{})
		if err != nil {
			t.Fatal(err)
		}
		if got := matches(&kgo.Record{Value: []byte(test.value)}); got != test.want {
			t.Errorf("%+v in %.60q: got %v, want %v", test.filter, test.value, got, test.want)
		}
	}
}

func TestEscapedLettersAreShownAsLetters(t *testing.T) {
	got := View{Length: 100}.Text([]byte(`{"a":"\u017d \u0022 \u202e \\u017d"}`)).Text
	if want := `{"a":"Ž \u0022 \u202e \\u017d"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
