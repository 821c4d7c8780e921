package cmdutil

import (
	"errors"
	"fmt"
	"io"
)

// ExitError makes a command exit with a specific code instead of the default of 2 for errors.
// Message is printed if it is not empty.
type ExitError struct {
	Code    int
	Message string
}

func (e ExitError) Error() string { return e.Message }

// ReportError prints a command's error and returns the process's exit code. hint returns advice to
// append to the message, or an empty string.
func ReportError(out io.Writer, err error, hint func(error) string) int {
	if err == nil {
		return 0
	}
	if exit, ok := errors.AsType[ExitError](err); ok {
		if exit.Message != "" {
			fmt.Fprintln(out, "odradek: "+exit.Message)
		}
		return exit.Code
	}
	fmt.Fprintf(out, "odradek: %v%s\n", err, hint(err))
	return 2
}
