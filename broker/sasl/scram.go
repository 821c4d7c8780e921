package sasl

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"
)

// Credential is what a SCRAM server stores for a user (RFC 5802, section 3). It can verify the
// password but cannot be used in its place.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// Account is a credential together with the identity that it authenticates.
type Account struct {
	Credential
	Identity Identity
	// Former, if set, is the account of a previous password that is still valid. It has the same salt
	// and iterations.
	Former *Account
}

// Accounts looks up an account by user name, or by delegation token ID if isToken is set. It
// returns false if there is none.
type Accounts func(name string, isToken bool) (Account, bool)

// Hash is the hash function of a SCRAM mechanism.
type Hash func() hash.Hash

// The hash functions of SCRAM-SHA-256 and SCRAM-SHA-512.
var (
	SHA256 Hash = sha256.New
	SHA512 Hash = sha512.New
)

func (h Hash) sign(key []byte, text string) []byte {
	mac := hmac.New(h, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

func (h Hash) sum(b []byte) []byte {
	sum := h()
	sum.Write(b)
	return sum.Sum(nil)
}

// Credential derives the stored credential from a salted password.
func (h Hash) Credential(saltedPassword, salt []byte, iterations int32) Credential {
	return Credential{
		Salt: bytes.Clone(salt), Iterations: iterations,
		StoredKey: h.sum(h.sign(saltedPassword, "Client Key")), ServerKey: h.sign(saltedPassword, "Server Key"),
	}
}

// Proves reports whether the credential was derived from password. It hashes the password, which is
// deliberately slow.
func (h Hash) Proves(c Credential, password string) bool {
	salted, err := h.Salted(password, c.Salt, c.Iterations)
	return err == nil && hmac.Equal(h.Credential(salted, c.Salt, c.Iterations).StoredKey, c.StoredKey)
}

// Salted hashes a password with a salt. Like Kafka, it uses the password's raw bytes, without
// SASLprep. It fails if iterations is less than 1.
func (h Hash) Salted(password string, salt []byte, iterations int32) ([]byte, error) {
	return pbkdf2.Key(h, password, salt, int(iterations), h().Size())
}

// scram is the server's side of SCRAM without channel binding.
//
//	client-first  n,[a=authzid],n=user,r=nonce[,tokenauth=true]
//	server-first  r=nonce+more,s=salt,i=iterations
//	client-final  c=biws,r=nonce+more,p=proof
//	server-final  v=signature
type scram struct {
	hash     Hash
	accounts Accounts
	nonce    string // the server's part

	account     Account
	fullNonce   string // client and server nonce; empty until the first message
	authMessage string // the messages so far, which the proof signs
	done        bool
	identity    *Identity
}

// NewScram starts a SCRAM exchange.
func NewScram(hash Hash, accounts Accounts) Exchange {
	return &scram{hash: hash, accounts: accounts, nonce: rand.Text()}
}

func (s *scram) Identity() *Identity { return s.identity }

var errExchangeDone = errors.New("the exchange has already ended")

// Next implements Exchange.
func (s *scram) Next(message []byte) (reply []byte, err error) {
	if s.done {
		return nil, errExchangeDone
	}
	if s.fullNonce == "" {
		reply, err = s.first(string(message))
		s.done = err != nil
		return reply, err
	}
	s.done = true
	return s.final(string(message))
}

func (s *scram) first(message string) ([]byte, error) {
	binding, rest, _ := strings.Cut(message, ",")
	authorization, bare, found := strings.Cut(rest, ",")
	if binding != "n" || !found {
		return nil, fmt.Errorf("client-first message is malformed or requests channel binding: %q", binding)
	}
	fields := strings.Split(bare, ",")
	if strings.HasPrefix(fields[0], "m=") {
		return nil, errors.New("client-first message has an unsupported mandatory extension")
	}
	if len(fields) < 2 || !strings.HasPrefix(fields[0], "n=") || !strings.HasPrefix(fields[1], "r=") || len(fields[1]) == len("r=") {
		return nil, errors.New("malformed client-first message: expected a user name and a nonce")
	}
	user, err := unescapeName(fields[0][len("n="):])
	if err != nil {
		return nil, err
	}
	account, known := s.accounts(user, slices.Contains(fields[2:], "tokenauth=true"))
	if !known {
		return nil, errCredentials
	}
	if authorization != "" && authorization != "a="+fields[0][len("n="):] {
		return nil, &Refusal{"Authentication failed: Client requested an authorization id that is different from username"}
	}
	s.account, s.fullNonce = account, fields[1][len("r="):]+s.nonce
	reply := fmt.Sprintf("r=%s,s=%s,i=%d", s.fullNonce, base64.StdEncoding.EncodeToString(account.Salt), account.Iterations)
	s.authMessage = bare + "," + reply + ","
	return []byte(reply), nil
}

func (s *scram) final(message string) ([]byte, error) {
	at := strings.LastIndex(message, ",p=")
	if at < 0 {
		return nil, errors.New("malformed client-final message: no proof")
	}
	fields := strings.Split(message[:at], ",")
	// Check only the nonce's suffix, because librdkafka sends its own part of the nonce twice.
	if len(fields) < 2 || !strings.HasPrefix(fields[0], "c=") || !strings.HasPrefix(fields[1], "r=") || !strings.HasSuffix(fields[1], s.fullNonce) {
		return nil, errors.New("malformed client-final message: nonce mismatch")
	}
	proof, err := base64.StdEncoding.DecodeString(message[at+len(",p="):])
	if err != nil {
		return nil, fmt.Errorf("malformed client-final message: %w", err)
	}
	s.authMessage += message[:at]
	for account := &s.account; account != nil; account = account.Former {
		key := s.hash.sign(account.StoredKey, s.authMessage)
		if len(proof) != len(key) {
			break
		}
		if subtle.XORBytes(key, key, proof); hmac.Equal(s.hash.sum(key), account.StoredKey) {
			s.identity = &account.Identity
			return []byte("v=" + base64.StdEncoding.EncodeToString(s.hash.sign(account.ServerKey, s.authMessage))), nil
		}
	}
	return nil, errCredentials
}

// unescapeName reads a saslname, in which a comma is =2C and an equals sign =3D.
func unescapeName(name string) (string, error) {
	plain := strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name)
	if name == "" || strings.Count(name, "=") != strings.Count(name, "=2C")+strings.Count(name, "=3D") {
		return "", errors.New("malformed user name in the client-first message")
	}
	return plain, nil
}
