package broker

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/admintest"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
	"odradek/broker/secure/tlstest"
)

const (
	withACLs       = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	controllerPort = "node1:9093"
	threeVoters    = "controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093"
	oneVoter       = "controller.quorum.voters=1@node1:9093"
)

// portCluster starts nodes that keep their disks across restarts.
type portCluster struct {
	testCluster
	disks map[int]*memenv.Disk
	log   io.Writer
}

func newPortCluster(t *testing.T) *portCluster {
	return &portCluster{
		testCluster: testCluster{t: t, network: memenv.NewNet(), brokers: map[int]*Broker{}},
		disks:       map[int]*memenv.Disk{}, log: io.Discard,
	}
}

// tryStart starts a node with settings of the form KEY=VALUE.
func (c *portCluster) tryStart(id int, settings ...string) error {
	var properties []config.Property
	for _, setting := range append([]string{
		fmt.Sprint("node.id=", id), "log.dirs=data",
		fmt.Sprintf("listeners=PLAINTEXT://node%d:9092,CONTROLLER://node%[1]d:9093", id),
	}, settings...) {
		key, value, _ := strings.Cut(setting, "=")
		properties = append(properties, config.Property{Key: key, Value: value})
	}
	static, _, err := config.Load(properties)
	if err != nil {
		c.t.Fatal(err)
	}
	if c.disks[id] == nil {
		c.disks[id] = memenv.NewDisk()
	}
	b, err := Start(Options{
		Env: env.Env{Net: c.network, Disk: c.disks[id]}, Static: static, TLS: tlsnet.Open,
		Logger:    slog.New(slog.NewTextHandler(c.log, nil)),
		OnFailure: func(err error) { c.t.Errorf("node %d failed: %v", id, err) },
	})
	if err == nil {
		c.brokers[id] = b
		c.t.Cleanup(func() { b.Close() })
	}
	return err
}

func (c *portCluster) run(id int, settings ...string) {
	c.t.Helper()
	if err := c.tryStart(id, settings...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *portCluster) stop(ids ...int) {
	for _, id := range ids {
		if err := c.brokers[id].Close(); err != nil {
			c.t.Fatal(err)
		}
		delete(c.brokers, id)
	}
}

// respondsToHello reports whether the controller responds to a hello request on conn. The first
// request of a connection needs the preamble "K".
func respondsToHello(conn net.Conn, preamble string) bool {
	conn.SetDeadline(time.Now().Add(testMax))
	if _, err := io.WriteString(conn, preamble+"\x00\x00\x00\x08\x00\x00\x00\x01\xff\xff\x00\x00"); err != nil {
		return false
	}
	n, _ := conn.Read(make([]byte, 1024))
	return n > 7 // a TLS alert has 7 bytes
}

// expectAdmitted checks whether node 1's controller port serves a peer that dials through network.
func expectAdmitted(t *testing.T, peer string, network env.Net, want bool) {
	t.Helper()
	conn, err := network.Dial(t.Context(), controllerPort)
	if err == nil {
		defer conn.Close()
	}
	if got := err == nil && respondsToHello(conn, "K"); got != want {
		t.Errorf("%s: admitted = %v, want %v (dial error: %v)", peer, got, want, err)
	}
}

func TestAnonymousNodesFailAtStartup(t *testing.T) {
	ca := tlstest.New(t)
	node := ca.Issue("node", time.Hour, "node1")
	for name, settings := range map[string][]string{
		"three voters":     {threeVoters},
		"allow everyone":   {threeVoters, "allow.everyone.if.no.acl.found=true"},
		"no listener name": {threeVoters, "listeners=PLAINTEXT://node1:9092"},
		"broker only":      {"controller.quorum.voters=2@node2:9093", "process.roles=broker", "listeners=PLAINTEXT://node1:9092"},
		"controller only":  {oneVoter, "process.roles=controller", "listeners=CONTROLLER://node1:9093"},
		"joining":          {"controller.quorum.bootstrap.servers=node2:9093"},
		"SSL without client certificates": {
			threeVoters, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
			"ssl.keystore.key=" + node.KeyPEM(), "ssl.keystore.certificate.chain=" + node.CertificatePEM(),
		},
	} {
		if err := newPortCluster(t).tryStart(1, append(settings, withACLs, "super.users=User:admin")...); !errors.Is(err, errAnonymousNodes) {
			t.Errorf("%s: got error %v, want %v", name, err, errAnonymousNodes)
		}
	}
}

func TestSingleNodeClosesItsControllerPort(t *testing.T) {
	for name, settings := range map[string][]string{
		"no quorum setting": {},
		"voters":            {oneVoter},
		"no listener name":  {oneVoter, "listeners=PLAINTEXT://node1:9092"},
		"bootstrap servers": {"controller.quorum.bootstrap.servers=node1:9093"},
		"allow everyone":    {oneVoter, "allow.everyone.if.no.acl.found=true"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newPortCluster(t)
			for range 2 {
				c.run(1, append(settings, withACLs, "super.users=User:admin")...)
				c.waitReady()
				time.Sleep(time.Minute)
				expectAdmitted(t, name, c.network, false)
				if got := c.brokers[1].metrics.nodesRejected.Load(); got != 1 {
					t.Errorf("%s: %d connections were rejected, want only the test's", name, got)
				}
				c.stop(1)
			}
			c.run(1, append(settings, withACLs, "super.users=User:ANONYMOUS")...)
			expectAdmitted(t, name+", ANONYMOUS is a super user", c.network, true)
		})
	}
}

func TestSoleVoterDoesNotLockOutItsBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPortCluster(t)
		c.run(1, oneVoter)
		c.run(2, oneVoter, "process.roles=broker", "listeners=PLAINTEXT://node2:9092")
		c.waitReady()
		c.stop(1)
		if err := c.tryStart(1, oneVoter, withACLs); !errors.Is(err, errAnonymousNodes) {
			t.Errorf("got error %v, want %v", err, errAnonymousNodes)
		}
	})
}

func TestUnauthenticatedControllerPortLogsWarning(t *testing.T) {
	const clients = "listeners=PLAINTEXT://localhost:9092"
	for _, test := range []struct {
		settings []string
		want     string // "" means no warning
	}{
		{[]string{clients, threeVoters}, `listeners="controller port node1:9093"`},
		{[]string{clients, oneVoter, withACLs, "super.users=User:ANONYMOUS"}, `listeners="controller port node1:9093"`},
		{[]string{clients + ",CONTROLLER://node1:9093", oneVoter}, "listeners=CONTROLLER"},
		{[]string{clients, "controller.quorum.voters=1@localhost:9093"}, ""},
		{[]string{clients, oneVoter, withACLs}, ""},
		{[]string{clients}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			c := newPortCluster(t)
			c.log = &log
			c.run(1, test.settings...)
			c.stop(1)
			_, warning, warned := strings.Cut(log.String(), "they ask for no authentication")
			warning, _, _ = strings.Cut(warning, "\n")
			if warned != (test.want != "") || !strings.HasSuffix(warning, test.want) {
				t.Errorf("%v: got the warning %q, want %q", test.settings, warning, test.want)
			}
		})
	}
}

func TestControllerPortAuthorizesCertificates(t *testing.T) {
	ca := tlstest.New(t)
	node, other := ca.Issue("node", time.Hour, "node1"), ca.Issue("other", time.Hour)
	c := newPortCluster(t)
	c.run(1, threeVoters, withACLs, "super.users=User:CN=node,O=odradek", "ssl.client.auth=requested",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL", "ssl.truststore.certificates="+ca.PEM(),
		"ssl.keystore.key="+node.KeyPEM(), "ssl.keystore.certificate.chain="+node.CertificatePEM())
	with := func(key, chain string) env.Net {
		settings := *c.brokers[1].node.Quorum.TLS
		settings.KeystoreKey, settings.KeystoreChain = key, chain
		network, err := tlsnet.Open(c.network, settings, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return network
	}
	expectAdmitted(t, "a node's certificate", with(node.KeyPEM(), node.CertificatePEM()), true)
	expectAdmitted(t, "another certificate", with(other.KeyPEM(), other.CertificatePEM()), false)
	expectAdmitted(t, "no certificate", with("", ""), false)
	expectAdmitted(t, "no TLS", c.network, false)
}

// scramNodes are the settings of nodes that log in to the controller listener as user. The initial
// users' passwords are their names.
func scramNodes(user, password string, initial ...string) []string {
	var users []string
	for _, name := range initial {
		users = append(users, fmt.Sprintf("SCRAM-SHA-256=[name=%s,password=%[1]s,iterations=4096]", name))
	}
	return []string{
		threeVoters, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-256", "initial.scram.users=" + strings.Join(users, ","),
		fmt.Sprintf("listener.name.controller.scram-sha-256.sasl.jaas.config="+
			"org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, password),
	}
}

func (c *portCluster) as(user, password string) env.Net {
	return secure.WithLogin(c.network, config.Login{Mechanism: sasl.ScramSHA256, User: user, Password: password}, "test")
}

func (c *portCluster) runAll(settings []string, ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.run(id, settings...)
	}
	c.waitReady()
}

// changeUser sets a user's password, or deletes the user if it is empty.
func (c *portCluster) changeUser(user, password string) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	if password != "" {
		setPassword(c.t.Context(), c.t, kadm.NewClient(client), user, kadm.ScramSha256, password)
	} else if err := admintest.DeleteSCRAM(c.t.Context(), client, user, int8(kadm.ScramSha256)); err != nil {
		c.t.Fatalf("deleting %s: %v", user, err)
	}
	c.waitReady()
	synctest.Wait()
}

func TestControllerPortRevokesInitialUsers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		users := []string{"kept", "deleted", "changed"}
		settings := scramNodes("node", "node", append(users, "node")...)
		c := newPortCluster(t)
		c.run(1, settings...)
		var open []net.Conn // from before the node has any metadata
		for _, user := range users {
			conn, err := c.as(user, user).Dial(t.Context(), controllerPort)
			if err != nil || !respondsToHello(conn, "K") {
				t.Fatalf("a new node does not admit the initial user %s (dial error: %v)", user, err)
			}
			defer conn.Close()
			open = append(open, conn)
		}
		c.runAll(settings, 2, 3)
		c.changeUser("deleted", "")
		c.changeUser("changed", "new")
		for i, user := range users {
			if got, want := respondsToHello(open[i], ""), user == "kept"; got != want {
				t.Errorf("connection of user %s: open = %v, want %v", user, got, want)
			}
		}
		check := func(when string) {
			t.Helper()
			expectAdmitted(t, when+", unchanged user", c.as("kept", "kept"), true)
			expectAdmitted(t, when+", deleted user", c.as("deleted", "deleted"), false)
			expectAdmitted(t, when+", old password", c.as("changed", "changed"), false)
			expectAdmitted(t, when+", new password", c.as("changed", "new"), true)
		}
		check("running")
		token := config.Login{Mechanism: sasl.ScramSHA256, User: "kept", Password: "kept", Delegated: true}
		expectAdmitted(t, "a login as a delegation token", secure.WithLogin(c.network, token, "test"), false)
		c.stop(1, 2, 3)
		c.run(1, settings...)
		check("restarted without a quorum")
		c.runAll(settings, 2, 3)
		check("restarted")
		c.stop(1)
		delete(c.disks, 1)
		c.runAll(settings, 1)
		check("wiped")
	})
}

func TestNodesRejoinAfterTheirLoginChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPortCluster(t)
		c.runAll(scramNodes("node", "node", "node"), 1, 2, 3)
		c.stop(1) // it misses the change
		time.Sleep(time.Minute)
		c.changeUser("node", "new")
		c.stop(2, 3)
		settings := scramNodes("node", "new", "node")
		c.runAll(settings, 2, 3)
		c.runAll(settings, 1)
		expectAdmitted(t, "old password", c.as("node", "node"), false)
		c.changeUser("node", "")
		expectAdmitted(t, "deleted user", c.as("node", "new"), false)
		c.changeUser("node", "new") // the open connections let the operator undo it
		expectAdmitted(t, "recreated user", c.as("node", "new"), true)
	})
}

func TestExistingClusterSwitchesToSCRAM(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPortCluster(t)
		c.runAll([]string{threeVoters}, 1, 2, 3)
		c.stop(1, 2, 3)
		settings := slices.Concat(scramNodes("node", "node", "node", "ann"), []string{withACLs, "super.users=User:node"})
		c.runAll(settings, 1, 2, 3)
		c.stop(3)
		c.runAll(settings, 3)
		expectAdmitted(t, "the nodes' user, which the metadata never had", c.as("node", "node"), true)
		expectAdmitted(t, "no login", c.network, false)
	})
}

func TestIgnoredInitialUsersLogWarning(t *testing.T) {
	for _, existed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newPortCluster(t)
			if existed {
				c.runAll([]string{oneVoter}, 1)
				c.stop(1)
			}
			var log bytes.Buffer
			c.log = &log
			c.runAll([]string{oneVoter, "initial.scram.users=SCRAM-SHA-256=[name=admin,password=sesame]"}, 1)
			c.stop(1)
			synctest.Wait()
			if warned := strings.Contains(log.String(), "initial.scram.users is ignored"); warned != existed {
				t.Errorf("warned: %t, cluster existed: %t; want a warning only in an existing cluster", warned, existed)
			}
		})
	}
}

func TestSilentPeersDoNotBlockTheControllerPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPortCluster(t)
		c.run(1, scramNodes("node", "node", "node")...)
		var silent []net.Conn
		for range 300 {
			conn, err := c.network.Dial(t.Context(), controllerPort)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			silent = append(silent, conn)
		}
		expectAdmitted(t, "a node", c.as("node", "node"), true)
		open := 0
		for _, conn := range silent {
			conn.SetReadDeadline(time.Now().Add(time.Millisecond))
			if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
				open++
			}
		}
		if open > 128 {
			t.Errorf("%d silent connections are open, want at most 128", open)
		}
	})
}
