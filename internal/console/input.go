package console

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/internal/admin/timetext"
)

// input is the text of a form's field, as the user typed it. The page parses nothing, so that a
// mistake can't turn into 0 or "all" on its way here. Each method takes the name of the field, at
// which the page shows the error.
type input string

// UnmarshalJSON also accepts a number or an array of numbers, which don't come from a field.
func (in *input) UnmarshalJSON(data []byte) error {
	if data[0] == '"' || data[0] == 'n' {
		return json.Unmarshal(data, (*string)(in))
	}
	*in = input(strings.Trim(string(data), "[]"))
	return nil
}

// input returns a query parameter that has to be parsed.
func (c *call) input(name string) input { return input(c.text(name)) }

// searched returns the text by which a list is filtered, in lower case.
func (c *call) searched() string { return strings.ToLower(c.input("search").trimmed()) }

// fieldError returns an error that the page shows at a field.
func fieldError(field, format string, values ...any) error {
	return &problem{status: http.StatusBadRequest, Field: field, Text: fmt.Sprintf(format, values...)}
}

func (in input) trimmed() string { return strings.TrimSpace(string(in)) }

func (in input) isEmpty() bool { return in.trimmed() == "" }

// integer parses a whole number from least to most.
func (in input) integer(field string, least, most int64) (int64, error) {
	n, err := strconv.ParseInt(in.trimmed(), 10, 64)
	switch {
	case in.isEmpty():
		return 0, fieldError(field, "Enter a number.")
	case err != nil:
		return 0, fieldError(field, "Enter a whole number, not %.40q.", in)
	case n < least:
		return 0, fieldError(field, "The number must be at least %d, got %d.", least, n)
	case n > most:
		return 0, fieldError(field, "The number must be at most %d, got %d.", most, n)
	}
	return n, nil
}

// count parses a positive number. It returns -1, which selects the default, for an empty field.
func (in input) count(field string, most int64) (int64, error) {
	if in.isEmpty() {
		return -1, nil
	}
	return in.integer(field, 1, most)
}

func (in input) offset(field string) (int64, error) { return in.integer(field, 0, math.MaxInt64-1) }

// id parses the number of a node or partition.
func (in input) id(field string) (int32, error) {
	n, err := in.integer(field, 0, math.MaxInt32)
	return int32(n), err
}

// ids parses a list such as "0, 3, 7". Only an empty field gives an empty list.
func (in input) ids(field string) (ids []int32, err error) {
	for word := range strings.FieldsFuncSeq(string(in), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		var id int32
		if id, err = input(word).id(field); err != nil {
			break
		}
		ids = append(ids, id)
	}
	if err != nil || ids == nil && !in.isEmpty() {
		return nil, fieldError(field, "Enter numbers with commas between them, such as 1, 2, 3, not %.40q.", in)
	}
	return ids, nil
}

// partition parses the number of one of a topic's partitions.
func (in input) partition(field string, t kadm.TopicDetail) (int32, error) {
	index, err := in.id(field)
	if err != nil {
		return 0, err
	}
	return index, checkPartitions(field, t, index)
}

// partitionsOf parses a list of a topic's partitions.
func (c *call) partitionsOf(topic, field string, in input) ([]int32, error) {
	indexes, err := in.ids(field)
	if len(indexes) == 0 {
		return nil, err
	}
	t, err := c.topic(topic)
	if err != nil {
		return nil, err
	}
	slices.Sort(indexes)
	return slices.Compact(indexes), checkPartitions(field, t, indexes[len(indexes)-1])
}

func checkPartitions(field string, t kadm.TopicDetail, highest int32) error {
	if int(highest) >= len(t.Partitions) {
		return fieldError(field, "The topic has no partition %d. Its last one is %d.", highest, len(t.Partitions)-1)
	}
	return nil
}

// timeMs parses a time as the command line does, and returns it as a Unix time in milliseconds.
func (in input) timeMs(field string) (int64, error) {
	at, err := timetext.Parse(string(in))
	switch {
	case in.isEmpty():
		return 0, fieldError(field, "Enter a date and a time.")
	case err != nil:
		return 0, fieldError(field, "The time %.300s.", err)
	case at.UnixMilli() < 0: // Negative timestamps have special meanings in the protocol.
		return 0, fieldError(field, "The year must be 1970 or later, got %d.", at.Year())
	}
	return at.UnixMilli(), nil
}

// lines returns the lines that are not blank, without surrounding space.
func (in input) lines() (all []string) {
	for line := range strings.Lines(string(in)) {
		if line = strings.TrimSpace(line); line != "" {
			all = append(all, line)
		}
	}
	return all
}
