package sasl

import (
	"encoding/base64"
	"errors"
	"strings"
	"sync"
	"testing"
)

// pencil is the credential for the password "pencil" with the salt of RFC 7677. It is computed
// once, because hashing is too slow for a fuzz test.
var pencil = sync.OnceValue(func() Credential {
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	if err != nil {
		panic(err)
	}
	salted, err := SHA256.Salted("pencil", salt, 4096)
	if err != nil {
		panic(err)
	}
	return SHA256.Credential(salted, salt, 4096)
})

func startScram(t testing.TB, user string) *scram {
	t.Helper()
	credential := pencil()
	s := NewScram(SHA256, func(name string, _ bool) (Account, bool) {
		return Account{Credential: credential, Identity: Identity{User: name}}, name == user
	}).(*scram)
	s.nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	return s
}

const (
	firstMessage = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO"
	finalMessage = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
)

// The exchange is the example in RFC 7677, section 3.
func TestScramMatchesRFCExample(t *testing.T) {
	s := startScram(t, "user")
	answer, err := s.Next([]byte(firstMessage))
	if want := "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"; err != nil || string(answer) != want {
		t.Fatalf("server-first = %s, %v; want %s", answer, err, want)
	}
	if s.Identity() != nil {
		t.Fatal("authenticated after only one message")
	}
	answer, err = s.Next([]byte(finalMessage))
	if want := "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="; err != nil || string(answer) != want {
		t.Fatalf("server-final = %s, %v; want %s", answer, err, want)
	}
	if s.Identity().User != "user" {
		t.Errorf("Identity() = %v, want the name \"user\"", s.Identity())
	}
	if _, err := s.Next([]byte(finalMessage)); err == nil {
		t.Error("a message after the final one was accepted")
	}
}

// Any invalid message ends the exchange without an identity.
func TestScramRejectsInvalidMessages(t *testing.T) {
	for name, messages := range map[string][]string{
		"unknown user":               {"n,,n=nobody,r=abc"},
		"no user":                    {"n,,n=,r=abc"},
		"no nonce":                   {"n,,n=user,r="},
		"channel binding":            {"p=tls-unique,,n=user,r=abc"},
		"a mandatory extension":      {"n,,m=x,n=user,r=abc"},
		"another authorization":      {"n,a=admin,n=user,r=abc"},
		"a bad escape":               {"n,,n=us=er,r=abc"},
		"nothing":                    {""},
		"another nonce":              {firstMessage, strings.Replace(finalMessage, "rOpr", "rOpq", 1)},
		"a proof of something else":  {firstMessage, strings.Replace(finalMessage, "p=dHzb", "p=eHzb", 1)},
		"a short proof":              {firstMessage, strings.Replace(finalMessage, "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", "p=dHzb", 1)},
		"no proof":                   {firstMessage, "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"},
		"a proof that is not base64": {firstMessage, strings.Replace(finalMessage, "p=dHzb", "p=!!!!", 1)},
	} {
		s := startScram(t, "user")
		for i, message := range messages {
			if _, err := s.Next([]byte(message)); (err != nil) != (i == len(messages)-1) {
				t.Errorf("%s: message %d returned %v, want an error only for the last message", name, i, err)
			}
		}
		if s.Identity() != nil {
			t.Errorf("%s: authenticated as %v, want no identity", name, s.Identity())
		}
		if _, err := s.Next([]byte(firstMessage)); !errors.Is(err, errExchangeDone) {
			t.Errorf("%s: next message: %v, want errExchangeDone", name, err)
		}
	}
}

// librdkafka's final message repeats the client nonce before the full nonce, and its proof covers
// that.
func TestScramAcceptsLibrdkafkaNonce(t *testing.T) {
	s := startScram(t, "user")
	answer, err := s.Next([]byte(firstMessage))
	if err != nil {
		t.Fatal(err)
	}
	salted, err := SHA256.Salted("pencil", s.account.Salt, 4096)
	if err != nil {
		t.Fatal(err)
	}
	final := "c=biws,r=rOprNGfwEbeRWgbNEkqO" + s.fullNonce
	key := SHA256.sign(salted, "Client Key")
	proof := SHA256.sign(SHA256.sum(key), strings.TrimPrefix(firstMessage, "n,,")+","+string(answer)+","+final)
	for i := range proof {
		proof[i] ^= key[i]
	}
	if _, err := s.Next([]byte(final + ",p=" + base64.StdEncoding.EncodeToString(proof))); err != nil || s.Identity() == nil {
		t.Error(err)
	}
}

// FuzzScram checks that only the correct proof authenticates.
func FuzzScram(f *testing.F) {
	f.Add([]byte(firstMessage), []byte(finalMessage[:50]))
	f.Add([]byte("n,a=user,n=user,r=x,tokenauth=true"), []byte("c=biws,r=x%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,x=y,p=AAAA"))
	f.Add([]byte("n,,n==2C=3D,r=x"), []byte(""))
	f.Fuzz(func(t *testing.T, first, final []byte) {
		s := startScram(t, "user")
		s.Next(first)
		s.Next(final)
		if s.Identity() != nil && string(final) != finalMessage {
			t.Fatalf("%q and %q authenticated a user", first, final)
		}
	})
}

// FuzzPlain checks that only the correct name and password authenticate.
func FuzzPlain(f *testing.F) {
	f.Add([]byte("\x00user\x00pencil"))
	f.Add([]byte("user\x00user\x00pencil"))
	f.Add([]byte("\x00\x00"))
	f.Fuzz(func(t *testing.T, message []byte) {
		p := NewPlain(func(user string) (string, bool) { return "pencil", user == "user" })
		_, err := p.Next(message)
		right := string(message) == "\x00user\x00pencil" || string(message) == "user\x00user\x00pencil"
		if (err == nil) != right || (p.Identity() != nil) != right {
			t.Fatalf("%q: got identity %v and error %v, want authenticated: %t", message, p.Identity(), err, right)
		}
	})
}
