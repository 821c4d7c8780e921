package textfile

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// encoded returns text in UTF-16.
func encoded(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

const sample = "{\"wörd\": \"👩‍🎨 ✅\"}\r\n"

func TestUTF8AndUTF16AreDecoded(t *testing.T) {
	long := strings.Repeat(sample, 5000) // larger than the buffer
	for name, content := range map[string]string{
		"UTF-8": long, "a mark": "\xef\xbb\xbf" + long,
		"UTF-16": "\xff\xfe" + encoded(long, binary.LittleEndian), "UTF-16, big endian": "\xfe\xff" + encoded(long, binary.BigEndian),
	} {
		if got, err := Decode([]byte(content)); err != nil || string(got) != long {
			t.Errorf("%s: got %d bytes, want the original %d (error %v)", name, len(got), len(long), err)
		}
		if got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(content)))); err != nil || string(got) != long {
			t.Errorf("%s, byte by byte: got %d bytes, want the original %d (error %v)", name, len(got), len(long), err)
		}
		name = filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := Open(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(file); err != nil || string(got) != long || file.Close() != nil {
			t.Errorf("%s: got %d bytes, want the original %d (error %v)", name, len(got), len(long), err)
		}
	}
	for _, short := range []string{"", "a", "ab", "\xef\xbb", "\xff"} {
		if got, err := Decode([]byte(short)); err != nil || string(got) != short {
			t.Errorf("%q was decoded as %q with error %v, want it unchanged", short, got, err)
		}
	}
}

func TestNonTextFilesAreRejected(t *testing.T) {
	for name, content := range map[string]string{
		"gzip": "\x1f\x8b\x08\x00", "zip": "PK\x03\x04\x14\x00", "UTF-32": "\xff\xfe\x00\x00a\x00\x00\x00",
		"UTF-16 without a mark": encoded(sample, binary.LittleEndian),
	} {
		if _, err := Decode([]byte(content)); !errors.Is(err, ErrNotText) {
			t.Errorf("%s: got error %v, want ErrNotText", name, err)
		}
	}
}

func TestDataReaderChangesOnlyDataWithABOM(t *testing.T) {
	for content, want := range map[string]string{
		"\x1f\x8b\x08": "\x1f\x8b\x08", "a\x00b": "a\x00b", "\xff\x00": "\xff\x00", "": "", "\xef\xbb\xbfa": "a",
		"\xff\xfe" + encoded("ä\n", binary.LittleEndian): "ä\n",
	} {
		if got, err := io.ReadAll(NewDataReader(strings.NewReader(content))); err != nil || string(got) != want {
			t.Errorf("%q was read as %q with error %v, want %q", content, got, err, want)
		}
	}
}

type inner struct {
	Count int32 `json:"count"`
	Ratio float64
}

type outer struct {
	Name  string            `json:"name"`
	Parts []inner           `json:"parts,omitempty"`
	More  map[string]string `json:"more"`
	inner
}

func TestJSONErrorsNameTheLineAndTheCause(t *testing.T) {
	for _, c := range []struct{ content, want string }{
		{"", "the file is empty"},
		{" \n", "the file is empty"},
		{"{\n \"name\": \"\xe4\"}", "line 2: some characters are in a legacy code page"},
		{"{\n \"name\": 5}", "line 2: name: expected a string, got number"},
		{"{\r\n \"parts\": [{\"count\": 1},\r\n {\"count\": \"2\"}]}", "line 3: parts[1].count: expected a 32-bit integer, got string"},
		{"{\r \"parts\": [{\"count\": 1.0}]}", "line 2: parts[0].count: expected a 32-bit integer, got 1.0"},
		{"{\"more\": 3}", "line 1: more: expected an object, got number"},
		{"{\"parts\": {}}", "line 1: parts: expected an array, got object"},
		{"[]", "line 1: expected an object, got array"},
		{"{\n \"part\": []}", "line 2: unknown field \"part\"; valid fields: Ratio, count, more, name, parts"},
		{"{\"parts\": [\n{\"cuont\": 1}]}", "line 2: parts[0]: unknown field \"cuont\"; valid fields: Ratio, count"},
		{"{\"name\": \"a\",\n}", "line 1: trailing comma or missing value"},
		{"// mine\n{}", "line 1: JSON has no comments"},
		{"```json\n{}\n```", "line 1: the text is enclosed in ``` marks"},
		{"{\n“name”: 1}", "line 2: “ is a typographic quotation mark"},
		{"{\n\u00a0\"name\": 1}", "line 2: found a no-break space"},
		{"{\"parts\": [{\"count\": NaN}]}", "line 1: invalid character 'N'"},
		{"{\"name\": \"a\"", "line 1: unexpected EOF"},
	} {
		if _, err := ParseJSON([]byte(c.content), new(outer), KnownFields); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q: got error %v, want one that starts with %q", c.content, err, c.want)
		}
	}
}

func TestOnlyExactFieldsIsCaseSensitive(t *testing.T) {
	const text = `{"Name": "n", "parts": [{"COUNT": 3, "Ratio": 0.5}], "more": {"a": "b"}}`
	var read outer
	if _, err := ParseJSON([]byte(text), &read, KnownFields); err != nil || read.Name != "n" || read.Parts[0] != (inner{3, 0.5}) || read.More["a"] != "b" {
		t.Errorf("KnownFields: got %+v and error %v, want all fields set", read, err)
	}
	if _, err := ParseJSON([]byte(text), &read, ExactFields); err == nil || !strings.Contains(err.Error(), `unknown field "Name"`) {
		t.Errorf("ExactFields: got error %v, want the unknown field Name", err)
	}
	if _, err := ParseJSON([]byte(`{"other": [{"x": 1}], "name": "m"}`), &read, AnyField); err != nil || read.Name != "m" {
		t.Errorf("AnyField: got %+v and error %v, want the name m", read, err)
	}
}

func TestLocateAddsTheLineOfAField(t *testing.T) {
	doc, err := ParseJSON([]byte("{\n\"name\": \"n\",\n\"parts\": [{},\n{\"count\":\n 3}]}"), new(outer), KnownFields)
	if err != nil {
		t.Fatal(err)
	}
	for message, want := range map[string]string{
		"name \"n\": too short": "line 2: ", "parts[1]: count 3: too many": "line 4: ", "parts[1]: too many": "line 4: ", "ratio 3, more": "",
	} {
		if got := doc.Locate(errors.New(message)); got.Error() != want+message {
			t.Errorf("got %q, want %q", got, want+message)
		}
	}
	if doc.Locate(nil) != nil {
		t.Error("Locate(nil) returned an error, want nil")
	}
}

func FuzzParseJSON(f *testing.F) {
	for _, seed := range []string{sample, "\xff\xfe{\x00}\x00", `{"parts":[{"count":1}]}`, "{}{}", "\xef\xbb\xbf", "[1,", "\x00{"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, fields := range []Fields{AnyField, KnownFields, ExactFields} {
			if doc, err := ParseJSON(content, new(outer), fields); err == nil {
				_ = doc.Locate(errors.New("parts[0]: count"))
			}
		}
	})
}
