package broker

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
)

// A client in the node's process connects as the user whose credentials it has, and never through a
// listener that would identify it as the node.
func TestEntranceConnectsAsTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startWithUsers(t, `user_ann="sesame"`, config.Property{Key: "sasl.enabled.mechanisms", Value: "SCRAM-SHA-256,PLAIN"}).brokers[1]
		away := netip.MustParseAddr("10.0.0.1")
		if e, err := b.Entrance(Credentials{User: "ann", Password: "sesame", Host: away}); err != nil || e.User != "ann" || e.Mechanism != "PLAIN" || e.Address != "node1:9094" || e.Net == nil {
			t.Errorf("Entrance = %+v, %v; want user ann with PLAIN at node1:9094", e, err)
		}
		for _, shown := range []Credentials{{}, {User: "ann"}, {User: "ann", Password: "open"}, {Token: "t"}, {Certified: "ann"}} {
			if e, err := b.Entrance(shown); !errors.Is(err, ErrUnauthenticated) {
				t.Errorf("credentials %+v got entrance %+v, want ErrUnauthenticated", shown, e)
			}
		}
		if l := b.Logins(Credentials{Host: away}); l != (Logins{Password: true}) {
			t.Errorf("Logins = %+v, want only passwords", l)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		b := startCluster(t, 1).brokers[1]
		// a listener without SASL ignores passwords
		for _, shown := range []Credentials{{}, {User: "ann", Password: "sesame"}} {
			if e, err := b.Entrance(shown); err != nil || e.User != "ANONYMOUS" || e.Mechanism != "" || e.Address != "node1:9092" {
				t.Errorf("Entrance = %+v, %v; want ANONYMOUS without SASL at node1:9092", e, err)
			}
		}
	})
}

func TestListenerChecksAddressAndCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startWithUsers(t, `user_ann="sesame"`, config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN"},
			config.Property{Key: "max.connections.per.ip.overrides", Value: "10.0.0.9:0"}).brokers[1]
		local, remote, blocked := netip.MustParseAddr("::1"), netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.9")
		loopback, mutual := config.Listener{Host: "127.0.0.1"}, config.Listener{TLS: &config.TLS{ClientAuth: "required"}}
		for _, test := range []struct {
			name        string
			listener    config.Listener
			host        netip.Addr
			certificate bool
			want        string // a part of the unmet condition
		}{
			{"local client of a loopback listener", loopback, local, false, ""},
			{"remote client of a loopback listener", loopback, remote, false, "own machine"},
			{"unknown address", loopback, netip.Addr{}, false, "own machine"},
			{"certificate", mutual, remote, true, ""},
			{"no certificate", mutual, remote, false, "client certificate"},
			{"blocked address", mutual, blocked, true, "max.connections.per.ip"},
			{"unknown address that could be blocked", mutual, netip.Addr{}, true, "max.connections.per.ip"},
		} {
			got := b.unmetCondition(test.listener, test.host, test.certificate)
			if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
				t.Errorf("%s: unmet condition %q, want %q", test.name, got, test.want)
			}
		}
		_, err := b.Identify(Credentials{User: "ann", Password: "sesame", Host: blocked})
		if !errors.As(err, new(*ConditionError)) || !errors.Is(err, ErrUnauthenticated) {
			t.Errorf("a password from a blocked address: error %v, want a ConditionError", err)
		}
		if isEntrance(config.Listener{TLS: &config.TLS{ClientAuth: "requested"}}) {
			t.Error("a listener that would treat the console as the node is an entrance")
		}
	})
}

func TestHostRuleBypassedDetectsEvadedACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithUsers(t, `user_ann="sesame"`, config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN"},
			config.Property{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
			config.Property{Key: "super.users", Value: "User:ANONYMOUS"})
		admin := kadm.NewClient(c.client(kgo.SeedBrokers("node1:9092")))
		for _, rule := range []*kadm.ACLBuilder{
			kadm.NewACLs().Allow("User:ann").AllowHosts("10.0.0.1"),
			kadm.NewACLs().Allow("User:bob").AllowHosts("10.0.0.2"),
			kadm.NewACLs().Deny("User:*").DenyHosts("10.0.0.3"),
		} {
			if _, err := admin.CreateACLs(t.Context(), rule.Topics("t").Operations(kadm.OpRead)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if _, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:carl").AllowHosts().Topics("t").Operations(kadm.OpRead)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, hidden := range []bool{false, true} {
			action := acl.Action{Principal: acl.Principal{Type: "User", Name: "carl"}, HostHidden: hidden, Operation: kmsg.ACLOperationRead, Resource: kmsg.ACLResourceTypeTopic, Name: "t"}
			if allowed := c.brokers[1].Authorize(action, acl.Request{Name: "GET /"}); allowed == hidden {
				t.Errorf("with a deny rule for one host and HostHidden=%t: allowed=%t", hidden, allowed)
			}
		}
		const node = "10.0.0.1"
		for _, test := range []struct {
			user, client string
			want         bool
		}{
			{"ann", "10.0.0.2", true}, // allowed only from the node
			{"ann", node, false},
			{"bob", "10.0.0.2", false}, // has fewer permissions from the node
			{"bob", "10.0.0.3", true},  // denied only from its own address
			{"bob", "unknown", true},
			{"ANONYMOUS", "10.0.0.3", false},
		} {
			client, _ := netip.ParseAddr(test.client)
			rule := c.brokers[1].HostRuleBypassedBy(acl.Action{Principal: acl.Principal{Type: "User", Name: test.user}, Host: client}, netip.MustParseAddr(node))
			if (rule != nil) != test.want {
				t.Errorf("%s from %s: bypassed rule %v, want one: %t", test.user, test.client, rule, test.want)
			}
		}
	})
}
