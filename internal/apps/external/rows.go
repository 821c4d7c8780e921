package external

import (
	"bytes"
	"io"
	"strings"
	"unicode"

	"odradek/internal/base/textfile"
)

// ParseRows returns the IDs in the output of a sink's command, which has one per line. Line endings,
// byte order marks, blank lines and the space around an ID do not count.
func ParseRows(output []byte) (rows []string, err error) {
	text, err := io.ReadAll(textfile.NewDataReader(bytes.NewReader(output)))
	if err != nil {
		return nil, err
	}
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		// A command that concatenates files may print a mark for each.
		if row := strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }); row != "" {
			rows = append(rows, row)
		}
	}
	return rows, nil
}
