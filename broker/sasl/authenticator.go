package sasl

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Errors that close the connection. Test with errors.Is.
var (
	// ErrUnauthenticated means that a request arrived before the client had authenticated.
	ErrUnauthenticated = errors.New("request before authentication")
	// ErrExpired means that the client did not re-authenticate in time.
	ErrExpired = errors.New("session expired: the client did not authenticate again")
	// ErrFailed means that the client could not authenticate.
	ErrFailed = errors.New("authentication failed")
)

// reauthIntervalMin is the minimum time between two re-authentications. If a client starts one
// sooner, its handshake is handled as an ordinary request, which gets ILLEGAL_SASL_STATE.
const reauthIntervalMin = time.Second

// Authenticator runs the SASL authentication of one connection. It is not safe for concurrent use.
type Authenticator struct {
	mechanisms []Mechanism

	mechanism  *Mechanism // of the current or last exchange
	exchange   Exchange   // nil if none is in progress
	bare       bool       // the exchange's messages have no Kafka header
	rejection  string     // if not empty, why the exchange must fail
	identity   *Identity  // nil until the client has authenticated
	credential Reviewable // of identity; nil if it can't change
	sessionEnd time.Time  // zero if the session never expires
	lastReauth time.Time  // start of the last re-authentication
}

// NewAuthenticator returns an Authenticator for a new connection.
func NewAuthenticator(mechanisms []Mechanism) *Authenticator {
	return &Authenticator{mechanisms: mechanisms}
}

// Identity returns the authenticated identity, or nil if the client has not authenticated yet.
func (a *Authenticator) Identity() *Identity { return a.identity }

// Credential returns the credential of the authenticated identity, or nil if it can't change.
func (a *Authenticator) Credential() Reviewable { return a.credential }

// InProgress returns the mechanism of the exchange in progress, or "" if there is none.
func (a *Authenticator) InProgress() string {
	if a.exchange == nil {
		return ""
	}
	return a.mechanism.Name
}

// WantsBare reports whether the next frame is a SASL message without a Kafka header, which must be
// passed to AnswerBare.
func (a *Authenticator) WantsBare() bool { return a.exchange != nil && a.bare }

// Takes reports whether a request with this API key is part of authentication and must be passed to
// Answer. After an error, the request must not be handled and the connection must be closed. now is
// called only if the session can expire.
func (a *Authenticator) Takes(key int16, now func() time.Time) (bool, error) {
	handshake := key == kmsg.SASLHandshake.Int16()
	switch {
	case a.exchange != nil:
		if key != kmsg.SASLAuthenticate.Int16() && key != kmsg.ApiVersions.Int16() && !handshake {
			return false, errDuringExchange(key)
		}
		return true, nil
	case a.identity == nil:
		if !handshake && key != kmsg.ApiVersions.Int16() {
			return false, fmt.Errorf("%w: API key %d", ErrUnauthenticated, key)
		}
		return handshake, nil
	case a.sessionEnd.IsZero():
		return false, nil
	}
	at := now()
	if handshake && at.Sub(a.lastReauth) >= reauthIntervalMin {
		a.lastReauth = at
		return true, nil
	}
	if at.After(a.sessionEnd) {
		return false, ErrExpired
	}
	return false, nil
}

func errDuringExchange(key int16) error {
	return fmt.Errorf("%w: API key %d during a SASL exchange", ErrUnauthenticated, key)
}

// Answer handles a request for which Takes returned true. After an error, the caller must close the
// connection. It sends the response first, unless the error is ErrUnverifiable.
func (a *Authenticator) Answer(req kmsg.Request, now time.Time) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.ApiVersionsRequest:
		resp := kmsg.NewPtrApiVersionsResponse()
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, errDuringExchange(req.Key())
	case *kmsg.SASLHandshakeRequest:
		return a.handshake(req)
	}
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	challenge, err := a.next(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, now)
	if err != nil {
		text := a.clientMessage(err)
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, &text
		return resp, fmt.Errorf("%w: %s: %w", ErrFailed, a.mechanism.Name, err)
	}
	resp.SASLAuthBytes = append([]byte{}, challenge...) // never null
	if a.exchange == nil && !a.sessionEnd.IsZero() {
		resp.SessionLifetimeMillis = max(a.sessionEnd.Sub(now).Milliseconds(), 0)
	}
	return resp, nil
}

// AnswerBare handles a SASL message without a Kafka header. After an error, the caller must close
// the connection without a response.
func (a *Authenticator) AnswerBare(message []byte, now time.Time) ([]byte, error) {
	challenge, err := a.next(message, now)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrFailed, a.mechanism.Name, err)
	}
	return challenge, nil
}

func (a *Authenticator) handshake(req *kmsg.SASLHandshakeRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	if a.exchange != nil {
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, errDuringExchange(req.Key())
	}
	for _, m := range a.mechanisms {
		resp.SupportedMechanisms = append(resp.SupportedMechanisms, m.Name)
	}
	at := slices.Index(resp.SupportedMechanisms, req.Mechanism)
	if at < 0 {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return resp, fmt.Errorf("%w: mechanism %q is not enabled", ErrFailed, req.Mechanism)
	}
	if a.identity != nil && a.mechanism.Name != req.Mechanism {
		a.rejection = fmt.Sprintf("SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'", req.Mechanism, a.mechanism.Name)
	}
	a.mechanism = &a.mechanisms[at]
	a.exchange, a.bare = a.mechanisms[at].Begin(), req.Version == 0
	return resp, nil
}

// next passes a message to the mechanism, and records the identity when the exchange is complete.
func (a *Authenticator) next(message []byte, now time.Time) ([]byte, error) {
	if a.rejection != "" {
		return nil, &Refusal{a.rejection}
	}
	challenge, err := a.exchange.Next(message)
	if err != nil {
		return nil, err
	}
	identity := a.exchange.Identity()
	if identity == nil {
		return challenge, nil
	}
	if a.identity != nil && a.identity.User != identity.User {
		return nil, &Refusal{fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", a.identity.User, identity.User)}
	}
	a.credential, _ = a.exchange.(Reviewable)
	a.exchange, a.identity = nil, identity
	a.sessionEnd = identity.Expires
	if limit := a.mechanism.SessionMax; limit > 0 && (a.sessionEnd.IsZero() || now.Add(limit).Before(a.sessionEnd)) {
		a.sessionEnd = now.Add(limit)
	}
	return challenge, nil
}

// clientMessage returns the text for err that may be sent to the client.
func (a *Authenticator) clientMessage(err error) string {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Text
	}
	during := "authentication"
	if a.identity != nil {
		during = "re-authentication"
	}
	return "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + a.mechanism.Name
}
