package broker

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/protocol/clientload"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/server"
)

// admission is the result of authenticating a client of a non-Kafka protocol, such as HTTP. It
// holds the Kafka listener whose rules accepted the client, and the client's identity on that
// listener.
type admission struct {
	security  *listenerSecurity
	listener  config.Listener
	identity  sasl.Identity
	mechanism string // empty if the listener does not use SASL
	// legacyName is the name that earlier releases derived from the client's certificate (see
	// env.CertificateUser).
	legacyName string
}

// ConditionError reports that a client was rejected because of its address or its certificate,
// regardless of its password. It matches [ErrUnauthenticated].
type ConditionError struct {
	Listener string
	// Condition describes the requirement that the client did not meet. It is phrased to follow the
	// listener's name, as in "accepts no connections from this address".
	Condition string
}

// Error implements error.
func (e *ConditionError) Error() string { return "listener " + e.Listener + " " + e.Condition }

// Unwrap returns [ErrUnauthenticated].
func (e *ConditionError) Unwrap() error { return ErrUnauthenticated }

// admit authenticates a client of a non-Kafka protocol, such as HTTP, by finding a Kafka client
// listener that would accept its credentials. Only listeners for which usable returns true are
// considered. Every such protocol must use admit for this decision.
//
// A password or token takes precedence over a certificate, and a certificate takes precedence over
// anonymous access. A client with a wrong password or token is rejected, even if it could connect
// by certificate or anonymously.
func (b *Broker) admit(c Credentials, usable func(config.Listener) bool) (admission, error) {
	var certified, anonymous *admission
	var unmet, rejected error
	needsSASL := b.needsSASL(c)
	for g, l := range b.clientListeners {
		if !usable(l) || needsSASL != (l.SASL != nil) {
			continue
		}
		user := g.verifyCertificates(c.Certificates)
		if condition := b.unmetCondition(l, c.Host, user != nil); condition != "" {
			unmet = &ConditionError{l.Name, condition}
			continue
		}
		switch {
		case needsSASL:
			identity, mechanism, err := b.authenticateAt(g, l, c)
			if err == nil {
				return admission{security: g, listener: l, identity: identity, mechanism: mechanism}, nil
			}
			if rejected == nil || rejected == ErrUnauthenticated || err == sasl.ErrUnverifiable { // keep the more specific error
				rejected = err
			}
		case user != nil:
			certified = cmp.Or(certified, &admission{security: g, listener: l, identity: sasl.Identity{User: user.Name}, legacyName: user.LegacyName})
		default:
			anonymous = cmp.Or(anonymous, &admission{security: g, listener: l, identity: sasl.Identity{User: server.Anonymous.Name}})
		}
	}
	if admitted := cmp.Or(certified, anonymous); admitted != nil {
		return *admitted, nil
	}
	if rejected == ErrUnauthenticated && c.Token == "" {
		b.countFailedLogin(c)
	}
	return admission{}, cmp.Or(rejected, unmet, ErrUnauthenticated)
}

// countFailedLogin reports a wrong password to doctor and the metrics, as a Kafka listener does.
func (b *Broker) countFailedLogin(c Credentials) {
	r := clientload.Rejection{Reason: clientload.FailedLogin, User: c.User, Host: "an unknown address"}
	if c.Host.IsValid() {
		r.Host = c.Host.String()
	}
	b.clients.Rejections.Add(r, time.Now())
}

// unmetCondition returns the reason why a client can't connect to a listener, or "" if it can.
func (b *Broker) unmetCondition(l config.Listener, host netip.Addr, hasCertificate bool) string {
	switch {
	case l.IsLocal() && !host.IsLoopback():
		return "accepts only clients on the node's own machine, and none behind a proxy"
	case b.isBlocked(host):
		return "accepts no connections from this address (max.connections.per.ip)"
	case l.TLS != nil && l.TLS.ClientAuth == "required" && !hasCertificate:
		return "requires a client certificate that it trusts; the HTTP port asks for one with https:// and listener.name.http.ssl.client.auth"
	}
	return ""
}

// isBlocked reports whether the connection limit for a client address is zero. Kafka operators use
// such limits as allow lists and deny lists. If the client's address is unknown, the client is
// blocked if any address has a limit of zero.
func (b *Broker) isBlocked(host netip.Addr) bool {
	_, limit, overrides := b.layers(b.controller.Image()).ConnectionLimits()
	if own, ok := overrides[host.String()]; ok {
		limit = own
	}
	return limit == 0 || !host.IsValid() && slices.Contains(slices.Collect(maps.Values(overrides)), 0)
}

// verifyCertificates returns the user that the listener derives from a certificate chain, or nil if
// the listener does not ask for certificates or does not accept this one.
func (g *listenerSecurity) verifyCertificates(chain string) *env.CertificateUser {
	verifier, ok := g.tls.(secure.ClientVerifier)
	if !ok || chain == "" {
		return nil
	}
	user, err := verifier.VerifyClient([]byte(chain))
	if err != nil {
		return nil
	}
	return user
}

// needsSASL reports whether credentials must be checked by SASL. That is the case if they include a
// password or token, and any client listener uses SASL.
func (b *Broker) needsSASL(c Credentials) bool {
	return (c.User != "" || c.Token != "") && b.anyClientListener(func(l config.Listener) bool { return l.SASL != nil })
}

func asksForCertificate(l config.Listener) bool { return l.TLS != nil && l.TLS.ClientAuth != "none" }

func (b *Broker) anyClientListener(matches func(config.Listener) bool) bool {
	for _, l := range b.clientListeners {
		if matches(l) {
			return true
		}
	}
	return false
}
