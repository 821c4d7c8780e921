package tlsnet

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"log/slog"
	"strings"
	"testing"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/secure/tlstest"
)

func TestCertificateUsers(t *testing.T) {
	ca := tlstest.New(t)
	email := pkix.Name{CommonName: "ann", ExtraNames: []pkix.AttributeTypeAndValue{
		{Type: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}, Value: asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte("a@b")}},
	}}
	app := pkix.Name{CommonName: "app=pay"}
	for name, test := range map[string]struct {
		subject       pkix.Name
		rules         string
		legacyOff     bool
		user, legacy  string
		rejected      bool
		loggedAtLevel string
	}{
		"same spelling": {subject: pkix.Name{CommonName: "ann"}, rules: "DEFAULT", user: "CN=ann"},
		"empty subject": {rules: "DEFAULT"},
		"empty result":  {subject: app, rules: "RULE:^.*$//"},
		"email address": {
			subject: email, rules: "DEFAULT", loggedAtLevel: "INFO",
			user: "1.2.840.113549.1.9.1=#1603614062,CN=ann", legacy: "1.2.840.113549.1.9.1=#0c03614062,CN=ann",
		},
		"mapped name":        {subject: app, rules: "RULE:^CN=(.*)$/$1/U", user: `APP\=PAY`, legacy: "APP=PAY", loggedAtLevel: "INFO"},
		"legacy off":         {subject: app, rules: "DEFAULT", legacyOff: true, user: `CN=app\=pay`},
		"legacy rule first":  {subject: app, rules: "RULE:^CN=app=(.*)$/$1/,DEFAULT", user: `CN=app\=pay`, legacy: "pay", loggedAtLevel: "INFO"},
		"legacy rule only":   {subject: app, rules: "RULE:^CN=app=(.*)$/$1/", user: "pay", loggedAtLevel: "WARN"},
		"legacy rule is off": {subject: app, rules: "RULE:^CN=app=(.*)$/$1/", legacyOff: true, rejected: true},
		"no rule":            {subject: app, rules: "RULE:^O=(.*)$/$1/", rejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			identity, err := ca.Authority.Issue(test.subject, time.Now().Add(time.Hour), "node")
			if err != nil {
				t.Fatal(err)
			}
			settings := settingsOf(identity, ca)
			settings.ClientAuth, settings.PrincipalRules, settings.LegacyNames = "required", test.rules, !test.legacyOff
			var log strings.Builder
			network := open(t, memenv.NewNet(), settings)
			network.logger = slog.New(slog.NewTextHandler(&log, nil))
			l, err := eager{network}.Listen("node:1")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			dialed, err := network.Dial(t.Context(), "node:1")
			if err != nil {
				t.Fatal(err)
			}
			defer dialed.Close()
			accepted, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer accepted.Close()

			user, err := env.IdentifyCertificate(t.Context(), accepted)
			if test.rejected {
				if err == nil {
					t.Errorf("got user %+v, want an error", user)
				}
				return
			}
			if want := (env.CertificateUser{Name: test.user, LegacyName: test.legacy}); err != nil || user == nil || *user != want {
				t.Fatalf("got user %+v and error %v, want %+v", user, err, want)
			}
			network.mu.Lock() // The listener's goroutine logs under it.
			defer network.mu.Unlock()
			if got := log.String(); strings.Count(got, "\n") != min(len(test.loggedAtLevel), 1) || !strings.Contains(got, test.loggedAtLevel) {
				t.Errorf("logged %q, want one line at level %q, or none if that is empty", got, test.loggedAtLevel)
			}
		})
	}
}
