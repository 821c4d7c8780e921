// Package quote makes untrusted text safe to print in a suggested command or a line of output.
package quote

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Shell returns word as one argument for a POSIX shell, quoted only if necessary. The result has no
// control characters.
func Shell(word string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:=,+@%", r)
	}
	switch {
	case word != "" && !strings.ContainsFunc(word, special):
		return word
	case Line(word) == word:
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	// Unlike \', \x27 does not end the word in a shell that lacks $'…', such as dash.
	return "$'" + Line(strings.NewReplacer(`\`, `\\`, "'", `\x27`).Replace(word)) + "'"
}

// Line replaces the bytes of control characters and of invalid UTF-8 with \xNN, so that text stays
// on one line and cannot alter what a terminal shows.
func Line(text string) string {
	var safe []byte
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 || unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			for i := range size {
				safe = fmt.Appendf(safe, `\x%02x`, text[i])
			}
		} else {
			safe = append(safe, text[:size]...)
		}
		text = text[size:]
	}
	return string(safe)
}
