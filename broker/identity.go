package broker

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"net/netip"

	"odradek/broker/acl"
	"odradek/broker/base/strset"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/server"
)

// Credentials are what a client presents over a protocol other than Kafka's, such as HTTP. Fields
// that it does not present are empty.
type Credentials struct {
	User, Password string
	Token          string // as in OAUTHBEARER
	// Certificates is the chain that the client presented in its TLS handshake: concatenated DER,
	// leaf first. Each listener verifies it against its own trust store.
	Certificates string
	// Certified is the user name in the client's certificate, as derived by the port that received
	// the connection, such as the HTTP port. CertifiedLegacy is the name that earlier releases
	// derived from the same certificate; see [env.CertificateUser].
	Certified, CertifiedLegacy string
	// Host is the client's address, or the zero Addr if it is unknown. An unknown address never
	// counts as local.
	Host netip.Addr
}

// ErrUnauthenticated reports that no client listener accepts the credentials.
var ErrUnauthenticated = errors.New("unknown user or wrong password")

// Identity is an authenticated client.
type Identity struct {
	Principal acl.Principal
	// LegacyName is the user name that earlier releases derived from the client's certificate; see
	// [env.CertificateUser].
	LegacyName string
	// Groups are the groups in the client's OAuth token.
	Groups strset.Set
}

// Action returns an action of this client from an address, which is the zero Addr if it is unknown.
// The caller adds the operation and the resource.
func (i Identity) Action(host netip.Addr) acl.Action {
	return acl.Action{Principal: i.Principal, LegacyName: i.LegacyName, Groups: i.Groups, Host: host, HostHidden: !host.IsValid()}
}

// Identify authenticates a client that uses a non-Kafka protocol, such as HTTP. It returns the
// identity that the client would have on a Kafka client listener. The client's address,
// certificate, and password or token must all meet the conditions of that listener.
//
// A password or token is ignored if no listener requires one. If no listener requests certificates,
// Identify relies on the port that received the client's certificate to have verified it, and uses
// the name in c.Certified.
func (b *Broker) Identify(c Credentials) (Identity, error) {
	hasCertificate := c.Certified != "" || c.Certificates != ""
	if hasCertificate && !b.needsSASL(c) && !b.anyClientListener(asksForCertificate) && !b.isBlocked(c.Host) {
		return Identity{Principal: acl.Principal{Type: server.Anonymous.Type, Name: c.Certified}, LegacyName: c.CertifiedLegacy}, nil
	}
	admitted, err := b.admit(c, func(config.Listener) bool { return true })
	if err != nil {
		return Identity{}, err
	}
	return Identity{acl.Principal{Type: server.Anonymous.Type, Name: admitted.identity.User}, admitted.legacyName, admitted.identity.Groups}, nil
}

// clientListeners yields the security state and the current settings of each client listener.
func (b *Broker) clientListeners(yield func(*listenerSecurity, config.Listener) bool) {
	for _, g := range b.security {
		if listener, _ := g.current(); g.server != nil && !b.isInterBrokerOnly(listener) && !yield(g, listener) {
			return
		}
	}
}

// authenticateAt verifies a password or token against a listener, and returns the identity and the
// mechanism. If no mechanism accepts the credentials, the error matches ErrUnauthenticated, and
// includes the reason if a token was rejected. Other errors mean that they can't be verified now.
func (b *Broker) authenticateAt(g *listenerSecurity, l config.Listener, c Credentials) (who sasl.Identity, mechanism string, err error) {
	if c.Token != "" {
		_, tokens := g.current()
		if tokens == nil {
			return who, "", ErrUnauthenticated
		}
		identity, err := tokens.Check(c.Token)
		if errors.Is(err, sasl.ErrUnverifiable) {
			return who, "", sasl.ErrUnverifiable
		}
		if err != nil {
			return who, "", fmt.Errorf("%w: %w", ErrUnauthenticated, err)
		}
		return *identity, sasl.OAuthBearer, nil
	}
	err = ErrUnauthenticated
	for _, m := range l.SASL.Mechanisms {
		switch result := b.checkPassword(m, c); result {
		case nil:
			return sasl.Identity{User: c.User}, m.Name, nil
		case ErrTooManyLogins:
			err = result
		}
	}
	return who, "", err
}

// checkPassword returns nil if a mechanism accepts the user and password, and otherwise
// ErrUnauthenticated or ErrTooManyLogins.
func (b *Broker) checkPassword(m config.Mechanism, c Credentials) error {
	if expected, known := m.Passwords[c.User]; m.Name == sasl.Plain && known && subtle.ConstantTimeCompare([]byte(expected), []byte(c.Password)) == 1 {
		return nil
	}
	number, isScram := scramNumbers[m.Name]
	if !isScram {
		return ErrUnauthenticated
	}
	account, known := b.users.accounts(number)(c.User, false)
	if !known {
		return ErrUnauthenticated
	}
	user := metadata.ScramUser{Name: c.User, Mechanism: number}
	err := b.passwords.verify(user, account.Credential, c.Password, c.Host)
	if errors.Is(err, ErrUnauthenticated) && account.Former != nil {
		return b.passwords.verify(user, account.Former.Credential, c.Password, c.Host)
	}
	return err
}

// Authorize reports whether the cluster's ACLs allow an action. request is used for the audit log.
func (b *Broker) Authorize(action acl.Action, request acl.Request) bool {
	return b.acls == nil || !b.acls.StaleFor(action) && b.acls.Allows(action, request)
}

// Membership describes how Kafka clients in the node's own process connect to the cluster with the
// node's identity.
type Membership struct {
	Address string        // host:port of this node
	Net     env.Net       // encrypted if the inter-broker listener uses TLS
	Login   *config.Login // nil if that listener does not use SASL
}

// Membership returns the node's Membership, which is valid once the node is ready. A
// controller-only node returns the zero value.
func (b *Broker) Membership() Membership {
	if !b.node.Broker {
		return Membership{}
	}
	l := b.interBroker()
	return Membership{Address: l.AdvertisedAddress(), Net: b.membersNet, Login: l.Login}
}
