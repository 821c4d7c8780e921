package serde

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"testing"
	"time"

	"github.com/twmb/avro"
)

const everythingAvro = `{"type":"array","items":["null","boolean",{"type":"int","logicalType":"date"},
	{"type":"bytes","logicalType":"decimal","precision":9,"scale":2},{"type":"long","logicalType":"timestamp-nanos"},"float","double","string",
	{"type":"fixed","name":"D","size":12,"logicalType":"duration"},{"type":"enum","name":"E","symbols":["A"]},
	{"type":"record","name":"R","fields":[{"name":"next","type":["null","R"],"default":null}]},
	{"type":"map","values":{"type":"bytes","logicalType":"big-decimal"}}]}`

func logical(kind, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, name)
}

const (
	decimalAvro = `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`
	orderAvro   = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},
		{"name":"city","type":["null","string"],"default":null},{"name":"next","type":["null","Order"],"default":null}]}`
)

// TestAvroAgreesWithLibrary encodes Go values with another implementation, and checks both directions
// of both styles against those bytes.
func TestAvroAgreesWithLibrary(t *testing.T) {
	moment := time.Date(2026, 3, 4, 5, 6, 7, 123456789, time.UTC)
	for _, test := range []struct {
		schema             string
		value              any
		readable, standard string // standard is empty if it is the same
	}{
		{`"boolean"`, true, `true`, ""},
		{`"long"`, int64(math.MinInt64), `-9223372036854775808`, ""},
		{`"float"`, float32(0.1), `0.1`, ""},
		{`"double"`, math.Inf(-1), `"-Infinity"`, ""},
		{`"double"`, 1e300, `1e+300`, ""},
		{`"string"`, "부산\n\"\x01", `"부산\n\"\u0001"`, ""},
		{`"bytes"`, []byte{0, 0x80, 0xff}, `"\u0000\u0080ÿ"`, ""},
		{`{"type":"enum","name":"E","symbols":["A","B"]}`, "B", `"B"`, ""},
		{`{"type":"array","items":{"type":"map","values":"int"}}`, []map[string]int{{"a": 1}, {}}, `[{"a":1},{}]`, ""},
		{`["double","long"]`, map[string]any{"long": int64(1<<53 + 1)}, `9007199254740993`, `{"long":9007199254740993}`},
		{orderAvro, map[string]any{"id": 1, "city": "Brno", "next": map[string]any{"id": 2}},
			`{"id":1,"city":"Brno","next":{"id":2,"city":null,"next":null}}`,
			`{"id":1,"city":{"string":"Brno"},"next":{"shop.Order":{"id":2,"city":null,"next":null}}}`},
		{decimalAvro, big.NewRat(2496, 100), `24.96`, `"\tÀ"`},
		{decimalAvro, big.NewRat(-128, 100), `-1.28`, `"\u0080"`},
		{decimalAvro, big.NewRat(128, 100), `1.28`, `"\u0000\u0080"`},
		{decimalAvro, big.NewRat(0, 1), `0.00`, `"\u0000"`},
		{`{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":5,"scale":3}`, big.NewRat(-1, 1000), `-0.001`, `"ÿÿÿ"`},
		{logical("bytes", "big-decimal"), big.NewRat(15, 10), `1.5`, `"\u0002\u000f\u0002"`},
		{logical("int", "date"), time.Date(1969, 12, 31, 0, 0, 0, 0, time.UTC), `"1969-12-31"`, `-1`},
		{logical("int", "time-millis"), time.Hour + time.Millisecond, `"01:00:00.001"`, `3600001`},
		{logical("long", "time-micros"), time.Microsecond, `"00:00:00.000001"`, `1`},
		{logical("long", "timestamp-millis"), moment, `"2026-03-04T05:06:07.123Z"`, `1772600767123`},
		{logical("long", "timestamp-micros"), time.UnixMicro(-1), `"1969-12-31T23:59:59.999999Z"`, `-1`},
		{logical("long", "local-timestamp-nanos"), moment, `"2026-03-04T05:06:07.123456789"`, `1772600767123456789`},
		{logical("long", "timestamp-millis"), int64(math.MaxInt64), `9223372036854775807`, ""},
		{logical("string", "uuid"), testGUID.String(), `"` + testGUID.String() + `"`, ""},
		{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, [16]byte([]byte("AAAAAAAAAAAAAAAA")), `"41414141-4141-4141-4141-414141414141"`, `"AAAAAAAAAAAAAAAA"`},
		{`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, avro.Duration{Months: 0x41414141, Days: 0x42424242, Milliseconds: 0x43434343},
			`{"months":1094795585,"days":1111638594,"milliseconds":1128481603}`, `"AAAABBBBCCCC"`},
	} {
		data, err := avro.MustParse(test.schema).Encode(test.value)
		if err != nil {
			t.Fatalf("%s: %v", test.schema, err)
		}
		if avro.MustParse(test.schema).Root().Type == "bytes" {
			data = data[1:] // the length, which the wire format omits
		}
		for style, text := range []string{Readable: test.readable, Standard: test.standard} {
			if text == "" {
				text = test.readable
			}
			c := codecFor("AVRO", test.schema, Style(style))
			if got, err := decode(c, data); got != text {
				t.Errorf("%s: decoded %s, %v; want %s", test.schema, got, err, text)
			}
			if got, err := encode(c, "", text); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s: encoded %s as %x, %v; want %x", test.schema, text, got, err, data)
			}
		}
	}
}

func TestAvroAcceptsAlternativeJSONForms(t *testing.T) {
	for _, test := range []struct{ schema, text, want string }{
		{orderAvro, `{"next":{"Order":{"id":2e0}},"city":{"string":"a"},"id":1}`, `{"id":1,"city":"a","next":{"id":2,"city":null,"next":null}}`},
		{decimalAvro, `"1.5"`, `1.50`},
		{decimalAvro, `15e2`, `1500.00`},
		{logical("long", "timestamp-millis"), `"2026-01-01T01:00:00+01:00"`, `"2026-01-01T00:00:00.000Z"`},
		{logical("int", "date"), `1`, `"1970-01-02"`},
		{`{"type":"record","name":"R","fields":[{"name":"d","default":"5","type":` + decimalAvro + `}]}`, `{}`, `{"d":0.53}`},
	} {
		c := codecFor("AVRO", test.schema, Readable)
		data, err := encode(c, "", test.text)
		if got, _ := decode(c, data); got != test.want {
			t.Errorf("%s: read back as %s, %v; want %s", test.text, got, err, test.want)
		}
	}
	if got, err := decode(codecFor("AVRO", `{"type":"array","items":"int"}`, Readable), []byte{1, 2, 2, 2, 4, 0}); got != "[1,2]" {
		t.Errorf("a block with a size, and a second block: decoded %s, %v; want [1,2]", got, err)
	}
}

func TestAvroErrorsNameTheField(t *testing.T) {
	for _, test := range []struct{ schema, text, want string }{
		{orderAvro, `{"id":1,"next":{"id":"x"}}`, `field next.id: expected long, got "x"`},
		{orderAvro, `{"id":1,"town":"a"}`, `record shop.Order has no field "town"`},
		{orderAvro, `{}`, "field id: the value is missing"},
		{`["int","string"]`, `true`, "expected one of int, string, got true"},
		{`"int"`, `2147483648`, "expected int"},
		{`"long"`, `1.5`, "expected long"},
		{decimalAvro, `1.234`, "precision 30 and scale 2"},
		{decimalAvro, `1e29`, "precision 30 and scale 2"},
		{logical("long", "timestamp-millis"), `"2026-01-01T00:00:00.0001Z"`, "a string like"},
	} {
		_, err := encode(codecFor("AVRO", test.schema, Readable), "", test.text)
		checkError(t, test.text, err, test.want)
	}
	for data, want := range map[string]string{"\x02": "data is truncated", "\x02\x00\x00\x00": "1 bytes remain", "\x02\x04": "index 2 is out of range"} {
		_, err := decode(codecFor("AVRO", orderAvro, Readable), []byte(data))
		checkError(t, data, err, want)
	}
}
