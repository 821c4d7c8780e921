package cmdutil

import (
	"fmt"
	"time"

	"odradek/internal/admin/timetext"
)

// TimeForms describes the input of [ParseTime], for help texts and errors.
const TimeForms = timetext.Forms

// ParseTime parses the value of a flag with [timetext.Parse].
func ParseTime(flag, text string) (time.Time, error) {
	t, err := timetext.Parse(text)
	return t, OfFlag(flag, err)
}

// OfFlag puts a flag's name before an error that starts with "must be". It returns nil for nil.
func OfFlag(flag string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--%s %w", flag, err)
}
