package sasl

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	client "github.com/twmb/franz-go/pkg/sasl"
	clientplain "github.com/twmb/franz-go/pkg/sasl/plain"
	clientscram "github.com/twmb/franz-go/pkg/sasl/scram"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// offered returns all mechanisms, for the users ann and bob, whose passwords are their names.
func offered(sessionMax time.Duration) []Mechanism {
	users := []string{"ann", "bob"}
	of := func(hash Hash) func() Exchange {
		return func() Exchange {
			return NewScram(hash, func(user string, _ bool) (Account, bool) {
				salt := []byte("salt")
				salted, err := hash.Salted(user, salt, 4096)
				return Account{Credential: hash.Credential(salted, salt, 4096), Identity: Identity{User: user}}, err == nil && slices.Contains(users, user)
			})
		}
	}
	return []Mechanism{
		{Name: Plain, SessionMax: sessionMax, Begin: func() Exchange {
			return NewPlain(func(user string) (string, bool) { return user, slices.Contains(users, user) })
		}},
		{Name: ScramSHA256, SessionMax: sessionMax, Begin: of(SHA256)},
		{Name: ScramSHA512, SessionMax: sessionMax, Begin: of(SHA512)},
	}
}

// authenticate runs an exchange with franz-go's client, and returns the last response.
func authenticate(t *testing.T, a *Authenticator, mechanism client.Mechanism, at time.Time) (*kmsg.SASLAuthenticateResponse, error) {
	t.Helper()
	clock := func() time.Time { return at }
	if taken, err := a.Takes(kmsg.SASLHandshake.Int16(), clock); !taken || err != nil {
		t.Fatalf("Takes(SASLHandshake) = %v (error %v), want true", taken, err)
	}
	resp, err := a.Answer(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()}, at)
	if err != nil || resp.(*kmsg.SASLHandshakeResponse).ErrorCode != 0 {
		t.Fatalf("the handshake returned %+v (error %v), want success", resp, err)
	}
	session, message, err := mechanism.Authenticate(context.Background(), "")
	if err != nil {
		t.Fatal(err)
	}
	for {
		if taken, err := a.Takes(kmsg.SASLAuthenticate.Int16(), clock); !taken || err != nil {
			t.Fatalf("Takes(SASLAuthenticate) = %v (error %v), want true", taken, err)
		}
		resp, err := a.Answer(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}, at)
		answer := resp.(*kmsg.SASLAuthenticateResponse)
		if err != nil {
			return answer, err
		}
		done, next, err := session.Challenge(answer.SASLAuthBytes)
		if err != nil {
			t.Fatal(err)
		}
		if done {
			return answer, nil
		}
		message = next
	}
}

func clientsOf(user, password string) []client.Mechanism {
	login := clientscram.Auth{User: user, Pass: password}
	return []client.Mechanism{clientplain.Auth{User: user, Pass: password}.AsMechanism(), login.AsSha256Mechanism(), login.AsSha512Mechanism()}
}

func TestClientsAuthenticate(t *testing.T) {
	for _, mechanism := range clientsOf("ann", "ann") {
		a := NewAuthenticator(offered(0))
		for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.SASLAuthenticate, kmsg.Produce} {
			if _, err := a.Takes(key.Int16(), nil); !errors.Is(err, ErrUnauthenticated) {
				t.Errorf("%v before authentication returned %v, want ErrUnauthenticated", key, err)
			}
		}
		if taken, err := a.Takes(kmsg.ApiVersions.Int16(), nil); taken || err != nil {
			t.Errorf("Takes(ApiVersions) = %v (error %v), want false", taken, err)
		}
		resp, err := authenticate(t, a, mechanism, start)
		if err != nil || resp.SessionLifetimeMillis != 0 || a.Identity().User != "ann" {
			t.Errorf("%s: got %+v, %v; want ann authenticated without expiry", mechanism.Name(), resp, err)
		}
		// Without session expiry, the clock is never read, and a second handshake goes to the
		// handler, which rejects it.
		for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.SASLAuthenticate, kmsg.SASLHandshake} {
			if taken, err := a.Takes(key.Int16(), nil); taken || err != nil {
				t.Errorf("Takes(%v) after authentication = %v (error %v), want false", key, taken, err)
			}
		}
	}
}

// The client receives Kafka's error texts.
func TestWrongPasswordIsRejected(t *testing.T) {
	want := []string{
		"Authentication failed for user ann: Invalid username or password",
		"Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256",
		"Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-512",
	}
	for i, mechanism := range clientsOf("ann", "bob") {
		a := NewAuthenticator(offered(0))
		resp, err := authenticate(t, a, mechanism, start)
		if !errors.Is(err, ErrFailed) || resp.ErrorCode != kerr.SaslAuthenticationFailed.Code || *resp.ErrorMessage != want[i] || a.Identity() != nil {
			t.Errorf("%s: got %+v, %v; want Kafka's authentication failure", mechanism.Name(), resp, err)
		}
	}
}

func TestUnknownMechanismIsRejected(t *testing.T) {
	a := NewAuthenticator(offered(0))
	resp, err := a.Answer(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "GSSAPI"}, start)
	told := resp.(*kmsg.SASLHandshakeResponse)
	if !errors.Is(err, ErrFailed) || told.ErrorCode != kerr.UnsupportedSaslMechanism.Code || !slices.Equal(told.SupportedMechanisms, []string{Plain, ScramSHA256, ScramSHA512}) {
		t.Errorf("got %+v, %v; want UNSUPPORTED_SASL_MECHANISM and the enabled mechanisms", told, err)
	}
}

func TestOtherRequestsDuringExchangeAreRejected(t *testing.T) {
	a := NewAuthenticator(offered(0))
	if _, err := a.Answer(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: Plain}, start); err != nil {
		t.Fatal(err)
	}
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.Produce} {
		if _, err := a.Takes(key.Int16(), nil); !errors.Is(err, ErrUnauthenticated) {
			t.Errorf("%v: %v, want ErrUnauthenticated", key, err)
		}
	}
}

// The client is told the session lifetime, and can extend it only by re-authenticating as the same
// user.
func TestSessionExpiresUnlessRenewed(t *testing.T) {
	const most = time.Minute
	ann, bob := clientsOf("ann", "ann"), clientsOf("bob", "bob")
	begin := func() *Authenticator {
		a := NewAuthenticator(offered(most))
		if resp, err := authenticate(t, a, ann[1], start); err != nil || resp.SessionLifetimeMillis != most.Milliseconds() {
			t.Fatalf("got %+v, %v; want the configured session lifetime", resp, err)
		}
		return a
	}
	at := func(d time.Duration) func() time.Time { return func() time.Time { return start.Add(d) } }

	a := begin()
	if _, err := a.Takes(kmsg.Produce.Int16(), at(most)); err != nil {
		t.Errorf("rejected before the session expired: %v", err)
	}
	if _, err := a.Takes(kmsg.Produce.Int16(), at(most+1)); !errors.Is(err, ErrExpired) {
		t.Errorf("after the session expired: %v, want ErrExpired", err)
	}
	if _, err := authenticate(t, a, ann[1], start.Add(most)); err != nil {
		t.Errorf("re-authentication: %v", err)
	}
	if _, err := a.Takes(kmsg.Produce.Int16(), at(2*most)); err != nil {
		t.Errorf("rejected after re-authentication: %v", err)
	}
	if taken, err := a.Takes(kmsg.SASLHandshake.Int16(), at(most+reauthIntervalMin/2)); taken || err != nil {
		t.Errorf("immediate second re-authentication: got %v, %v; want false and no error", taken, err)
	}
	for want, mechanism := range map[string]client.Mechanism{
		"Cannot change principals during re-authentication from User.ann: User.bob":                                      bob[1],
		"SASL mechanism 'PLAIN' requested by client is not supported for re-authentication of mechanism 'SCRAM-SHA-256'": ann[0],
	} {
		a := begin()
		resp, err := authenticate(t, a, mechanism, start.Add(most))
		if !errors.Is(err, ErrFailed) || resp.ErrorMessage == nil || *resp.ErrorMessage != want || a.Identity().User != "ann" {
			t.Errorf("%+v, %v; want %q", resp, err, want)
		}
	}
}

func TestSessionExpiresWithCredential(t *testing.T) {
	a := NewAuthenticator([]Mechanism{{Name: Plain, SessionMax: time.Hour, Begin: func() Exchange { return shortLived{} }}})
	resp, err := authenticate(t, a, clientsOf("ann", "ann")[0], start)
	if err != nil || resp.SessionLifetimeMillis != 1000 {
		t.Errorf("got %+v, %v; want a session lifetime of 1000 ms", resp, err)
	}
}

type shortLived struct{}

func (shortLived) Next([]byte) ([]byte, error) { return nil, nil }
func (shortLived) Identity() *Identity {
	return &Identity{User: "ann", Expires: start.Add(time.Second)}
}

// After SaslHandshake version 0, messages have no Kafka header.
func TestMessagesWithoutHeaders(t *testing.T) {
	a := NewAuthenticator(offered(0))
	if _, err := a.Answer(&kmsg.SASLHandshakeRequest{Mechanism: Plain}, start); err != nil || !a.WantsBare() {
		t.Fatal(err)
	}
	if _, err := a.AnswerBare([]byte("\x00ann\x00ann"), start); err != nil || a.WantsBare() || a.Identity() == nil {
		t.Errorf("got identity %v and error %v, want a completed authentication", a.Identity(), err)
	}
}

func TestErrorsDoNotRevealPassword(t *testing.T) {
	a := NewAuthenticator(offered(0))
	_, err := authenticate(t, a, clientsOf("ann", "sesame")[0], start)
	if err == nil || strings.Contains(err.Error(), "sesame") {
		t.Errorf("got %v, want an error without the password", err)
	}
}
