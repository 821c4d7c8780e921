// Package secure adds encryption and authentication to the connections of nodes and clients. It
// provides networks that wrap an env.Net, so that the code that dials and listens is unaware of
// them.
package secure

import (
	"log/slog"
	"time"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/sasl"
)

// TLSNet is a network of encrypted connections.
type TLSNet interface {
	env.Net
	// Set changes the settings for new connections. After an error, the old settings remain.
	Set(config.TLS) error
}

// Expirer is an optional interface of a TLSNet. Expires returns when the node's certificate
// expires; ok is false if there is no certificate.
type Expirer interface {
	Expires() (at time.Time, ok bool)
}

// ClientVerifier is an optional interface of a TLSNet that can verify a certificate which a client
// presented on another port.
type ClientVerifier interface {
	// VerifyClient returns the user for a chain of concatenated DER certificates, leaf first.
	// It fails if the network does not ask for client certificates, or would reject this chain.
	// The caller must have verified that the client has the private key.
	VerifyClient(chain []byte) (*env.CertificateUser, error)
}

// SelfIdentifier is an optional interface of a TLSNet that reports the user name of the node's own
// certificate.
type SelfIdentifier interface {
	// OwnUser returns the user that a listener with the same settings derives from the node's own
	// certificate, or nil if the node has none.
	OwnUser() (*env.CertificateUser, error)
}

// AnonymousDialer is an optional interface of a TLSNet that can connect without its certificate.
type AnonymousDialer interface {
	// WithoutCertificate returns the same network, except that it dials with no client certificate.
	WithoutCertificate() env.Net
}

// TokenChecker validates OAUTHBEARER tokens.
type TokenChecker interface {
	// Check validates a token and returns its user and expiry.
	Check(token string) (*sasl.Identity, error)
	// Start loads the issuer's keys in the background. before is the checker that this one
	// replaces, or nil. Its keys are used until the new ones have been loaded.
	Start(before TokenChecker)
}

// KeyLoader is an optional interface of a TokenChecker that keeps reloading the issuer's keys.
type KeyLoader interface {
	// MissingKeys returns why the checker has no keys and so can't verify any token, or nil.
	MissingKeys() error
	// Stop stops the reloading.
	Stop()
}

// OAuth is a function that creates a TokenChecker. Package oauth provides the implementation.
// Simulations use unsigned tokens instead.
type OAuth func(settings config.OAuth, logger *slog.Logger) (TokenChecker, error)

// TLS is a function that creates a TLSNet over another network. Package tlsnet provides the
// implementation. Simulations do not support TLS.
type TLS func(inner env.Net, settings config.TLS, logger *slog.Logger) (TLSNet, error)
