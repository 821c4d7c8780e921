// Package errorcode converts the error code and message of a Kafka response to an error.
package errorcode

import "github.com/twmb/franz-go/pkg/kerr"

type described struct {
	code    *kerr.Error
	message string
}

func (e described) Error() string { return e.code.Message + ": " + e.message }

func (e described) Unwrap() error { return e.code }

// Err returns an error that wraps the *kerr.Error of a code, or nil for the code 0. The broker's
// message, if there is one, replaces the code's generic description.
func Err(code int16, message *string) error {
	if code == 0 || message == nil || *message == "" {
		return kerr.ErrorForCode(code)
	}
	return described{kerr.TypedErrorForCode(code), *message}
}
