package sasl

import (
	"errors"
	"fmt"
	"strings"
)

// ErrUnverifiable means that a node can't tell whether a token is valid. Clients treat a rejection as
// final, so the connection is closed without a response, and they try again or use another node.
var ErrUnverifiable = errors.New("the node can't load the token signing keys")

// bearer implements OAUTHBEARER (RFC 7628), in which the client sends one message with a token:
//
//	n,[a=authzid],^Aauth=Bearer TOKEN^A[KEY=VALUE^A]…^A
//
// If the token is rejected, the server replies with a JSON error. The client acknowledges it with
// ^A, and the exchange then fails.
type bearer struct {
	check    func(token string) (*Identity, error)
	tokenErr error // why the token was rejected
	identity *Identity
}

// NewOAuthBearer starts an OAUTHBEARER exchange. check validates a token and returns its user and
// expiry.
func NewOAuthBearer(check func(token string) (*Identity, error)) Exchange {
	return &bearer{check: check}
}

func (b *bearer) Identity() *Identity { return b.identity }

// invalidToken is Kafka's reply to a rejected token.
const invalidToken = `{"status":"invalid_token"}`

// Next implements Exchange.
func (b *bearer) Next(message []byte) ([]byte, error) {
	if b.tokenErr != nil {
		return nil, fmt.Errorf("%w: %w", &Refusal{invalidToken}, b.tokenErr)
	}
	authorization, token, err := parseBearer(string(message))
	if err != nil {
		return nil, err
	}
	identity, err := b.check(token)
	if errors.Is(err, ErrUnverifiable) {
		return nil, err
	}
	if err != nil {
		b.tokenErr = err
		return []byte(invalidToken), nil
	}
	if authorization != "" && authorization != identity.User {
		return nil, &Refusal{"Authentication failed: Client requested an authorization id that is different from the token's principal name"}
	}
	b.identity = identity
	return nil, nil
}

func parseBearer(message string) (authorization, token string, err error) {
	header, pairs, found := strings.Cut(message, "\x01")
	parts := strings.SplitN(header, ",", 4)
	if !found || len(parts) != 3 || parts[0] != "n" || parts[2] != "" || parts[1] != "" && !strings.HasPrefix(parts[1], "a=") || !strings.HasSuffix(pairs, "\x01") {
		return "", "", errors.New("malformed message")
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		scheme, value, _ := strings.Cut(strings.TrimPrefix(pair, "auth="), " ")
		if strings.HasPrefix(pair, "auth=") && strings.EqualFold(scheme, "bearer") {
			token = value
		}
	}
	if token == "" {
		return "", "", errors.New("the message has no token")
	}
	return strings.TrimPrefix(parts[1], "a="), token, nil
}
