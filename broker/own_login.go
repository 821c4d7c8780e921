package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"odradek/broker/config"
	"odradek/broker/env/room"
	"odradek/broker/secure"
)

// ErrLoginRejected means that a node starts, but can't use the controller port.
var ErrLoginRejected = errors.New("the controllers would reject this node")

// ownLoginTimeout bounds the login of CheckSecurity.
const ownLoginTimeout = time.Minute

// CheckSecurity returns the error with which Start would reject the settings by which nodes
// authenticate to each other, or one that wraps ErrLoginRejected. It only reads o.Env.Disk. It
// listens and connects on o.Env.Net, which should be in memory.
func CheckSecurity(o Options) error {
	b := newBroker(o)
	b.disk = room.NewDisk(o.Env.Disk)
	if err := b.openNetworks(); err != nil || b.hasPrivateController() {
		return err
	}
	check := b.checkOwnPrincipal
	if b.node.Voter {
		check = b.logInToSelf
	}
	if err := check(); err != nil {
		return fmt.Errorf("%w on listener %s: %w", ErrLoginRejected, b.node.Quorum.Name, err)
	}
	return nil
}

// logInToSelf connects to this node's controller port, as the node does once it runs.
func (b *Broker) logInToSelf() error {
	address := b.node.Quorum.AdvertisedAddress()
	if i := slices.IndexFunc(b.node.Voters, func(v config.Voter) bool { return v.ID == b.node.ID }); i >= 0 {
		address = b.node.Voters[i].Address
	}
	listener, err := b.quorumNet.Listen(address)
	if err != nil {
		return err
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(context.Background(), ownLoginTimeout)
	defer cancel()
	admitted := make(chan error, 1)
	go func() { admitted <- readFirstByte(ctx, listener) }()
	conn, err := b.quorumNet.Dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, _ = conn.Write([]byte{0}) // The listener's error has the reason for a failure.
	return <-admitted
}

// readFirstByte accepts a connection and reads from it, which authenticates and authorizes the peer.
func readFirstByte(ctx context.Context, listener net.Listener) error {
	conn, err := listener.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	_, err = conn.Read(make([]byte, 1))
	return err
}

// checkOwnPrincipal is for a node without a controller port, whose settings need not include what
// verifies its login. It assumes that the controllers have the same super.users.
func (b *Broker) checkOwnPrincipal() error {
	var names []string
	if login := b.node.Quorum.Login; login != nil {
		names = []string{login.User}
	} else if network, ok := b.security[0].tls.(secure.SelfIdentifier); ok && !isAnonymous(b.node.Quorum) {
		user, err := network.OwnUser()
		if user == nil {
			return err
		}
		names = slices.DeleteFunc([]string{user.Name, user.LegacyName}, func(name string) bool { return name == "" })
	}
	if len(names) > 0 && !slices.ContainsFunc(names, b.isNode) {
		return fmt.Errorf("user %q is not in super.users", names[0])
	}
	return nil
}
