package broker

import (
	"bytes"
	"maps"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/sasl"
)

// Applications open new connections at any time, and a Java client exits if a login fails. A rolling
// change of passwords therefore needs a time in which both work. SCRAM reveals the salt before the client
// proves its password, so that is possible only if the new credential keeps the old one's salt and
// iterations. `odradek user rotate` does that, while every other change takes effect immediately.

// formerAccounts holds the accounts of rotated passwords, which expire after sasl.PasswordGrace. It is
// replaced, never modified.
type formerAccounts map[metadata.ScramUser]sasl.Account

// after returns the former accounts after a change of the metadata.
func (f formerAccounts) after(before, now *metadata.Image, changed []metadata.ScramUser) formerAccounts {
	next := formerAccounts{}
	maps.Copy(next, f)
	maps.DeleteFunc(next, func(_ metadata.ScramUser, a sasl.Account) bool { return time.Now().After(a.Identity.Expires) })
	for _, user := range changed {
		old, current := before.Credential(user), now.Credential(user)
		switch {
		case old == nil || current == nil || old.Iterations != current.Iterations || !bytes.Equal(old.Salt, current.Salt):
			delete(next, user)
		case !bytes.Equal(old.StoredKey, current.StoredKey):
			next[user] = sasl.Account{Credential: sasl.Credential(*old), Identity: sasl.Identity{User: user.Name, Expires: time.Now().Add(sasl.PasswordGrace)}}
		}
	}
	return next
}

// applyUsers updates the users. A node that is still starting may be replaying rotations of long ago, and
// must not revive their passwords.
func (b *Broker) applyUsers(img *metadata.Image, delta *metadata.Delta) {
	select {
	case <-b.ready:
		if len(delta.ChangedUsers) > 0 {
			b.users.former.Store(new(b.users.former.Load().after(b.users.image.Load(), img, delta.ChangedUsers)))
		}
	default:
	}
	b.users.image.Store(img)
}
