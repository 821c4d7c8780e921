package sasl

import "time"

// PasswordGrace is how long a session outlasts its password, so that applications can move to the
// new one in a rolling restart.
const PasswordGrace = 10 * time.Minute

// Validity is the current state of the credential with which a client has authenticated.
type Validity int8

// The states of a credential.
const (
	Valid     Validity = iota
	Replaced           // the user has another password
	Withdrawn          // the user or token no longer exists
)

// Reviewable is an optional interface of an Exchange whose credential can change.
type Reviewable interface {
	// Validity returns the state of the completed exchange's credential. It must not block, and must
	// be safe for concurrent use.
	Validity() Validity
}

// LoginError is the failure of an exchange in which the client has named a user.
type LoginError struct {
	User string
	Err  error
}

func (e *LoginError) Error() string { return e.Err.Error() }
func (e *LoginError) Unwrap() error { return e.Err }

// SaltTag is a tagged field of DescribeUserScramCredentials. If the request has it, each credential in
// the response has it too, with the salt. A salt is no secret: SCRAM reveals it before a login.
const SaltTag = 0x736c74
