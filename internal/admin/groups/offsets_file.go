package groups

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/textfile"
)

// ParseOffsets reads lines of GROUP,TOPIC,PARTITION,OFFSET, and returns the offsets by group. In a
// file without the first column, the group is "".
//
// It also accepts the variations that spreadsheets and editors produce: semicolons or tabs as
// separators, any line ends, trailing separators, padding, empty rows and a header. Errors name the
// line.
func ParseOffsets(content []byte) (map[string]kadm.Offsets, error) {
	decoded, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "").Replace(string(decoded))
	// A group ID may contain any of the separators, so try each, starting with the most frequent.
	// If all fail, return the error for the most frequent one.
	separators := []rune{',', ';', '\t'}
	slices.SortStableFunc(separators, func(a, b rune) int { return strings.Count(text, string(b)) - strings.Count(text, string(a)) })
	var first error
	for _, separator := range separators {
		offsets, err := parseOffsets(text, separator)
		if err == nil {
			return offsets, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// offsetsHeader matches a row of column names, joined by commas, or Excel's line "sep=;".
var offsetsHeader = regexp.MustCompile(`(?i)^((group,)?topic,partition,(new[-_ ])?offset|sep=.?)$`)

func parseOffsets(text string, separator rune) (map[string]kadm.Offsets, error) {
	rows := csv.NewReader(strings.NewReader(text))
	rows.Comma, rows.FieldsPerRecord = separator, -1
	// With tabs as separators, trimming leading white space would also skip empty fields.
	rows.TrimLeadingSpace = separator != '\t'
	file := offsetsFile{offsets: map[string]kadm.Offsets{}}
	for {
		fields, err := rows.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("line %d: %w", syntax.StartLine, syntax.Err)
		}
		if err != nil {
			return nil, err
		}
		if err := file.add(fields); err != nil {
			line, _ := rows.FieldPos(0)
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
	if len(file.offsets) == 0 {
		return nil, errors.New("the file has no offsets")
	}
	return file.offsets, nil
}

// offsetsFile collects the rows of a file.
type offsetsFile struct {
	offsets map[string]kadm.Offsets
	// columns is the number of fields in the first row: 4 with a group column, and 3 without. All
	// rows must have the same number. Otherwise, a missing or extra separator could make a row look
	// valid in the other format.
	columns int
}

func (f *offsetsFile) add(fields []string) error {
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	for len(fields) > 0 && fields[len(fields)-1] == "" {
		fields = fields[:len(fields)-1]
	}
	row := strings.Join(fields, ",")
	switch {
	case len(fields) == 0 || offsetsHeader.MatchString(row):
		return nil
	case !utf8.ValidString(row):
		return textfile.ErrCodePage
	case len(fields) != 3 && len(fields) != 4:
		return fmt.Errorf("expected GROUP,TOPIC,PARTITION,OFFSET or TOPIC,PARTITION,OFFSET, separated by commas, semicolons or tabs, got %.60q", row)
	case f.columns != 0 && len(fields) != f.columns:
		return fmt.Errorf("expected %d fields as in the lines before, got %d: %.60q", f.columns, len(fields), row)
	}
	f.columns = len(fields)
	group := ""
	if len(fields) == 4 {
		group, fields = fields[0], fields[1:]
	}
	topic := fields[0]
	if topic == "" {
		return errors.New("the topic is missing")
	}
	partition, err := strconv.ParseInt(fields[1], 10, 32)
	if err != nil || partition < 0 {
		return fmt.Errorf("the partition must be an integer between 0 and 2147483647, got %.60q", fields[1])
	}
	offset, err := strconv.ParseInt(fields[2], 10, 64)
	if err != nil {
		return fmt.Errorf("the offset must be a 64-bit integer without digit grouping, decimals or exponent, got %.60q", fields[2])
	}
	offsets := f.offsets[group]
	if earlier, ok := offsets.Lookup(topic, int32(partition)); ok && earlier.At != offset {
		return fmt.Errorf("%s-%d has offset %d here, and %d in an earlier line", topic, partition, offset, earlier.At)
	}
	offsets.AddOffset(topic, int32(partition), offset, -1)
	f.offsets[group] = offsets
	return nil
}
