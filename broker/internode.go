package broker

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/config"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/private"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/server"
)

// openNetworks creates the networks on which this node connects to other nodes, with the encryption
// and authentication that their listeners require. It fails if other nodes would reject this one.
func (b *Broker) openNetworks() error {
	if err := b.openNodeNetworks(); err != nil {
		return err
	}
	return b.checkOwnCertificates()
}

func (b *Broker) openNodeNetworks() error {
	var err error
	if b.users, err = newUsers(b.options.Static.InitialUsers(), b.node.Tokens.Secret); err != nil {
		return err
	}
	if b.quorumNet, err = b.openQuorumNet(); err != nil || !b.node.Broker {
		return err
	}
	listener := b.interBroker()
	network, encrypted, err := b.network(listener)
	if err != nil {
		return fmt.Errorf("listener %s: %w", listener.Name, err)
	}
	b.trackSecurity(listener, nil, encrypted)
	b.nodesNet, b.membersNet = b.withLogin(network, listener), network
	return nil
}

func (b *Broker) withLogin(network env.Net, l config.Listener) env.Net {
	if l.Login == nil {
		return network
	}
	return secure.WithLogin(network, *l.Login, private.Login.ClientID(b.node.ID))
}

// openQuorumNet creates the network of the controller port. A connection to that port has full
// control of the cluster: requests on it are not authorized individually, because the broker that
// forwards them has already done that. So a secure.Door authorizes each connection as a whole,
// before any byte reaches the controller.
func (b *Broker) openQuorumNet() (env.Net, error) {
	l := b.node.Quorum
	if b.hasPrivateController() {
		l = standaloneListener()
	}
	network, encrypted, err := b.network(l)
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", l.Name, err)
	}
	if !b.hasPrivateController() { // a private controller listener has no dynamic settings
		b.trackSecurity(l, nil, encrypted)
	}
	network = b.withLogin(network, l)
	if l.Protocol == config.Plaintext && b.isNode("") {
		return network, nil // every connection would be admitted
	}
	door, err := b.newDoor(l)
	if err != nil {
		return nil, err
	}
	return secure.WithDoor(network, door), nil
}

// hasPrivateController reports whether the node is standalone and has no configured controller
// listener.
func (b *Broker) hasPrivateController() bool { return b.isStandalone() && b.node.Controller == nil }

// newDoor returns the access check for connections to the controller port. It returns an error if
// the check would reject the cluster's own nodes.
func (b *Broker) newDoor(l config.Listener) (secure.Door, error) {
	logger := b.loggers.Logger("controller")
	door := secure.Door{
		Admits: b.isNode, AdmitsEmptyName: b.isNodePrincipal(server.Principal{Type: server.Anonymous.Type}),
		Logger: logger, Refused: &b.metrics.nodesRejected,
	}
	switch {
	case b.hasPrivateController():
		door.Admits = func(string) bool { return true }
	case l.Login != nil && !b.isNode(l.Login.User):
		logger.Warn("this node's user is not in super.users: nodes that log in with it can't use the controller listener",
			"listener", l.Name, "principal", "User:"+l.Login.User)
	case isAnonymous(l) && !b.isNode(""):
		if !b.isOnlyNode() {
			return door, fmt.Errorf("controller listener %s is %s: %w", l.Name, l.Protocol, errAnonymousNodes)
		}
		door.AdmitsSelf = true
		logger.Warn("no other node can join this one", "listener", l.Name, "reason", errAnonymousNodes)
	}
	if l.SASL == nil {
		return door, nil
	}
	return door, b.addMechanisms(&door, l)
}

var errAnonymousNodes = errors.New("nodes are User:ANONYMOUS on the controller listener, and with ACLs " +
	"only super.users may use it, because the quorum forms before any ACL is known. Either make nodes " +
	"authenticate (SASL, or SSL with ssl.client.auth=required, in listener.security.protocol.map) and " +
	"add their principal to super.users; `odradek secure` and `odradek cluster up --secure` set that up. " +
	"Or add User:ANONYMOUS to super.users, which gives full control to everyone who can reach this " +
	"port or another listener without authentication")

// isAnonymous reports whether every peer of a listener is User:ANONYMOUS.
func isAnonymous(l config.Listener) bool {
	return l.SASL == nil && (l.TLS == nil || l.TLS.ClientAuth == "none")
}

// isOnlyNode reports whether both the configuration and the stored metadata describe a cluster of
// just this node.
func (b *Broker) isOnlyNode() bool {
	n := &b.node
	if !n.Broker || !n.Voter || len(n.Voters)+len(n.Bootstrap) > 1 {
		return false
	}
	if len(n.Bootstrap) == 1 && !isAddressOf(n.Controller, n.Bootstrap[0]) {
		return false
	}
	_, members, _ := controller.StoredMetadata(b.disk, n.MetadataDir) // controller.Open reports damage
	return members <= 1
}

// isAddressOf reports whether host:port refers to a listener of this node. It does no DNS lookup.
func isAddressOf(l *config.Listener, address string) bool {
	host, port, _ := net.SplitHostPort(address)
	local := config.Listener{Host: host}.IsLocal() && (l.IsLocal() || l.AnyHost())
	return address == l.Address() || address == l.AdvertisedAddress() || local && port == strconv.Itoa(int(l.Port))
}

// addMechanisms adds the SASL mechanisms of a listener to door.
func (b *Broker) addMechanisms(door *secure.Door, l config.Listener) error {
	door.FailureDelay = l.SASL.FailureDelay
	for _, m := range l.SASL.Mechanisms {
		if m.Name == sasl.OAuthBearer {
			continue // nodes have no tokens
		}
		newExchange := func() sasl.Exchange {
			return sasl.NewPlain(func(user string) (string, bool) {
				password, known := m.Passwords[user]
				return password, known
			})
		}
		if number, isScram := scramNumbers[m.Name]; isScram {
			if err := b.openNodeUsers(l); err != nil {
				return err
			}
			door.Sessions = &b.nodeUsers.sessions
			newExchange = func() sasl.Exchange { return b.nodeUsers.newExchange(number) }
		}
		door.Mechanisms = append(door.Mechanisms, sasl.Mechanism{Name: m.Name, Begin: newExchange})
	}
	return nil
}

// openNodeUsers sets b.nodeUsers, unless it is set already.
func (b *Broker) openNodeUsers(l config.Listener) (err error) {
	if b.nodeUsers != nil {
		return nil
	}
	// Errors are left to controller.Open, which reports a damaged log. Here it only matters that a
	// node with an unreadable log is not treated as new.
	stored, _, unreadable := controller.StoredMetadata(b.disk, b.node.MetadataDir)
	isNew := unreadable == nil && stored.ClusterID == ""
	b.nodeUsers, err = newNodeUsers(l.Login, b.options.Static.InitialUsers(), b.users.initial, stored, isNew)
	return err
}

// followNodeUsers applies changes of SCRAM users to the controller listener.
func (b *Broker) followNodeUsers(img *metadata.Image, delta *metadata.Delta) {
	if b.nodeUsers == nil || !b.nodeUsers.apply(img, delta, b.isRegisteredIn(img)) {
		return
	}
	logger := b.loggers.Logger("controller")
	if names := b.nodeUsers.missing(img); len(names) > 0 {
		logger.Warn("initial.scram.users has users that the cluster does not have: remove them from it, "+
			"or create those of nodes with `odradek user --add`", "users", strings.Join(names, ","))
	}
	if own := b.nodeUsers.own; own.Name != "" && img.Credential(own) == nil {
		logger.Warn("the cluster does not have the user that this node logs in with: create it with "+
			"`odradek user --add`, or change the controller listener's sasl.jaas.config", "user", own.Name)
	}
}

// standaloneListener returns the controller listener of a standalone node. Its password is random
// and stays in this process, so other programs on the machine can't use the listener.
func standaloneListener() config.Listener {
	const self = "self"
	password := rand.Text()
	return config.Listener{
		Name: "CONTROLLER", Protocol: config.SASLPlaintext, Login: &config.Login{Mechanism: sasl.Plain, User: self, Password: password},
		SASL: &config.SASL{Mechanisms: []config.Mechanism{{Name: sasl.Plain, Passwords: map[string]string{self: password}}}},
	}
}

// isNode reports whether a user may act as a node. The anonymous user is "".
func (b *Broker) isNode(user string) bool {
	principal := server.Anonymous
	if user != "" {
		principal.Name = user
	}
	return b.isNodePrincipal(principal)
}

// isNodePrincipal reports whether a principal may use the controller port. If ACLs are enabled,
// only super users may. The ACLs themselves can't be used: they are part of the metadata, and a
// node receives the metadata through this port. Kafka's authorizer also admits only super users
// until it has loaded the metadata.
func (b *Broker) isNodePrincipal(principal server.Principal) bool {
	if b.node.Access.Authorizer == "" {
		return true
	}
	return slices.Contains(config.SplitPrincipals(b.node.Access.SuperUsers), principal.String())
}
