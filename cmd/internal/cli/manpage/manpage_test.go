package manpage

import "testing"

func TestEscapeRoff(t *testing.T) {
	if got, want := escapeRoff("a\n.b -c\\"), "a\n\\&.b \\-c\\e"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
