package sasl

import (
	"errors"
	"time"

	"odradek/broker/base/strset"
)

// The names of the mechanisms in SaslHandshake.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

// Mechanism is a SASL mechanism that is enabled on a listener.
type Mechanism struct {
	Name string
	// Begin starts an exchange.
	Begin func() Exchange
	// SessionMax is the time after which a client must re-authenticate (connections.max.reauth.ms).
	// 0 means no limit.
	SessionMax time.Duration
}

// Exchange is the server side of one SASL exchange.
type Exchange interface {
	// Next processes the client's next message and returns the server's reply. An error ends the
	// exchange. The client sees the text of a *Refusal, but only a generic message for any other
	// error.
	Next(message []byte) (answer []byte, err error)
	// Identity returns the authenticated identity, or nil until the exchange is complete.
	Identity() *Identity
}

// Identity is the authenticated identity of a client.
type Identity struct {
	User string
	// ByToken reports whether the client authenticated with a delegation token.
	ByToken bool
	// Expires is when the client's credential expires, or zero if it never does.
	Expires time.Time
	// Groups are the user's groups according to an OAuth token. Other mechanisms have none.
	Groups strset.Set
}

// Refusal is an error whose text may be sent to the client. It does not reveal whether a user
// exists.
type Refusal struct{ Text string }

func (r *Refusal) Error() string { return r.Text }

// errCredentials means that the user does not exist or the password is wrong. Clients are not told
// which.
var errCredentials = errors.New("unknown user or wrong password")
