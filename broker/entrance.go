package broker

import (
	"net/netip"
	"time"

	"odradek/broker/acl"
	"odradek/broker/base/strset"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/secure"
)

// Entrance describes how a Kafka client in the node's own process connects to the cluster on behalf
// of a user, with that user's permissions.
type Entrance struct {
	Address     string  // host:port of this node
	Net         env.Net // encrypted if the listener uses TLS
	IsEncrypted bool
	// Mechanism is the user's SASL mechanism. It is empty if the listener does not use SASL.
	Mechanism string
	User      string // the name that appears in ACL principals
	// Expires is when the user's credentials expire. The zero time means never.
	Expires time.Time
	// Groups are the groups in the user's OAuth token.
	Groups strset.Set
}

// Entrance authenticates a user like [Broker.Identify], and returns how an in-process Kafka client
// can connect to the cluster as that user. If no client listener accepts the credentials, the error
// matches ErrUnauthenticated. A certificate alone is not enough, because the in-process client
// can't present the user's certificate.
func (b *Broker) Entrance(c Credentials) (Entrance, error) {
	admitted, err := b.admit(c, isEntrance)
	if err != nil {
		return Entrance{}, err
	}
	e := Entrance{Net: b.options.Env.Net, Mechanism: admitted.mechanism, User: admitted.identity.User, Expires: admitted.identity.Expires, Groups: admitted.identity.Groups}
	if encrypted := admitted.security.tls; encrypted != nil {
		e.Net, e.IsEncrypted = encrypted, true
		// Present the node's certificate only if the listener requires one, in which case admit has
		// verified the user's certificate. Otherwise connect without a certificate. Other nodes may
		// request one even if this node does not, and would then give the user the node's identity.
		if dialer, ok := encrypted.(secure.AnonymousDialer); ok && admitted.listener.TLS.ClientAuth != "required" {
			e.Net = dialer.WithoutCertificate()
		}
	}
	for _, own := range b.node.Listeners { // b.node.Listeners has the bound ports
		if own.Name == admitted.listener.Name {
			e.Address = own.AdvertisedAddress()
		}
	}
	return e, nil
}

// isEntrance reports whether an in-process Kafka client can use a listener on behalf of a user. The
// client can't present the user's certificate, so the listener must not derive the principal from a
// certificate.
func isEntrance(l config.Listener) bool { return l.SASL != nil || !asksForCertificate(l) }

// HostRuleBypassedBy returns a host-based ACL that a client would evade if its requests came from the
// address via, or nil; see [acl.Authorizer.HostRuleBypassedBy].
//
// An in-process Kafka client that acts for a user must check this, because brokers see the node's
// address instead of the user's.
func (b *Broker) HostRuleBypassedBy(client acl.Action, via netip.Addr) *metadata.ACL {
	if b.acls == nil {
		return nil
	}
	return b.acls.HostRuleBypassedBy(client, via)
}

// Logins lists the kinds of credentials that the client listeners accept.
type Logins struct {
	Password bool `json:"password"`
	Token    bool `json:"token"`
	None     bool `json:"none"` // some listener needs no credentials
}

// Logins returns the kinds of credentials that [Broker.Entrance] accepts from a client. It uses
// only the client's address from c.
func (b *Broker) Logins(c Credentials) (l Logins) {
	for _, listener := range b.clientListeners {
		if listener.SASL == nil {
			l.None = l.None || isEntrance(listener) && b.unmetCondition(listener, c.Host, false) == ""
			continue
		}
		for _, m := range listener.SASL.Mechanisms {
			l.Token = l.Token || m.Name == sasl.OAuthBearer
			l.Password = l.Password || m.Name != sasl.OAuthBearer
		}
	}
	return l
}
