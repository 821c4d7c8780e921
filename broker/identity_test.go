package broker

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
)

// A client of another protocol needs the credentials that a client listener requires, and is
// subject to the ACLs.
func TestOtherProtocolsUseListenerCredentialsAndACLs(t *testing.T) {
	synctest.Test(t, testOtherProtocols)
}

func testOtherProtocols(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startWithUsers(t, `user_ann="sesame"`,
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256"},
		config.Property{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		config.Property{Key: "super.users", Value: "User:ANONYMOUS"})
	b, client := c.brokers[1], c.client(kgo.SeedBrokers("node1:9092"))
	admin := kadm.NewClient(client)
	password := func(text string) {
		t.Helper()
		setPassword(ctx, t, admin, "bob", kadm.ScramSha256, text)
		synctest.Wait()
	}
	password("sesame")
	away := netip.MustParseAddr("10.0.0.1")
	is := func(shown Credentials, want string) {
		t.Helper()
		shown.Host = away
		who, err := b.Identify(shown)
		if who.Principal.Name != want || (want == "") != errors.Is(err, ErrUnauthenticated) {
			t.Errorf("user %q was identified as %q, error %v", shown.User, who.Principal.Name, err)
		}
	}
	for range 2 { // the second attempt uses the cache
		is(Credentials{User: "ann", Password: "sesame"}, "ann")
		is(Credentials{User: "bob", Password: "sesame"}, "bob")
		is(Credentials{User: "bob", Password: "open"}, "")
	}
	is(Credentials{User: "bob"}, "")
	is(Credentials{User: "carl", Password: "sesame"}, "")
	is(Credentials{Token: "x"}, "")
	is(Credentials{}, "") // the listener without authentication is only for other brokers
	is(Credentials{Certified: "dora"}, "dora")
	password("open")
	is(Credentials{User: "bob", Password: "sesame"}, "")
	is(Credentials{User: "bob", Password: "open"}, "bob")

	may := func(name string) bool {
		return b.Authorize(acl.Action{Principal: acl.Principal{Type: "User", Name: name}, Host: away, Operation: kmsg.ACLOperationRead, Resource: kmsg.ACLResourceTypeTopic, Name: "t"}, acl.Request{Name: "GET /"})
	}
	if may("bob") || !may("ANONYMOUS") {
		t.Error("without ACLs, want bob denied and the super user ANONYMOUS allowed")
	}
	rule := kadm.NewACLs().Allow("User:bob").AllowHosts().Topics("t").Operations(kadm.OpRead)
	if _, err := admin.CreateACLs(ctx, rule); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	if !may("bob") {
		t.Error("bob is denied although an ACL allows the read")
	}
}

// If a client listener requires no authentication, clients are anonymous and their credentials are
// ignored.
func TestOpenListenerMakesOtherProtocolsAnonymous(t *testing.T) {
	b := startCluster(t, 1).brokers[1]
	for _, shown := range []Credentials{{}, {User: "ann", Password: "sesame"}} {
		if who, err := b.Identify(shown); err != nil || who.Principal.Name != "ANONYMOUS" {
			t.Errorf("Identify = %v, %v; want ANONYMOUS", who, err)
		}
	}
	if m := b.Membership(); m.Address != "node1:9092" || m.Login != nil || m.Net == nil {
		t.Errorf("Membership = %+v, want node1:9092 without a login", m)
	}
}
