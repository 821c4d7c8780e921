package cmdutil

import (
	"bytes"
	"os"
	"testing"
)

func TestControlCharactersAreEscaped(t *testing.T) {
	var out bytes.Buffer
	s := &escapingWriter{out: &out}
	for _, part := range []string{"a\tb\n", "\x1b[2J", "\r", "\xc3", "\xbc\u009b", "\xff", "\u202e"} {
		if n, err := s.Write([]byte(part)); n != len(part) || err != nil {
			t.Fatalf("Write(%q) = %d, %v, want %d, nil", part, n, err, len(part))
		}
	}
	if want := "a\tb\n" + `\x1b[2J\x0dü\u009b\xff\u202e`; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}

func TestNullDeviceIsNoTerminal(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if IsTerminal(null) {
		t.Errorf("IsTerminal(%s) = true, want false", os.DevNull)
	}
}
