// Package clitest has helpers for the tests of the command packages.
package clitest

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"odradek/broker/base/textfile"
)

// utf16LE is text as PowerShell writes it, without a byte order mark.
func utf16LE(text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

// CheckEncodings checks that read returns the same value for a file with the given content,
// whatever its encoding and line endings, and that it rejects a binary file with an error that
// names the file and the cause.
func CheckEncodings[T any](t *testing.T, content string, read func(name string) (T, error)) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "input.txt")
	readAs := func(content string) (T, error) {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return read(name)
	}
	want, err := readAs(content)
	if err != nil {
		t.Fatal(err)
	}
	windows := strings.ReplaceAll(content, "\n", "\r\n")
	for variant, content := range map[string]string{
		"byte order mark":      "\ufeff" + content,
		"CRLF":                 windows,
		"UTF-16":               utf16LE("\ufeff" + windows),
		"no final newline":     strings.TrimSuffix(content, "\n"),
		"trailing empty lines": content + "\n\r\n",
	} {
		if got, err := readAs(content); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and error %v, want %+v", variant, got, err, want)
		}
	}
	for variant, content := range map[string]string{"zip archive": "PK\x03\x04\x14\x00", "UTF-16 without byte order mark": utf16LE(content)} {
		if _, err := readAs(content); err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), textfile.ErrNotText.Error()) {
			t.Errorf("%s: got error %v, want one that names the file and reports that it is not text", variant, err)
		}
	}
}
