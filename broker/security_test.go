package broker

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/broker/config"
	"odradek/broker/loggers"
	"odradek/broker/secure/tlstest"
)

// startWithUsers starts a node with an additional listener, OUT on port 9094, that requires a
// password. users is as for usersInFile.
func startWithUsers(t *testing.T, users string, settings ...config.Property) *testCluster {
	return startCluster(t, 1, append([]config.Property{
		{Key: "listeners", Value: "PLAINTEXT://node%d:9092,CONTROLLER://node%d:9093,OUT://node%d:9094"},
		{Key: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:SASL_PLAINTEXT"},
		usersInFile(users),
	}, settings...)...)
}

// usersInFile returns the property that defines the users of the listener OUT, each as
// user_NAME="PASSWORD".
func usersInFile(users string) config.Property {
	return config.Property{Key: "listener.name.out.plain.sasl.jaas.config", Value: "org.apache.kafka.common.security.plain.PlainLoginModule required " + users + ";"}
}

func setPassword(ctx context.Context, t *testing.T, admin *kadm.Client, user string, mechanism kadm.ScramMechanism, password string) {
	t.Helper()
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: mechanism, Iterations: 4096, Password: password}})
	if err == nil {
		err = altered.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Clients log in with each SASL mechanism, as users from the node's configuration and from the
// metadata.
func TestClientsAuthenticateWithEveryMechanism(t *testing.T) {
	synctest.Test(t, testClientsAuthenticate)
}

func testClientsAuthenticate(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startWithUsers(t, `user_ann="sesame"`,
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"},
		config.Property{Key: "connection.failed.authentication.delay.ms", Value: "0"},
		config.Property{Key: "connections.max.reauth.ms", Value: "50000"})
	admin := kadm.NewClient(c.client(kgo.SeedBrokers("node1:9092")))
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		setPassword(ctx, t, admin, "bob", mechanism, "sesame")
	}
	client := func(mechanism sasl.Mechanism) *kgo.Client {
		return c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(mechanism), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	bob := scram.Auth{User: "bob", Pass: "sesame"}
	for user, mechanism := range map[string]sasl.Mechanism{"ann": plain.Auth{User: "ann", Pass: "sesame"}.AsMechanism(), "bob": bob.AsSha256Mechanism()} {
		cl := client(mechanism)
		resp, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(ctx, cl)
		if err != nil || resp.PrincipalName != user {
			t.Errorf("user %s was identified as %q, error %v", user, resp.PrincipalName, err)
		}
	}
	cl := client(bob.AsSha512Mechanism())
	create(ctx, t, cl, "t", []int32{1})
	for range 6 { // longer than two sessions, so the client must re-authenticate
		produce(ctx, t, cl, "t", 1, 1)
		time.Sleep(20 * time.Second)
	}
	bob.Pass = "open"
	if err := client(bob.AsSha256Mechanism()).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("wrong password: got error %v, want SASL_AUTHENTICATION_FAILED", err)
	}
	if measured(c.brokers[1])["odradek_authentication_failures_total OUT"] == 0 {
		t.Error("the authentication failure was not counted")
	}
}

// Clients connect over TLS and authenticate with a certificate or a password. Meanwhile the node's
// certificate is replaced.
func TestTLSListenersAuthenticateAndReloadCertificates(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	ca, next := tlstest.New(t), tlstest.New(t)
	node, ann := ca.Issue("node", time.Hour, "node1"), ca.Issue("ann", time.Hour)
	c := startCluster(t, 1,
		config.Property{Key: "listeners", Value: "PLAINTEXT://node%d:9092,CONTROLLER://node%d:9093,CERTIFIED://node%d:9094,SECRET://node%d:9095"},
		config.Property{Key: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CERTIFIED:SSL,SECRET:SASL_SSL"},
		config.Property{Key: "ssl.keystore.key", Value: node.KeyPEM()}, config.Property{Key: "ssl.keystore.certificate.chain", Value: node.CertificatePEM()},
		config.Property{Key: "ssl.truststore.certificates", Value: ca.PEM()}, config.Property{Key: "ssl.client.auth", Value: "required"},
		config.Property{Key: "ssl.principal.mapping.rules", Value: "RULE:^CN=(.*?),.*$/$1/"},
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN"},
		config.Property{Key: "listener.name.secret.plain.sasl.jaas.config", Value: `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="sesame";`})
	client := func(port string, trusted *tlstest.Authority, shown []tls.Certificate, opts ...kgo.Opt) *kgo.Client {
		roots := x509.NewCertPool()
		roots.AddCert(trusted.Certificate)
		dial := func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := c.network.Dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: "node1", Certificates: shown}), nil
		}
		return c.client(append(opts, kgo.SeedBrokers("node1:"+port), kgo.Dialer(dial), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	}
	user := func(cl *kgo.Client) string {
		resp, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(ctx, cl)
		if err != nil {
			t.Fatal(err)
		}
		return resp.PrincipalName
	}
	certified := client("9094", ca, []tls.Certificate{{Certificate: [][]byte{ann.Certificate.Raw}, PrivateKey: ann.Key}})
	if got := user(certified); got != "ann" {
		t.Errorf("the certificate's user is %q, want ann", got)
	}
	secret := client("9095", ca, nil, kgo.SASL(plain.Auth{User: "bob", Pass: "sesame"}.AsMechanism()), kgo.ConsumeTopics("t"))
	if got := user(secret); got != "bob" {
		t.Errorf("the password's user is %q, want bob", got)
	}
	create(ctx, t, certified, "t", []int32{1})
	// larger than a single write to the kernel
	large := &kgo.Record{Topic: "t", Value: bytes.Repeat([]byte("0123456789"), 60_000)}
	if err := certified.ProduceSync(ctx, large).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if records := secret.PollFetches(ctx).Records(); len(records) != 1 || !bytes.Equal(records[0].Value, large.Value) {
		t.Errorf("consumed %d records, want only the large record, intact", len(records))
	}

	renewed := next.Issue("node", time.Hour, "node1")
	alter := func(settings map[string]string) error {
		var changes []kadm.AlterConfig
		for key, value := range settings {
			changes = append(changes, kadm.AlterConfig{Name: "listener.name.secret." + key, Value: &value})
		}
		altered, err := kadm.NewClient(certified).AlterBrokerConfigs(ctx, changes, 1)
		if err != nil {
			return err
		}
		if altered[0].Err != nil {
			return fmt.Errorf("%w: %s", altered[0].Err, altered[0].ErrMessage)
		}
		return nil
	}
	if err := alter(map[string]string{"ssl.keystore.key": renewed.KeyPEM()}); err == nil || !strings.Contains(err.Error(), "fits none of its 1 certificates") {
		t.Errorf("a key without its certificate: got error %v, want a mismatch error", err)
	}
	if err := alter(map[string]string{"ssl.keystore.key": renewed.KeyPEM(), "ssl.keystore.certificate.chain": renewed.CertificatePEM()}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new certificate is served", func() bool {
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return client("9095", next, nil, kgo.SASL(plain.Auth{User: "bob", Pass: "sesame"}.AsMechanism())).Ping(short) == nil
	})
	if got := user(certified); got != "ann" {
		t.Errorf("the other listener's user is %q, want ann", got)
	}
}

// Changing a password on a listener that also accepts tokens must not fetch the issuer's keys
// again.
func TestPasswordChangeDoesNotRefetchTokenKeys(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	asked := make(chan struct{}, 2)
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked <- struct{}{}
		fmt.Fprint(w, issuerKeys())
	}))
	defer issuer.Close()
	c := startWithUsers(t, "user_ann=old",
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,OAUTHBEARER"}, config.Property{Key: "sasl.oauthbearer.jwks.endpoint.url", Value: issuer.URL},
		config.Property{Key: "sasl.oauthbearer.expected.audience", Value: "kafka"}, config.Property{Key: "sasl.oauthbearer.expected.issuer", Value: "idp"},
		config.Property{Key: "connection.failed.authentication.delay.ms", Value: "0"})
	<-asked
	changed := usersInFile("user_ann=new")
	altered, err := kadm.NewClient(c.client()).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: changed.Key, Value: &changed.Value}}, 1)
	if err != nil || altered[0].Err != nil {
		t.Fatalf("changing the setting failed: error %v, responses %v", err, altered)
	}
	eventually(t, "the new password is accepted", func() bool {
		return c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(plain.Auth{User: "ann", Pass: "new"}.AsMechanism())).Ping(ctx) == nil
	})
	if len(asked) > 0 {
		t.Error("the issuer's keys were fetched again")
	}
}

// If a cluster's only listener requires a password, the initial users can log in from the start,
// and later changes replace their passwords.
func TestInitialUsersCanLogInAndBeChanged(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1,
		config.Property{Key: "listeners", Value: "SASL_PLAINTEXT://node%d:9092"}, config.Property{Key: "controller.quorum.voters", Value: ""},
		config.Property{Key: "sasl.enabled.mechanisms", Value: "SCRAM-SHA-256"},
		config.Property{Key: "initial.scram.users", Value: "SCRAM-SHA-256=[name=admin,password=sesame],SCRAM-SHA-256=[name=node,password=node]"},
		config.Property{Key: "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config", Value: `org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="node";`})
	as := func(password string) *kgo.Client {
		return c.client(kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha256Mechanism()))
	}
	admin := kadm.NewClient(as("sesame"))
	setPassword(ctx, t, admin, "admin", kadm.ScramSha256, "open")
	if err := as("open").Ping(ctx); err != nil {
		t.Error(err)
	}
	if err := as("sesame").Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("login with the initial password: got error %v, want SASL_AUTHENTICATION_FAILED", err)
	}
}

// A user creates a delegation token. Clients that log in with it act as that user and can't create
// tokens. Finally the token expires.
func TestDelegationTokenLifecycle(t *testing.T) { synctest.Test(t, testDelegationTokens) }

func testDelegationTokens(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startWithUsers(t, `user_ann="sesame" user_bob="sesame"`,
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256"}, config.Property{Key: "delegation.token.secret.key", Value: "secret"},
		config.Property{Key: "delegation.token.expiry.time.ms", Value: "24000"}, config.Property{Key: "delegation.token.expiry.check.interval.ms", Value: "1000"},
		config.Property{Key: "connection.failed.authentication.delay.ms", Value: "0"})
	as := func(mechanism sasl.Mechanism) *kgo.Client {
		return c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(mechanism))
	}
	ann, bob := as(plain.Auth{User: "ann", Pass: "sesame"}.AsMechanism()), as(plain.Auth{User: "bob", Pass: "sesame"}.AsMechanism())
	create := kmsg.NewPtrCreateDelegationTokenRequest()
	create.MaxLifetimeMillis = (48 * time.Second).Milliseconds()
	token, err := create.RequestWith(ctx, ann)
	if err != nil || token.ErrorCode != 0 || token.PrincipalName != "ann" {
		t.Fatalf("creating a token returned %+v and error %v, want a token for ann", token, err)
	}
	bearer := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
	again, err := create.RequestWith(ctx, as(bearer))
	if err != nil || again.ErrorCode != kerr.DelegationTokenRequestNotAllowed.Code || again.PrincipalName != "ann" {
		t.Errorf("creating a token with a token returned %+v and error %v, want DELEGATION_TOKEN_REQUEST_NOT_ALLOWED", again, err)
	}
	describe := kmsg.NewPtrDescribeDelegationTokenRequest()
	if listed, err := describe.RequestWith(ctx, ann); err != nil || len(listed.TokenDetails) != 1 || !bytes.Equal(listed.TokenDetails[0].HMAC, token.HMAC) {
		t.Errorf("describing tokens returned %+v and error %v, want ann's token", listed, err)
	}
	renew := func(cl *kgo.Client) (int16, time.Duration) {
		req := kmsg.NewPtrRenewDelegationTokenRequest()
		req.HMAC, req.RenewTimeMillis = token.HMAC, -1
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			t.Fatal(err)
		}
		return resp.ErrorCode, time.Until(time.UnixMilli(resp.ExpiryTimestamp)).Round(time.Second)
	}
	if code, _ := renew(bob); code != kerr.DelegationTokenOwnerMismatch.Code {
		t.Errorf("bob renewing ann's token: got %v, want DELEGATION_TOKEN_OWNER_MISMATCH", kerr.ErrorForCode(code))
	}
	time.Sleep(20 * time.Second)
	if code, left := renew(ann); code != 0 || left != 24*time.Second {
		t.Errorf("renewed for %v with error %v, want 24s", left, kerr.ErrorForCode(code))
	}
	time.Sleep(10 * time.Second)
	if err := as(bearer).Ping(ctx); err != nil {
		t.Errorf("login with a renewed token failed: %v", err)
	}
	if _, left := renew(ann); left != 18*time.Second {
		t.Errorf("renewed for %v, want the 18s that remain of its maximum lifetime", left)
	}
	time.Sleep(20 * time.Second)
	if err := as(bearer).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("login with an expired token: got error %v, want SASL_AUTHENTICATION_FAILED", err)
	}
	if listed, err := describe.RequestWith(ctx, ann); err != nil || len(listed.TokenDetails) != 0 {
		t.Errorf("describing tokens after the expiry returned %+v and error %v, want none", listed, err)
	}
	if token, err = create.RequestWith(ctx, ann); err != nil {
		t.Fatal(err)
	}
	expire := kmsg.NewPtrExpireDelegationTokenRequest()
	expire.HMAC, expire.ExpiryPeriodMillis = token.HMAC, -1
	if resp, err := expire.RequestWith(ctx, ann); err != nil || resp.ErrorCode != 0 {
		t.Errorf("expiring the token returned %+v and error %v, want success", resp, err)
	}
	if code, _ := renew(ann); code != kerr.DelegationTokenNotFound.Code {
		t.Errorf("renewing a removed token: got %v, want DELEGATION_TOKEN_NOT_FOUND", kerr.ErrorForCode(code))
	}
}

// A job cancels its token when it finishes, which may be after the token has expired.
func TestExpiredDelegationTokenCanOnlyBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithUsers(t, `user_ann="sesame"`, config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN"},
			config.Property{Key: "delegation.token.secret.key", Value: "secret"})
		ann := c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(plain.Auth{User: "ann", Pass: "sesame"}.AsMechanism()))
		token, err := (&kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: 1000}).RequestWith(t.Context(), ann)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		expire := kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: 1}
		if resp, err := expire.RequestWith(t.Context(), ann); err != nil || resp.ErrorCode != kerr.DelegationTokenExpired.Code {
			t.Errorf("changing the expiry time returned %+v and error %v, want DELEGATION_TOKEN_EXPIRED", resp, err)
		}
		expire.ExpiryPeriodMillis = -1
		if resp, err := expire.RequestWith(t.Context(), ann); err != nil || resp.ErrorCode != 0 || resp.ExpiryTimestamp <= token.MaxTimestamp {
			t.Errorf("removing the token returned %+v and error %v, want success and the current time", resp, err)
		}
	})
}

// The warning at startup names exactly the listeners that other machines can reach without
// authentication.
func TestUnauthenticatedListenersLogWarning(t *testing.T) {
	asks := &config.SASL{}
	var log bytes.Buffer
	b := &Broker{loggers: loggers.New(slog.New(slog.NewTextHandler(&log, nil)), "server"), node: config.Node{
		Listeners: []config.Listener{
			{Name: "OPEN"}, {Name: "ENCRYPTED", Host: "10.0.0.1", TLS: &config.TLS{ClientAuth: "requested"}},
			{Name: "LOCAL", Host: "localhost"}, {Name: "LOOPBACK", Host: "127.0.0.1"}, {Name: "PASSWORDS", SASL: asks}, {Name: "CERTIFICATES", TLS: &config.TLS{ClientAuth: "required"}},
		},
		Controller: &config.Listener{Name: "CONTROLLER"},
	}}
	b.warnOfOpenListeners()
	if !strings.Contains(log.String(), "listeners=OPEN,ENCRYPTED,CONTROLLER\n") || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("logged %q, want one warning that names OPEN, ENCRYPTED and CONTROLLER", log.String())
	}
}
