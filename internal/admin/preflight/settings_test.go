package preflight

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

func parse(t *testing.T, lines ...string) []config.Property {
	t.Helper()
	properties, err := config.ParseProperties(strings.Join(lines, "\n"))
	testutil.Must(t, err)
	return properties
}

// wantFindings expects one finding of a kind for each text, and no other of that kind.
func wantFindings(t *testing.T, r *Report, kind Kind, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind == kind && f.Remedy != "" && strings.Contains(f.String(), text) }) {
			t.Errorf("no %s with a remedy has the text %q: %v", kind, text, r.Findings)
		}
	}
	if got := r.Count(kind); got != len(texts) {
		t.Errorf("got %d findings of the kind %s, want %d: %v", got, kind, len(texts), r.Findings)
	}
}

func TestAllObstaclesOfAFileAreListedAtOnce(t *testing.T) {
	dir := filepath.ToSlash(t.TempDir())
	testutil.Must(t, os.WriteFile(dir+"/broken.jks", []byte("not a key store"), 0o600))
	testutil.Must(t, os.WriteFile(dir+"/meta.properties", []byte("version=0"), 0o600))
	withLogin := func(users string, more ...string) []string {
		return append([]string{"broker.id=1", "controller.quorum.voters=1@a:9093,2@b:9093", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
			"controller.listener.names=CONTROLLER", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
			`listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="a" ` + users}, more...)
	}
	for name, c := range map[string]struct{ file, obstacles, unchecked []string }{
		"single broker": {file: []string{"broker.id=1", "zookeeper.connect=zk:2181", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"}},
		"cluster, on a machine with Kafka's data": {
			file:      []string{"broker.id=1", "zookeeper.connect=a:2181,b:2181", "log.dirs=" + dir},
			obstacles: []string{"controller.quorum.voters="},
		},
		"cluster whose nodes are no super users": {
			file:      []string{"broker.id=1", "controller.quorum.voters=1@a:9093,2@b:9093", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true"},
			obstacles: []string{"super.users"},
		},
		"login of a super user":                                  {file: withLogin(`user_node="a";`, "super.users=User:node")},
		"login of another user":                                  {file: withLogin(`user_node="a";`, "super.users=User:admin"), obstacles: []string{"super.users"}},
		"login with a password that the listener lacks":          {file: withLogin(`user_node="b";`, "super.users=User:node"), obstacles: []string{"SASL_AUTHENTICATION_FAILED"}},
		"login of a node that is no controller":                  {file: withLogin(";", "broker.id=3", "process.roles=broker", "super.users=User:node")},
		"login of another user, on a node that is no controller": {file: withLogin(";", "broker.id=3", "process.roles=broker"), obstacles: []string{"super.users"}},
		"cluster whose ZooKeeper was only removed":               {file: []string{"broker.id=1", "default.replication.factor=3"}, obstacles: []string{"controller.quorum.voters="}},
		"errors in every stage of loading": {
			file: []string{"broker.id=-1", "log.segment.bytes=1000", "authorizer.class.name=org.example.Ranger", "create.topic.policy.class.name=org.example.Policy",
				"listeners=SASL_PLAINTEXT://:9092", "sasl.enabled.mechanisms=GSSAPI,PLAIN,AWS_MSK_IAM,OAUTHBEARER", "principal.builder.class=org.example.Builder",
				"listener.name.sasl_plaintext.plain.sasl.server.callback.handler.class=org.example.LDAP", "sasl.oauthbearer.expected.issuer=me", "sasl.oauthbearer.expected.audience=us"},
			obstacles: []string{"node.id", "log.segment.bytes: Value must be at least 1048576 (allowed: [1048576,...])\n  - line 2", "org.example.Ranger", "create.topic.policy", "enables GSSAPI", "enables AWS_MSK_IAM",
				"plain.sasl.jaas.config", "jwks.endpoint.url", "principal.builder.class", "callback.handler.class"},
		},
		"Kerberos by default": {
			file:      []string{"listeners=SASL_PLAINTEXT://:9092", "client.quota.callback.class=org.example.Quotas"},
			obstacles: []string{"enables GSSAPI", "scram-sha-512.sasl.jaas.config", "client.quota.callback.class"},
		},
		"invalid listener hides plug-ins": {
			file:      []string{"listeners=9092", "principal.builder.class=org.example.Builder"},
			obstacles: []string{"NAME://host:port"}, unchecked: []string{"plug-ins"},
		},
		"key stores": {
			file: []string{"listeners=A://:9092,B://:9093", "listener.security.protocol.map=A:SSL,B:SSL",
				"listener.name.a.ssl.keystore.location=" + dir + "/broken.jks", "listener.name.b.ssl.keystore.location=" + dir + "/absent.jks"},
			obstacles: []string{"broken.jks"}, unchecked: []string{"absent.jks"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := Check(t.Context(), Options{File: parse(t, c.file...)})
			testutil.Must(t, err)
			wantFindings(t, r, Obstacle, c.obstacles...)
			wantFindings(t, r, Unchecked, c.unchecked...)
		})
	}
}

func TestFindingsHaveNoSecrets(t *testing.T) {
	r, err := Check(t.Context(), Options{File: parse(t,
		"zookeeper.connect=a:1,b:1", "listeners=SASL_SSL://:9092", "sasl.enabled.mechanisms=PLAIN", "ssl.keystore.password=hunter2", "hunter2", "ssl.key.passwordhunter2",
		`listener.name.sasl_ssl.plain.sasl.jaas.config=org.example.Module required password="hunter2"`, "num.partitions=1 ssl.truststore.password=hunter2",
		"delegation.token.master.key=hunter2", "zookeeper.ssl.keystore.password=hunter2")})
	testutil.Must(t, err)
	if got := fmt.Sprintf("%#v", r.Findings); strings.Contains(got, "hunter2") || !strings.Contains(got, "delegation tokens") || r.Count(Obstacle) != 3 {
		t.Errorf("got %v, want three obstacles and the delegation tokens, without the password", r.Findings)
	}
}
