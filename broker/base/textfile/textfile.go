// Package textfile reads the text files that users pass to the program. It accepts UTF-8 with or
// without a byte order mark, and UTF-16 with one. [ParseJSON] adds the line and the field to errors
// in JSON files.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Errors for files that cannot be read as text. Test for them with errors.Is.
var (
	ErrNotText = errors.New("there is a zero byte: the file is not text, or is UTF-16 without a byte order mark")
	// ErrCodePage means that the text is not valid UTF-8. Its actual code page cannot be detected.
	ErrCodePage = errors.New("some characters are in a legacy code page, such as Windows-1252: save the file as UTF-8")
)

// NewDataReader converts input that starts with a byte order mark to UTF-8 without the mark, and
// passes any other through unchanged. The first read waits for three bytes or the end of the input.
func NewDataReader(in io.Reader) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// NewReader is like NewDataReader, but fails with ErrNotText at a zero byte. It does not change line
// endings or validate UTF-8.
func NewReader(in io.Reader) io.Reader { return textReader{NewDataReader(in)} }

type textReader struct{ data io.Reader }

func (r textReader) Read(p []byte) (int, error) {
	n, err := r.data.Read(p)
	if at := bytes.IndexByte(p[:n], 0); at >= 0 {
		return at, ErrNotText
	}
	return n, err
}

// Decode returns a file's content as UTF-8 without a byte order mark.
func Decode(content []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", lineAt(text, int64(len(text))), err)
	}
	return text, nil
}

// file is an open text file.
type file struct {
	io.Reader
	io.Closer
}

// Open opens a text file.
func Open(name string) (io.ReadCloser, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return file{NewReader(f), f}, nil
}

// lineAt returns the number of the line that contains offset. Lines may end in LF, CRLF or CR.
func lineAt(text []byte, offset int64) int {
	before := text[:min(offset, int64(len(text)))]
	return 1 + bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
}
