package quote

import "testing"

func TestShellQuotesOnlyWhenNecessary(t *testing.T) {
	for word, want := range map[string]string{
		"-büro_1.a":      "-büro_1.a",
		"":               "''",
		"a; echo hi #":   "'a; echo hi #'",
		"it's $HOME":     `'it'\''s $HOME'`,
		"a\n'\\":         `$'a\x0a\x27\\'`,
		"\x1b\xff\u202e": `$'\x1b\xff\xe2\x80\xae'`,
	} {
		if got := Shell(word); got != want {
			t.Errorf("Shell(%q) = %s, want %s", word, got, want)
		}
	}
}
