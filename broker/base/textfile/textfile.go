// Package textfile reads the text files that users pass to the program, regardless of the editor,
// shell or spreadsheet that wrote them. It accepts UTF-8 and UTF-16, each with or without a byte
// order mark. It rejects other encodings and files that are not plain text with an error that names
// the format. [ParseJSON] adds the line and the field to errors in JSON files.
package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// Errors for files that cannot be read as text. Test for them with errors.Is.
var (
	ErrNotText = errors.New("the file is not plain text in UTF-8")
	// ErrCodePage means that the text is not valid UTF-8. Its actual code page cannot be detected.
	ErrCodePage = errors.New("some characters are in a legacy code page, such as Windows-1252: save the file as UTF-8")
)

// signatures lists the magic numbers of formats that users may pass by mistake instead of plain
// text.
var signatures = []struct{ begin, name string }{
	{"\xff\xfe\x00\x00", "UTF-32"},
	{"\x00\x00\xfe\xff", "UTF-32"},
	{"\x1f\x8b", "compressed by gzip"},
	{"PK\x03\x04", "a zip archive, such as a spreadsheet or word processor file"},
	{`{\rtf`, "rich text"},
}

const signatureBytesMax = 5

// A Reader converts text to UTF-8 without a byte order mark. It does not change line endings or
// validate UTF-8.
type Reader struct {
	in     *bufio.Reader
	detect func(*Reader) // inspects the first bytes; nil after the first Read
	order  binary.ByteOrder
	rest   []byte // decoded but not yet returned
	err    error
}

// NewReader returns a Reader for a text file. It returns the errors of in, and ErrNotText for a
// file in another format.
func NewReader(in io.Reader) *Reader {
	return &Reader{in: bufio.NewReader(in), detect: (*Reader).detectEncoding}
}

// NewDataReader returns a Reader for arbitrary data, which it passes through unchanged unless it
// starts with a byte order mark. It reads no more than it needs to detect the mark, so in can be a
// terminal.
func NewDataReader(in io.Reader) *Reader {
	return &Reader{in: bufio.NewReader(in), detect: (*Reader).skipBOM}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if r.detect != nil {
		r.detect(r)
		r.detect = nil
	}
	if r.order == nil && r.err == nil {
		return r.in.Read(p)
	}
	for len(r.rest) == 0 && r.err == nil {
		r.decode()
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// detectEncoding determines a file's encoding, and rejects known non-text formats. The files that
// the program reads all start with an ASCII character. A zero among the first two bytes therefore
// identifies UTF-16, even without a byte order mark.
func (r *Reader) detectEncoding() {
	// The error can be ignored: a short file yields fewer bytes, and a read error recurs on the
	// next read.
	head, _ := r.in.Peek(signatureBytesMax)
	for _, s := range signatures {
		if bytes.HasPrefix(head, []byte(s.begin)) {
			r.err = fmt.Errorf("%w but %s", ErrNotText, s.name)
			return
		}
	}
	switch r.skipBOM(); {
	case r.order != nil || len(head) < 2:
	case head[0] != 0 && head[1] == 0:
		r.order = binary.LittleEndian
	case head[0] == 0 && head[1] != 0:
		r.order = binary.BigEndian
	}
}

// skipBOM consumes a byte order mark, if there is one, and selects its encoding.
func (r *Reader) skipBOM() {
	for _, mark := range []struct {
		bytes string
		order binary.ByteOrder
	}{{"\xef\xbb\xbf", nil}, {"\xff\xfe", binary.LittleEndian}, {"\xfe\xff", binary.BigEndian}} {
		for n := 1; ; n++ {
			head, _ := r.in.Peek(n)
			if !bytes.Equal(head, []byte(mark.bytes[:n])) {
				break
			}
			if n == len(mark.bytes) {
				_, _ = r.in.Discard(n) // cannot fail after Peek
				r.order = mark.order
				return
			}
		}
	}
}

// decode converts the buffered UTF-16 code units to UTF-8, reading at least one character. It never
// splits a surrogate pair.
func (r *Reader) decode() {
	for first := true; first || r.in.Buffered() >= 4; first = false {
		unit, ok := r.unit()
		if !ok {
			return
		}
		char := rune(unit)
		if utf16.IsSurrogate(char) {
			low, ok := r.unit()
			if !ok {
				return
			}
			char = utf16.DecodeRune(char, rune(low))
		}
		r.rest = utf8.AppendRune(r.rest, char)
	}
}

func (r *Reader) unit() (uint16, bool) {
	var unit [2]byte
	if _, r.err = io.ReadFull(r.in, unit[:]); errors.Is(r.err, io.ErrUnexpectedEOF) {
		r.err = fmt.Errorf("%w but UTF-16 with a truncated last character", ErrNotText)
	}
	return r.order.Uint16(unit[:]), r.err == nil
}

// Decode returns a file's content as UTF-8 without a byte order mark.
func Decode(content []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(content))) }

// file is an open text file.
type file struct {
	*Reader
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
func lineAt(text []byte, offset int) int {
	before := text[:min(max(offset, 0), len(text))]
	return 1 + bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
}

// indexInvalidUTF8 returns the offset of the first invalid UTF-8 sequence, or -1.
func indexInvalidUTF8(text []byte) int {
	for at := 0; at < len(text); {
		char, size := utf8.DecodeRune(text[at:])
		if char == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
	return -1
}
