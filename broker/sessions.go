package broker

import (
	"bytes"
	"slices"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
)

// reviewSessions ends the sessions whose credentials have changed. It runs after the users and the
// listeners have applied the image. Delegation tokens and PLAIN users are stored as configs.
func (b *Broker) reviewSessions(_ *metadata.Image, delta *metadata.Delta) {
	mayHoldCredentials := func(r metadata.ConfigResource) bool { return r.Type != metadata.ResourceTopic }
	if len(delta.ChangedUsers) == 0 && !slices.ContainsFunc(delta.Configs, mayHoldCredentials) {
		return
	}
	for _, g := range b.security {
		if g.server != nil {
			g.server.ReviewSessions()
		}
	}
}

// passwordExchange is a SCRAM or PLAIN exchange on a Kafka listener. It remembers the credential that
// the client has named.
type passwordExchange struct {
	sasl.Exchange
	user     string // empty until the client has named one
	validity func() sasl.Validity
	// nodeUser is the user with which this node logs in to the listener, or empty. Its sessions carry
	// the replication, and last until the nodes restart with their new password, as on the controller
	// listener (see nodeExchange.Revoked).
	nodeUser string
}

// newPasswordExchange starts an exchange for a SCRAM or PLAIN mechanism of a listener.
func (b *Broker) newPasswordExchange(mechanism string, g *listenerSecurity) sasl.Exchange {
	e := &passwordExchange{}
	if l, _ := g.current(); l.Name == b.node.InterBroker && l.Login != nil {
		e.nodeUser = l.Login.User
	}
	if number, isScram := scramNumbers[mechanism]; isScram {
		e.Exchange = sasl.NewScram(scramHashes[number], func(name string, isToken bool) (sasl.Account, bool) {
			account, known := b.users.accounts(number)(name, isToken)
			if isToken {
				e.validity = func() sasl.Validity { return b.users.tokenValidity(name) }
			} else {
				user := metadata.ScramUser{Name: name, Mechanism: number}
				e.user, e.validity = name, func() sasl.Validity { return b.users.validity(user, account.StoredKey) }
			}
			return account, known
		})
		return e
	}
	e.Exchange = sasl.NewPlain(func(user string) (string, bool) {
		password, known := g.plainPassword(user)
		e.user, e.validity = user, func() sasl.Validity { return g.plainValidity(user, password) }
		return password, known
	})
	return e
}

// Next implements sasl.Exchange. Its error names the user.
func (e *passwordExchange) Next(message []byte) ([]byte, error) {
	reply, err := e.Exchange.Next(message)
	if err != nil && e.user != "" {
		err = &sasl.LoginError{User: e.user, Err: err}
	}
	return reply, err
}

// Validity implements sasl.Reviewable.
func (e *passwordExchange) Validity() sasl.Validity {
	if e.nodeUser != "" && e.user == e.nodeUser {
		return sasl.Valid
	}
	return e.validity()
}

// validity returns the state of the credential that had storedKey. A user who has moved to another
// mechanism is treated like one with a new password.
func (u *users) validity(user metadata.ScramUser, storedKey []byte) sasl.Validity {
	img := u.image.Load()
	if current := img.Credential(user); current != nil && bytes.Equal(current.StoredKey, storedKey) {
		return sasl.Valid
	}
	if img.HasUser(user.Name) {
		return sasl.Replaced
	}
	return sasl.Withdrawn
}

func (u *users) tokenValidity(id string) sasl.Validity {
	if t, known := u.image.Load().Token(id); !known || t.Expired(time.Now()) {
		return sasl.Withdrawn
	}
	return sasl.Valid
}

// plainPassword returns the current password of one of the listener's PLAIN users.
func (g *listenerSecurity) plainPassword(user string) (password string, known bool) {
	l, _ := g.current()
	if i := slices.IndexFunc(l.SASL.Mechanisms, func(m config.Mechanism) bool { return m.Name == sasl.Plain }); i >= 0 {
		password, known = l.SASL.Mechanisms[i].Passwords[user]
	}
	return password, known
}

func (g *listenerSecurity) plainValidity(user, password string) sasl.Validity {
	switch current, known := g.plainPassword(user); {
	case !known:
		return sasl.Withdrawn
	case current != password:
		return sasl.Replaced
	}
	return sasl.Valid
}
