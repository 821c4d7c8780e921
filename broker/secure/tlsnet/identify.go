package tlsnet

import (
	"context"
	"log/slog"

	"odradek/broker/env"
)

// legacyNamesLoggedMax limits how many legacy certificate names (see legacy.go) a listener logs. It
// also bounds the set that is kept to log each name only once.
const legacyNamesLoggedMax = 1000

// IdentifyCertificate implements env.CertificateIdentifier.
func (c *conn) IdentifyCertificate(ctx context.Context) (*env.CertificateUser, error) {
	if err := c.limitedHandshake(ctx); err != nil {
		return nil, err
	}
	certificates := c.ConnectionState().PeerCertificates
	if len(certificates) == 0 {
		return nil, nil
	}
	return c.net.userOf(certificates[0].RawSubject, c.material)
}

// OwnUser implements secure.SelfIdentifier.
func (n *Net) OwnUser() (*env.CertificateUser, error) {
	m := n.material()
	if len(m.client.Certificates) == 0 {
		return nil, nil
	}
	return n.userOf(m.client.Certificates[0].Leaf.RawSubject, m)
}

// userOf returns the user of a verified certificate's subject.
func (n *Net) userOf(subject []byte, m *material) (*env.CertificateUser, error) {
	subjectName, err := distinguishedName(subject)
	if err != nil {
		return nil, err
	}
	name, err := userOf(subjectName, m.rules)
	var legacy string
	if m.legacyNames {
		legacy = legacyName(subject, m.rules)
	}
	switch {
	case err != nil && legacy == "":
		return nil, err
	case err != nil:
		n.logLegacyName(slog.LevelWarn, legacy, "ssl.principal.mapping.rules work for a certificate only in the legacy "+
			"spelling; Kafka would reject it, so update the rules", "subject", subjectName, "error", err)
		return &env.CertificateUser{Name: legacy}, nil
	case legacy == name || legacy == "":
		return &env.CertificateUser{Name: name}, nil
	}
	n.logLegacyName(slog.LevelInfo, legacy, "earlier releases spelled a certificate's principal differently; ACLs, "+
		"super.users and quotas for both spellings apply", "principal", "User:"+name)
	return &env.CertificateUser{Name: name, LegacyName: legacy}, nil
}

// logLegacyName logs a message once per legacy name.
func (n *Net) logLegacyName(level slog.Level, legacy, message string, attributes ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.loggedNames[legacy] || len(n.loggedNames) >= legacyNamesLoggedMax {
		return
	}
	if n.loggedNames == nil {
		n.loggedNames = map[string]bool{}
	}
	n.loggedNames[legacy] = true
	n.logger.Log(context.Background(), level, message, append(attributes, "legacy", "User:"+legacy)...)
}
