// Package summary explains the result of a simulation or a campaign on one screen, for a reader who
// does not know the checks. Scripts read the lines of packages result and campaign instead.
package summary

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	humanize "github.com/dustin/go-humanize"
)

// The layout has a column of labels, and text to its right.
const labelWidth, textWidth = 12, 68

// Item writes a label and sentences, which wrap at the width of a small terminal. It omits empty sentences.
func Item(w io.Writer, label string, sentences ...string) {
	line := ""
	for word := range strings.FieldsSeq(strings.Join(sentences, " ")) {
		if line != "" && utf8.RuneCountInString(line+" "+word) > textWidth {
			Row(w, label, line)
			label, line = "", ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	Row(w, label, line)
}

// Row writes a label and text that must stay on one line, such as a command.
func Row(w io.Writer, label, text string) {
	fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%-*s%s", labelWidth, label, text), " "))
}

func number(n int) string { return humanize.Comma(int64(n)) }

// ifAny formats its arguments if n is positive, and otherwise returns "".
func ifAny(n int, format string, args ...any) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// duration formats a duration with two or three significant digits.
func duration(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", d.Seconds()*1000)
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()), ".0") + " s"
}
