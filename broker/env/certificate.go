package env

import "context"

// CertificateUser is the user that a peer's verified TLS certificate identifies.
type CertificateUser struct {
	// Name is the certificate's subject in Java's format, after ssl.principal.mapping.rules has
	// been applied. It can be empty. The principal is then "User:", which is authenticated and
	// differs from User:ANONYMOUS.
	Name string
	// LegacyName is the user name that earlier releases derived from the same certificate. It is
	// empty if it would equal Name, or if legacy names are disabled. ACLs, super.users and quotas
	// that use the legacy name still apply, so callers must pass it on as acl.Action.LegacyName.
	LegacyName string
}

// CertificateIdentifier is a connection that starts with a handshake in which the peer may
// authenticate. Reads and writes block until the handshake is complete. A connection that wraps
// another one implements it by calling [IdentifyCertificate] on the inner connection.
type CertificateIdentifier interface {
	// IdentifyCertificate completes the handshake. It returns nil if the peer has no certificate.
	IdentifyCertificate(ctx context.Context) (*CertificateUser, error)
}

// IdentifyCertificate completes the handshake of conn, if it has one, and returns the user of the
// peer's verified certificate. Every listener must identify its peers with this function. Only a
// nil user is anonymous; an error means that the connection cannot be used.
func IdentifyCertificate(ctx context.Context, conn any) (*CertificateUser, error) {
	if conn, ok := conn.(CertificateIdentifier); ok {
		return conn.IdentifyCertificate(ctx)
	}
	return nil, nil
}
