package broker

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
)

// scramHashes maps the metadata's SCRAM mechanism codes to their hash functions.
var scramHashes = map[int8]sasl.Hash{metadata.ScramSHA256: sasl.SHA256, metadata.ScramSHA512: sasl.SHA512}

// scramNumbers maps SCRAM mechanism names to their codes in the metadata.
var scramNumbers = map[string]int8{sasl.ScramSHA256: metadata.ScramSHA256, sasl.ScramSHA512: metadata.ScramSHA512}

// users looks up SCRAM credentials.
type users struct {
	image atomic.Pointer[metadata.Image] // the latest image
	// initial holds the users with which a new cluster is bootstrapped.
	initial map[metadata.ScramUser]metadata.ScramCredential
	secret  string // signs delegation tokens; "" if they are disabled
}

func newUsers(initial []config.User, secret string) (*users, error) {
	u := &users{secret: secret, initial: map[metadata.ScramUser]metadata.ScramCredential{}}
	u.image.Store(metadata.NewImage())
	for _, each := range initial {
		mechanism := scramNumbers[each.Mechanism]
		credential, err := hashPassword(mechanism, each.Password, each.Iterations)
		if err != nil {
			return nil, err
		}
		u.initial[metadata.ScramUser{Name: each.Name, Mechanism: mechanism}] = metadata.ScramCredential(credential)
	}
	return u, nil
}

func (u *users) apply(img *metadata.Image, _ *metadata.Delta) { u.image.Store(img) }

// warnIfInitialUsersIgnored explains why logins fail in a cluster that was secured after its first
// start. img must be up to date.
func (b *Broker) warnIfInitialUsersIgnored(img *metadata.Image) {
	exists := func(u config.User) bool {
		return img.Credential(metadata.ScramUser{Name: u.Name, Mechanism: scramNumbers[u.Mechanism]}) != nil
	}
	if initial := b.options.Static.InitialUsers(); len(initial) > 0 && !slices.ContainsFunc(initial, exists) {
		b.loggers.Logger("controller").Warn("initial.scram.users is ignored in an existing cluster, and none of its users can log in: " +
			"create them with `odradek user --add`, if necessary with a node's credentials on the inter-broker listener")
	}
}

// accounts returns the lookup for client accounts, which are users and delegation tokens.
func (u *users) accounts(mechanism int8) sasl.Accounts {
	return func(name string, isToken bool) (sasl.Account, bool) {
		if isToken {
			return u.token(mechanism, name)
		}
		img, user := u.image.Load(), metadata.ScramUser{Name: name, Mechanism: mechanism}
		c := img.Credential(user)
		if c == nil {
			return sasl.Account{}, false
		}
		account := sasl.Account{Credential: sasl.Credential(*c), Identity: sasl.Identity{User: name}}
		if former, rotated := img.FormerCredential(user); rotated && c.SharesSalt(&former.ScramCredential) && time.Now().UnixMilli() < former.ExpiresMs {
			account.Former = &sasl.Account{Credential: sasl.Credential(former.ScramCredential), Identity: sasl.Identity{User: name, Expires: time.UnixMilli(former.ExpiresMs)}}
		}
		return account, true
	}
}

// token returns the account of a delegation token. Its password isn't stored, so it is derived and
// hashed for each login.
func (u *users) token(mechanism int8, id string) (account sasl.Account, ok bool) {
	t, known := u.image.Load().Token(id)
	if !known || u.secret == "" || t.Expired(time.Now()) {
		return account, false
	}
	credential, err := hashPassword(mechanism, sasl.TokenPassword(sasl.TokenHMAC(u.secret, id)), tokenIterations)
	_, owner, _ := strings.Cut(t.Owner, ":")
	return sasl.Account{Credential: credential, Identity: sasl.Identity{User: owner, ByToken: true, Expires: time.UnixMilli(t.ExpiresMs)}}, err == nil
}

// tokenIterations is the SCRAM iteration count for delegation tokens. Their passwords can't be
// guessed, so the minimum that clients accept is enough.
const tokenIterations = 4096

// hashPassword derives a SCRAM credential from a password, with a random salt.
func hashPassword(mechanism int8, password string, iterations int32) (sasl.Credential, error) {
	hash, salt := scramHashes[mechanism], []byte(rand.Text())
	salted, err := hash.Salted(password, salt, iterations)
	return hash.Credential(salted, salt, iterations), err
}
