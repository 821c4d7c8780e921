package broker

import (
	"bytes"
	"maps"
	"slices"
	"sync/atomic"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/secure"
)

// nodeUsers decides which SCRAM credentials the controller listener accepts.
//
// The metadata is authoritative, but a node receives the metadata through this listener. So until a
// starting node has caught up, it looks for a user's credential in these sources, in order:
//
//  1. The node's own login (sasl.jaas.config). This lets the node rejoin if the nodes' credentials
//     were changed while it was down.
//  2. initial.scram.users, but only if the node started without any metadata, because it is new or
//     its disk was wiped.
//  3. The newest metadata that the node has. That includes the entries in its stored log, which
//     Raft applies only after an election. Using only the snapshot would accept users that have
//     since been deleted.
//
// Once the node has caught up, only the metadata counts, with one exception. A cluster that
// switched to SCRAM after it was created may never have stored the user that nodes log in with. So
// the node's own login stays valid as long as this process has never seen that user in the
// metadata.
type nodeUsers struct {
	own      metadata.ScramUser // the zero value if the node logs in by another mechanism
	ownLogin nodeCredential
	initial  map[metadata.ScramUser]nodeCredential
	stored   *metadata.Image // the metadata on disk at startup
	isNew    bool            // the disk had no metadata at startup
	state    atomic.Pointer[nodeUsersState]
	sessions secure.Sessions
}

// loginIterations is the SCRAM iteration count for the node's own login. It is the default of
// Kafka's tools.
const loginIterations = 8192

type nodeUsersState struct {
	image     *metadata.Image // the last one applied
	caughtUp  bool
	ownStored bool // some image contained the node's own user
}

type nodeCredential struct {
	sasl.Credential
	password string // known only if the credential comes from the configuration
}

// newNodeUsers returns the credential lookup for the controller listener. login is the node's own
// login. initial lists the users in initial.scram.users, and hashes holds their credentials. stored
// is the metadata on the node's disk.
func newNodeUsers(
	login *config.Login, initial []config.User, hashes map[metadata.ScramUser]metadata.ScramCredential,
	stored *metadata.Image, isNew bool,
) (*nodeUsers, error) {
	u := &nodeUsers{initial: map[metadata.ScramUser]nodeCredential{}, stored: stored, isNew: isNew}
	for _, each := range initial {
		user := metadata.ScramUser{Name: each.Name, Mechanism: scramNumbers[each.Mechanism]}
		u.initial[user] = nodeCredential{sasl.Credential(hashes[user]), each.Password}
	}
	if mechanism, isScram := scramNumbers[login.Mechanism]; isScram {
		u.own = metadata.ScramUser{Name: login.User, Mechanism: mechanism}
		if u.ownLogin = u.initial[u.own]; u.ownLogin.password != login.Password {
			credential, err := hashPassword(mechanism, login.Password, loginIterations)
			if err != nil {
				return nil, err
			}
			u.ownLogin = nodeCredential{credential, login.Password}
		}
	}
	u.state.Store(&nodeUsersState{image: metadata.NewImage(), ownStored: stored.Credential(u.own) != nil})
	return u, nil
}

// apply installs new metadata and closes the connections whose credentials it revokes. caughtUp is
// set if the image has everything that was committed before this process started. apply reports
// whether this is the first such image.
func (u *nodeUsers) apply(img *metadata.Image, delta *metadata.Delta, caughtUp bool) (first bool) {
	old := u.state.Load()
	u.state.Store(&nodeUsersState{
		image: img, caughtUp: old.caughtUp || caughtUp, ownStored: old.ownStored || img.Credential(u.own) != nil,
	})
	first = caughtUp && !old.caughtUp
	if first || len(delta.ChangedUsers) > 0 {
		u.sessions.CloseRevoked()
	}
	return first
}

// lookup returns the credential that is valid for a user now.
func (u *nodeUsers) lookup(user metadata.ScramUser) (nodeCredential, bool) {
	state := u.state.Load()
	img := state.image
	if !state.caughtUp {
		if user == u.own {
			return u.ownLogin, true
		}
		if credential, ok := u.initial[user]; ok && u.isNew {
			return credential, true
		}
		if u.stored.Version > img.Version {
			img = u.stored
		}
	}
	if credential := img.Credential(user); credential != nil {
		return nodeCredential{Credential: sasl.Credential(*credential)}, true
	}
	return u.ownLogin, user == u.own && !state.ownStored
}

// missing returns the names of the configured users that the metadata does not have.
func (u *nodeUsers) missing(img *metadata.Image) (names []string) {
	for _, user := range slices.SortedFunc(maps.Keys(u.initial), metadata.CompareScramUsers) {
		if img.Credential(user) == nil && user != u.own {
			names = append(names, user.Name)
		}
	}
	return slices.Compact(names)
}

// newExchange starts a SCRAM exchange. Delegation tokens are not accepted: a token acts for its
// owner on the Kafka listeners only.
func (u *nodeUsers) newExchange(mechanism int8) sasl.Exchange {
	e := &nodeExchange{users: u}
	e.Exchange = sasl.NewScram(scramHashes[mechanism], func(name string, isToken bool) (sasl.Account, bool) {
		var known bool
		e.user = metadata.ScramUser{Name: name, Mechanism: mechanism}
		e.used, known = u.lookup(e.user)
		return sasl.Account{Credential: e.used.Credential, Identity: sasl.Identity{User: name}}, known && !isToken
	})
	return e
}

// nodeExchange is a SCRAM exchange on the controller listener. It remembers the credential that the
// peer authenticated with, so that the connection can be closed if that credential is revoked.
type nodeExchange struct {
	sasl.Exchange
	users *nodeUsers
	user  metadata.ScramUser
	used  nodeCredential
}

// Revoked implements secure.Revocable. It reports whether the credential that this connection
// authenticated with has been deleted or changed.
//
// Connections that use the node's own user are never revoked, because the quorum runs on them.
// Closing them would stop the cluster before all nodes have received the credential change, and the
// change could then not be undone. These connections close when the node restarts with its new
// password.
func (e *nodeExchange) Revoked() bool {
	if e.user == e.users.own {
		return false
	}
	now, known := e.users.lookup(e.user)
	switch {
	case !known:
		return true
	case bytes.Equal(now.StoredKey, e.used.StoredKey):
		return false
	}
	// The keys can differ although the password is the same, because each node hashes the passwords
	// in its configuration with its own salt. So check the password itself, if it is known.
	return e.used.password == "" || !scramHashes[e.user.Mechanism].Proves(now.Credential, e.used.password)
}
