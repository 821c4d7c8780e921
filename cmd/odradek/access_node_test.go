package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
	"odradek/broker/secure/tlstest"
	"odradek/broker/wire"
)

// The topic "vault" has one record and one schema, and both contain the word classified.
const (
	classified  = "classified"
	vaultSchema = `{"schema":"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"` + classified + `\"]}"}`
	vaultQuery  = "topic=vault&partition=0&offset=0&part=value"
)

var discardLogger = slog.New(slog.DiscardHandler)

// tenantNode is a node with ACLs, a registry and a console. The user owner may use the topic vault,
// and neighbor the topic garden. admin, deleted and changed are super users. Each password is the
// user's name.
type tenantNode struct {
	t    *testing.T
	kind listenerKind
	// Listeners trust ca. The HTTP port also trusts foreignCA.
	ca, foreignCA              *tlstest.Authority
	clients, controller, https string // addresses
	admin                      *kadm.Client
}

func startTenantNode(t *testing.T, kind listenerKind) *tenantNode {
	n := &tenantNode{t: t, kind: kind, ca: tlstest.New(t), foreignCA: tlstest.New(t), clients: ports.Address(t), controller: ports.Address(t)}
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	own := n.ca.Issue("admin", time.Hour, "127.0.0.1")
	clientAuth := map[bool]string{true: "required", false: "none"}[kind.certificate]
	var users []string
	for _, name := range []string{"admin", "deleted", "changed", "owner", "neighbor", "nobody"} {
		users = append(users, fmt.Sprintf("SCRAM-SHA-256=[name=%s,password=%[1]s]", name))
	}
	const login = `.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="admin";`
	properties := write("server.properties", strings.Join([]string{
		"node.id=1", "process.roles=broker,controller", "controller.quorum.voters=1@" + n.controller,
		"listeners=NODES://127.0.0.1:0,CLIENTS://" + n.clients + ",CONTROLLER://" + n.controller,
		"listener.security.protocol.map=NODES:SASL_PLAINTEXT,CLIENTS:" + kind.protocol + ",CONTROLLER:" + kind.protocol,
		"inter.broker.listener.name=NODES", "controller.listener.names=CONTROLLER",
		"sasl.enabled.mechanisms=SCRAM-SHA-256", "initial.scram.users=" + strings.Join(users, ","),
		"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256", "listener.name.nodes" + login,
		"sasl.mechanism.controller.protocol=SCRAM-SHA-256", "listener.name.controller" + login,
		"ssl.keystore.location=" + write("node.pem", own.KeyPEM()+own.CertificatePEM()), "ssl.truststore.location=" + write("ca.pem", n.ca.PEM()),
		"ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/",
		"listener.name.clients.ssl.client.auth=" + clientAuth, "listener.name.controller.ssl.client.auth=" + clientAuth,
		"listener.name.http.ssl.client.auth=requested", "listener.name.http.ssl.truststore.location=" + write("both.pem", n.ca.PEM()+n.foreignCA.PEM()),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:deleted;User:changed",
		"metrics.listen=https://127.0.0.1:0", "schema.registry.enable=true", "console.enable=true",
	}, "\n"))
	s := startServer(t, "--config", properties, "--data", filepath.Join(dir, "data"), "--log-format", "json")
	n.https = s.metrics(t)

	client, err := kgo.NewClient(kgo.SeedBrokers(s.address), kgo.SASL(scram.Auth{User: "admin", Pass: "admin"}.AsSha256Mechanism()), kgo.MetadataMinAge(100*time.Millisecond))
	testutil.Must(n.t, err)
	t.Cleanup(client.Close)
	n.admin = kadm.NewClient(client)
	for topic, user := range map[string]string{"vault": "owner", "garden": "neighbor"} {
		if topic == "vault" && !kind.password && !kind.certificate {
			user = "ANONYMOUS"
		}
		_, err := n.admin.CreateTopic(t.Context(), 1, 1, nil, topic)
		testutil.Must(n.t, err)
		_, err = n.admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+user).AllowHosts().Topics(topic).Operations(kadm.OpAll))
		testutil.Must(n.t, err)
	}
	testutil.Must(n.t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "vault", Value: []byte(classified)}).FirstErr())
	return n
}

func (n *tenantNode) await(what string, done func() bool) {
	n.t.Helper()
	testutil.EventuallyWithin(n.t, commandTimeout, "this condition: "+what, done)
}

// revoke deletes a user's ACLs.
func (n *tenantNode) revoke(user string) {
	_, err := n.admin.DeleteACLs(n.t.Context(), kadm.NewACLs().Allow("User:"+user).AllowHosts().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations())
	testutil.Must(n.t, err)
}

// withdrawUsers deletes the user deleted and changes the password of changed.
func (n *tenantNode) withdrawUsers() {
	altered, err := n.admin.AlterUserSCRAMs(n.t.Context(), []kadm.DeleteSCRAM{{User: "deleted", Mechanism: kadm.ScramSha256}},
		[]kadm.UpsertSCRAM{{User: "changed", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "new"}})
	testutil.Must(n.t, err)
	testutil.Must(n.t, altered.Error())
	renewed := n.client("changed")
	renewed.password = "new"
	n.await("the new password works", func() bool { return strings.Contains(renewed.fetch(), classified) })
}

// state describes the topics, ACLs and users. The end offset of _schemas stands for the registry.
func (n *tenantNode) state() string {
	ctx := n.t.Context()
	var state strings.Builder
	offsets, err := n.admin.ListEndOffsets(ctx, "vault", "_schemas")
	testutil.Must(n.t, err)
	fmt.Fprint(&state, offsets)
	rules, err := n.admin.DescribeACLs(ctx, kadm.NewACLs().Allow().AllowHosts().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations())
	testutil.Must(n.t, err)
	for _, result := range rules {
		fmt.Fprint(&state, result.Described)
	}
	users, err := n.admin.DescribeUserSCRAMs(ctx)
	testutil.Must(n.t, err)
	fmt.Fprint(&state, users.Sorted())
	return state.String()
}

// tenantClient uses all endpoints of a tenantNode with the same credentials.
type tenantClient struct {
	node           *tenantNode
	user, password string
	encrypted      env.Net // presents the client's certificate, if it has one
	browser        http.Client
}

// client returns a client with the credentials that the listener requires; none if user is empty.
func (n *tenantNode) client(user string) *tenantClient {
	c := &tenantClient{node: n}
	if n.kind.password {
		c.user, c.password = user, user
	}
	c.present(nil, "")
	if n.kind.certificate && user != "" {
		c.present(n.ca, user)
	}
	jar, err := cookiejar.New(nil)
	testutil.Must(n.t, err)
	transport := &http.Transport{DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) { return c.encrypted.Dial(ctx, address) }}
	n.t.Cleanup(transport.CloseIdleConnections)
	c.browser = http.Client{Jar: jar, Transport: transport}
	return c
}

// present gives the client a certificate of a CA, or none if that is nil.
func (c *tenantClient) present(ca *tlstest.Authority, name string) {
	settings := config.TLS{TruststoreCertificates: c.node.ca.PEM()}
	if ca != nil {
		own := ca.Issue(name, time.Hour)
		settings.KeystoreKey, settings.KeystoreChain = own.KeyPEM(), own.CertificatePEM()
	}
	var err error
	c.encrypted, err = tlsnet.Open(osenv.New().Net, settings, discardLogger)
	testutil.Must(c.node.t, err)
}

// dial connects to the client listener or the controller port, and authenticates.
func (c *tenantClient) dial(address string) (net.Conn, error) {
	network := osenv.New().Net
	if strings.HasSuffix(c.node.kind.protocol, "SSL") {
		network = c.encrypted
	}
	if c.user != "" {
		mechanism := scram.Auth{User: c.user, Pass: c.password}.AsSha256Mechanism()
		network = secure.WithMechanism(network, mechanism, "test")
	}
	return network.Dial(c.node.t.Context(), address)
}

// request sends one request to the client listener, and returns the encoded response or the error.
func (c *tenantClient) request(req kmsg.Request) string {
	conn, err := c.dial(c.node.clients)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	resp, err := wire.NewConn(conn, "test").Do(c.node.t.Context(), req)
	if err != nil {
		return err.Error()
	}
	return string(resp.AppendTo(nil))
}

func (c *tenantClient) fetch() string {
	req := fetchrpc.Request(0, fetchrpc.From{Topic: "vault", MaxBytes: 1 << 20})
	req.Version = 11
	return c.request(req)
}

func (c *tenantClient) deleteTopic() {
	c.request(&kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{"vault"}, TimeoutMillis: 10_000})
}

// grantAtController asks the controller port, as a broker would, for an ACL that lets a user read
// every topic.
func (c *tenantClient) grantAtController(user string) {
	conn, err := c.dial(c.node.controller)
	if err != nil {
		return
	}
	defer conn.Close()
	req := &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
	body := req.AppendTo([]byte{0, 0, 0, 1, 0, byte(req.Key()), 0, byte(req.Version)}) // call ID, key, version
	conn.SetDeadline(time.Now().Add(commandTimeout))
	conn.Write(append(binary.BigEndian.AppendUint32([]byte{'K'}, uint32(len(body))), body...))
	conn.Read(make([]byte, 1)) // wait for the response, or for the connection to close
}

// http sends a request to the HTTP port. It may be called from any goroutine.
func (c *tenantClient) http(method, path, body string) (int, string) {
	r, err := http.NewRequestWithContext(c.node.t.Context(), method, "https://"+c.node.https+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	r.Header.Set("X-Odradek-Console", "1")
	if c.user != "" {
		r.SetBasicAuth(c.user, c.password)
	}
	resp, err := c.browser.Do(r)
	if err != nil {
		c.node.t.Errorf("%s %s: %v", method, path, err)
		return 0, ""
	}
	defer resp.Body.Close()
	content, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(content)
}

// logIn logs in to the console and returns the status. A failure leaves an earlier session's cookie.
func (c *tenantClient) logIn() int {
	status, _ := c.http("POST", "/console/api/login", fmt.Sprintf(`{"user":%q,"password":%q}`, c.user, c.password))
	return status
}
