package cmdutil

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"odradek/broker/base/quote"
)

// Format is a value of --output.
type Format string

// Set implements pflag.Value.
func (f *Format) Set(text string) error {
	if text != "text" && text != "json" {
		return errors.New("must be text or json")
	}
	*f = Format(text)
	return nil
}

func (f *Format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *Format) Type() string { return "string" }

// OutputFlag adds --output, whose default is text.
func OutputFlag(flags *pflag.FlagSet, f *Format) {
	*f = "text"
	flags.Var(f, "output", "output format: text or json")
}

// Table writes rows of text in aligned columns.
type Table struct{ *tabwriter.Writer }

// NewTable starts a table with the given column headers. The caller must call Flush.
func NewTable(out io.Writer, columns ...string) Table {
	t := Table{tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)}
	fmt.Fprintln(t, strings.Join(columns, "\t"))
	return t
}

// cellEscaper escapes the characters that tabwriter treats as the end of a cell or line.
var cellEscaper = strings.NewReplacer("\t", `\t`, "\n", `\n`, "\v", `\v`, "\f", `\f`)

// Row writes a row. Empty strings and the number -1 mean unknown, and are shown as "-".
func (t Table) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = quote.Line(cellEscaper.Replace(fmt.Sprint(cell)))
		if _, isText := cell.(string); texts[i] == "" || !isText && texts[i] == "-1" {
			texts[i] = "-"
		}
	}
	fmt.Fprintln(t, strings.Join(texts, "\t"))
}

// escapingWriter escapes control characters and invalid UTF-8, so that untrusted text cannot alter
// or hide what a terminal shows.
type escapingWriter struct {
	out     io.Writer
	partial []byte // an incomplete UTF-8 sequence that the next write completes
}

// Escaped returns a writer for untrusted text. If out is a terminal, the writer escapes control
// characters. Otherwise, Escaped returns out unchanged.
func Escaped(out io.Writer) io.Writer {
	if file, ok := out.(*os.File); ok && IsTerminal(file) {
		return &escapingWriter{out: out}
	}
	return out
}

func (s *escapingWriter) Write(text []byte) (int, error) {
	all := append(s.partial, text...)
	safe := make([]byte, 0, len(all))
	for len(all) > 0 && utf8.FullRune(all) {
		r, size := utf8.DecodeRune(all)
		switch {
		case r == utf8.RuneError && size == 1, r < utf8.RuneSelf && unicode.IsControl(r) && r != '\n' && r != '\t':
			safe = fmt.Appendf(safe, `\x%02x`, all[0])
		case r >= utf8.RuneSelf && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)):
			safe = fmt.Appendf(safe, `\u%04x`, r)
		default:
			safe = append(safe, all[:size]...)
		}
		all = all[size:]
	}
	s.partial = bytes.Clone(all)
	if _, err := s.out.Write(safe); err != nil {
		return 0, err
	}
	return len(text), nil
}

// IsTerminal reports whether a file is a terminal. Other character devices, such as /dev/null, are
// not.
func IsTerminal(file *os.File) bool { return term.IsTerminal(int(file.Fd())) }

// ReadsTerminal reports whether in reads from a terminal.
func ReadsTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	return ok && IsTerminal(file)
}
