package cluster

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestDoctorNamesRejectedClientsAndIneffectiveACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Set("super.users", "User:ANONYMOUS"),
			brokertest.Set("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		_, err = kadm.NewClient(client).CreateACLs(t.Context(), kadm.NewACLs().Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral).Topics("t").Deny("Group:temps", "User:eve"))
		testutil.Must(t, err)

		old, err := c.Dial(t.Context(), "tcp", c.Bootstrap()[0])
		testutil.Must(t, err)
		defer old.Close()
		_, err = old.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("legacy")).AppendRequest(nil, &kmsg.FetchRequest{Version: 1}, 1))
		testutil.Must(t, err)
		plain, err := c.Dial(t.Context(), "tcp", c.Bootstrap()[0])
		testutil.Must(t, err)
		defer plain.Close()
		if tls.Client(plain, &tls.Config{ServerName: "node"}).Handshake() == nil {
			t.Fatal("a listener without TLS completed a handshake")
		}

		for _, age := range []time.Duration{time.Second, 16 * time.Minute} {
			time.Sleep(age)
			findings, err := Examine(t.Context(), client, false)
			testutil.Must(t, err)
			recent := age == time.Second
			for part, want := range map[string]bool{`client ID "legacy" at`: recent, "(Fetch v1)": recent, "use TLS": recent, "warning: the ACLs for Group:temps never": true} {
				if got := fmt.Sprint(findings); strings.Contains(got, part) != want {
					t.Errorf("after %v, the findings are %s; want %q in them: %t", age, got, part, want)
				}
			}
		}
	})
}

func TestDoctorNoticesServersOfDifferentClusters(t *testing.T) {
	a, b := brokertest.Start(t).Bootstrap(), brokertest.Start(t).Bootstrap()
	for want, servers := range [][]string{slices.Concat(a, a), slices.Concat(a, b)} {
		if found := compareServers(t.Context(), servers, nil); len(found) != want {
			t.Errorf("%v: got %v, want %d findings", servers, found, want)
		}
	}
}
