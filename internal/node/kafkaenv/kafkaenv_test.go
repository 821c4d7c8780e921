package kafkaenv

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/config"
)

// rootWith returns a temporary directory that contains files, keyed by path.
func rootWith(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// load reads variables, one per line, and loads the configuration that they specify.
func load(t *testing.T, root, variables string) (*config.Static, Settings, string) {
	t.Helper()
	var environ []string
	for line := range strings.Lines(variables) {
		environ = append(environ, strings.TrimSpace(line))
	}
	s, err := Read(environ, root)
	if err != nil {
		t.Fatal(err)
	}
	static, warnings, err := config.Load(s.Properties)
	if err != nil {
		t.Fatal(err)
	}
	return static, s, strings.Join(append(s.Warnings, warnings...), "\n")
}

func expectValues(t *testing.T, static *config.Static, want map[string]string) {
	t.Helper()
	for key, value := range want {
		if got := static.Values()[key]; got != value {
			t.Errorf("%s is %q, want %q", key, got, value)
		}
	}
}

func TestVariableNamesMapToKeys(t *testing.T) {
	for name, want := range map[string]string{
		"KAFKA_LOG_RETENTION_MS": "log.retention.ms",
		"KAFKA_CFG_NODE_ID":      "node.id",
		"KAFKA_LISTENER_NAME_A__B_SCRAM___SHA___256_SASL_JAAS_CONFIG":   "listener.name.a_b.scram-sha-256.sasl.jaas.config",
		"KAFKA_LISTENER_NAME_SASL_SSL_CLIENT_AUTH":                      "listener.name.sasl.ssl.client.auth",
		"KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH":              "listener.name.sasl_ssl.ssl.client.auth",
		"KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": "listener.name.sasl_plaintext.plain.sasl.jaas.config",
	} {
		if got := keyOf(name); got != want {
			t.Errorf("%s is the key %s, want %s", name, got, want)
		}
	}
}

func TestPlaintextClusterIsTranslated(t *testing.T) {
	static, s, warnings := load(t, "", `
		CLUSTER_ID=q1Sh-9_ISia_zwGINzRvyQ
		KAFKA_KRAFT_CLUSTER_ID=q1Sh-9_ISia_zwGINzRvyQ
		KAFKA_NODE_ID=2
		KAFKA_PROCESS_ROLES=broker,controller
		KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093
		KAFKA_LISTENERS=INSIDE://:19092,CONTROLLER://:9093,FROM_HOST://:9092
		KAFKA_ADVERTISED_LISTENERS=INSIDE://b:19092,FROM_HOST://localhost:29092
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,FROM_HOST:PLAINTEXT
		KAFKA_CFG_NUM_PARTITIONS=6
		KAFKA_NUM_PARTITIONS=2
		KAFKA_LOG_RETENTION_MS=-1
		KAFKA_HEAP_OPTS=hidden
		KAFKA_CLIENT_PASSWORDS=hidden
		KAFKA_PORT=tcp://hidden:9092
		KAFKA_LOG_RETENTON_HOURS=hidden
		PATH=/usr/bin`)
	expectValues(t, static, map[string]string{"node.id": "2", "num.partitions": "6", "log.retention.ms": "-1"})
	if s.ClusterID != "q1Sh-9_ISia_zwGINzRvyQ" {
		t.Errorf("the cluster ID is %q, want that of CLUSTER_ID", s.ClusterID)
	}
	for text, want := range map[string]bool{
		"KAFKA_HEAP_OPTS": true, "KAFKA_CLIENT_PASSWORDS": true, "KAFKA_PORT": true, "KAFKA_LOG_RETENTON_HOURS": true,
		"hidden": false, "PATH": false, "CLUSTER_ID": false, "KAFKA_NODE_ID": false,
	} {
		if strings.Contains(warnings, text) != want {
			t.Errorf("want %s in the warnings: %v, got:\n%s", text, want, warnings)
		}
	}
}

func TestZooKeeperBrokerBecomesASingleNode(t *testing.T) {
	static, _, _ := load(t, "", `
		KAFKA_BROKER_ID=7
		KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181
		KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,HOST://[::1]:9092
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT`)
	expectValues(t, static, map[string]string{"node.id": "7", "listeners": "PLAINTEXT://:29092,HOST://:9092"})
}

// describeLogins returns the mechanisms, the users of PLAIN and the node's own login, by listener.
func describeLogins(static *config.Static) map[string]string {
	n, all := static.Node(), map[string]string{}
	for _, l := range append(n.Listeners, n.Quorum) {
		if l.SASL != nil {
			all[l.Name] = fmt.Sprint(l.SASL.Enabled, l.SASL.Mechanisms[0].Passwords, l.Login)
		}
	}
	return all
}

func TestApacheSecurityVariablesAreTranslated(t *testing.T) {
	root := rootWith(t, map[string]string{
		"/etc/kafka/secrets/store_password": "changeit\r\n",
		"/etc/kafka/jaas.conf": `// KafkaServer { in a comment };
			KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required username="other" password="x"; };
			KafkaServer {
				org.apache.kafka.common.security.scram.ScramLoginModule required;
				org.apache.kafka.common.security.plain.PlainLoginModule required /* the node's own */
				username="node" password="a;b}//c"
				user_node="a;b}//c";
			};
			outside.KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="x"; };`,
	})
	static, _, warnings := load(t, root, `
		KAFKA_LISTENERS=SASL_SSL://:9092,OUTSIDE://:9094
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SASL_SSL:SASL_SSL,OUTSIDE:SASL_PLAINTEXT
		KAFKA_SASL_ENABLED_MECHANISMS=PLAIN
		KAFKA_OPTS=-Xss1m -Djava.security.auth.login.config=/etc/kafka/jaas.conf
		KAFKA_SSL_KEYSTORE_FILENAME=node.jks
		KAFKA_SSL_KEYSTORE_CREDENTIALS=store_password
		KAFKA_SSL_KEY_CREDENTIALS=store_password
		KAFKA_SSL_KEY_PASSWORD=direct
		KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=`)
	want := map[string]string{"SASL_SSL": "[PLAIN] map[node:a;b}//c] &{PLAIN node a;b}//c false}", "OUTSIDE": "[PLAIN] map[ann:x] <nil>"}
	if got := describeLogins(static); !maps.Equal(got, want) || warnings != "" {
		t.Errorf("got logins %q and warnings %q, want %q and none", got, warnings, want)
	}
	tls := static.Node().Listeners[0].TLS
	if tls.KeystoreLocation != filepath.Join(root, "etc/kafka/secrets/node.jks") || tls.KeystorePassword != "changeit" || tls.KeyPassword != "direct" || tls.EndpointIdentification != "" {
		t.Errorf("got TLS settings %+v, want those of the variables", tls)
	}
}

func TestBitnamiSecurityVariablesAreTranslated(t *testing.T) {
	const certs = "/opt/bitnami/kafka/config/certs/"
	const variables = `
		KAFKA_CFG_LISTENERS=INTERNAL://:9092,CLIENT://:9094,CONTROLLER://:9093
		KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_PLAINTEXT,CLIENT:SASL_SSL,CONTROLLER:SASL_PLAINTEXT
		KAFKA_CLIENT_USERS=ann,bob
		KAFKA_CLIENT_PASSWORDS=a\1;b2
		KAFKA_INTER_BROKER_USER=node
		KAFKA_INTER_BROKER_PASSWORD=n 3
		KAFKA_CONTROLLER_PASSWORD=c"4
		KAFKA_CERTIFICATE_PASSWORD=changeit
		KAFKA_TLS_CLIENT_CLIENT_AUTH=requested
	`
	root := rootWith(t, map[string]string{certs + "kafka.keystore.jks": "", certs + "kafka.keystore.pem": "chain\n", certs + "kafka.keystore.key": "key\n"})
	static, _, warnings := load(t, root, variables)
	want := map[string]string{
		"INTERNAL":   `[PLAIN SCRAM-SHA-256 SCRAM-SHA-512] map[ann:a\1 bob:b2 node:n 3] &{PLAIN node n 3 false}`,
		"CLIENT":     `[PLAIN SCRAM-SHA-256 SCRAM-SHA-512] map[ann:a\1 bob:b2] <nil>`,
		"CONTROLLER": `[PLAIN] map[controller_user:c"4] &{PLAIN controller_user c"4 false}`,
	}
	if got := describeLogins(static); !maps.Equal(got, want) || warnings != "" {
		t.Errorf("got logins %q and warnings %q, want %q and none", got, warnings, want)
	}
	if users := static.InitialUsers(); len(users) != 6 || users[2].Name != "node" || users[2].Password != "n 3" {
		t.Errorf("got the SCRAM users %+v, want ann, bob and node for both mechanisms", users)
	}
	expectValues(t, static, map[string]string{
		"ssl.keystore.location": filepath.Join(root, certs, "kafka.keystore.jks"), "ssl.keystore.password": "changeit",
		"ssl.truststore.location": filepath.Join(root, certs, "kafka.truststore.jks"),
		"ssl.client.auth":         "required", "listener.name.client.ssl.client.auth": "requested",
	})
	static, _, _ = load(t, root, variables+"KAFKA_TLS_TYPE=PEM")
	expectValues(t, static, map[string]string{"ssl.keystore.location": "", "ssl.keystore.key": "key", "ssl.keystore.certificate.chain": "chain"})
}

const onlyClientCredentials = `
	KAFKA_CFG_NODE_ID=0
	KAFKA_CFG_LISTENERS=CLIENT://:9092,CONTROLLER://:9093
	KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
	KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a:9093
	KAFKA_CLIENT_USERS=ann
	KAFKA_CLIENT_PASSWORDS=hidden
`

func TestSingleNodeNeedsOnlyClientCredentials(t *testing.T) {
	first, _, _ := load(t, "", onlyClientCredentials)
	if got, want := describeLogins(first)["CLIENT"], "map[ann:hidden] &{PLAIN ann hidden false}"; !strings.HasSuffix(got, want) {
		t.Errorf("got the logins %q, want %q", got, want)
	}
	if users := first.InitialUsers(); len(users) != 2 || users[0].Name != "ann" || users[1].Name != "ann" {
		t.Errorf("got the SCRAM users %+v, want only ann for both mechanisms", users)
	}
	second, _, _ := load(t, "", onlyClientCredentials)
	if password := first.Node().Quorum.Login.Password; password == second.Node().Quorum.Login.Password {
		t.Errorf("got the controller's password %q twice, want a random one", password)
	}
}

func TestSeveralNodesNeedTheirOwnCredentials(t *testing.T) {
	const voters = "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a:9093,1@b:9093 "
	for variables, want := range map[string]string{
		voters + "KAFKA_CONTROLLER_PASSWORD=hidden":                                 "KAFKA_INTER_BROKER_USER and KAFKA_INTER_BROKER_PASSWORD",
		voters + "KAFKA_INTER_BROKER_PASSWORD=hidden":                               "KAFKA_CONTROLLER_USER and KAFKA_CONTROLLER_PASSWORD",
		"KAFKA_CFG_PROCESS_ROLES=controller KAFKA_CFG_LISTENERS=CONTROLLER://:9093": "KAFKA_CONTROLLER_USER and KAFKA_CONTROLLER_PASSWORD",
	} {
		s, err := Read(strings.Fields(onlyClientCredentials+variables), "")
		if err == nil {
			_, _, err = config.Load(s.Properties)
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: got error %v, want %q and no password", variables, err, want)
		}
	}
}

func TestErrorsNameTheVariable(t *testing.T) {
	const withSASL = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 "
	for variables, want := range map[string]string{
		"CLUSTER_ID=a KAFKA_CLUSTER_ID=b":                                 "KAFKA_CLUSTER_ID: the cluster ID differs from that in CLUSTER_ID",
		`CLUSTER_ID="a"`:                                                  "CLUSTER_ID: a cluster ID has",
		"KAFKA_SSL_KEY_CREDENTIALS=missing":                               "KAFKA_SSL_KEY_CREDENTIALS: open ",
		withSASL + "KAFKA_OPTS=-Djava.security.auth.login.config=/none":   "KAFKA_OPTS: open ",
		withSASL + "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=hidden": "KAFKA_CLIENT_PASSWORDS: expected one password for each user",
		withSASL + "KAFKA_INTER_BROKER_USER=a":                            "KAFKA_INTER_BROKER_PASSWORD: expected one password",
		withSASL + "KAFKA_INTER_BROKER_PASSWORD=hidden]":                  "must not contain",
	} {
		_, err := Read(strings.Fields(variables), t.TempDir())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: got error %v, want %q and no password", variables, err, want)
		}
	}
}

func TestImageDefaults(t *testing.T) {
	const (
		mounts    = "/proc/self/mounts"
		identity  = DataDir + "/meta.properties"
		bitnami   = "overlay / overlay rw 0 0\n/dev/vda1 /var/lib/odradek ext4 rw 0 0\n/dev/vda1 /bitnami ext4 rw 0 0\n"
		kafkaLogs = "/dev/vda1 /tmp/kafka-logs ext4 rw 0 0\n"
		localhost = " listeners=PLAINTEXT://:9092 advertised.listeners=PLAINTEXT://localhost:9092"
	)
	for name, c := range map[string]struct {
		files      map[string]string
		key, value string
		want       string
	}{
		"nothing":                  {want: "log.dirs=/var/lib/odradek" + localhost},
		"Bitnami's volume":         {files: map[string]string{mounts: bitnami}, want: "log.dirs=/bitnami/kafka/data" + localhost},
		"wurstmeister's volume":    {files: map[string]string{mounts: "/dev/vda1 /kafka ext4 rw 0 0"}, want: "log.dirs=/kafka/kafka-logs" + localhost},
		"Apache's default":         {files: map[string]string{mounts: "/dev/vda1 /tmp/kraft-combined-logs ext4 rw 0 0"}, want: "log.dirs=/tmp/kraft-combined-logs" + localhost},
		"Kafka's default":          {files: map[string]string{mounts: kafkaLogs}, want: "log.dirs=/tmp/kafka-logs" + localhost},
		"data of release 0.4.0":    {files: map[string]string{mounts: kafkaLogs, identity: ""}, want: "log.dirs=/var/lib/odradek" + localhost},
		"volume of release 0.4.0":  {files: map[string]string{mounts: kafkaLogs + bitnami}, want: "log.dirs=/bitnami/kafka/data" + localhost},
		"read-only /kafka":         {files: map[string]string{mounts: "/dev/vda1 /kafka ext4 ro 0 0"}, want: "log.dirs=/var/lib/odradek" + localhost},
		"data of an earlier start": {files: map[string]string{mounts: bitnami, identity: ""}, want: "log.dirs=/var/lib/odradek" + localhost},
		"listeners are set":        {key: "listeners", value: "A://:1", want: "log.dirs=/var/lib/odradek"},
		"ZooKeeper is named":       {key: "zookeeper.connect", value: "z:1", want: "log.dirs=/var/lib/odradek listeners=PLAINTEXT://:9092"},
		"log.dirs is set":          {key: "log.dirs", value: "/data", want: localhost[1:]},
		"log.dirs has the data":    {files: map[string]string{identity: ""}, key: "log.dirs", value: DataDir + "/,/data", want: localhost[1:]},
		"log.dirs lacks the data":  {files: map[string]string{identity: ""}, key: "log.dirs", value: "/data", want: "X: log.dirs does not include /var/lib/odradek, which has this node's data: add it, or remove the setting"},
	} {
		root := rootWith(t, c.files)
		defaults, err := Image{Root: root}.Defaults([]config.Property{{Key: c.key, Value: root + c.value, Origin: "X"}})
		var parts []string
		for _, p := range defaults {
			parts = append(parts, p.Key+"="+p.Value)
		}
		if err != nil {
			parts = append(parts, err.Error())
		}
		if got := strings.ReplaceAll(strings.Join(parts, " "), root, ""); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	const file = "/mnt/shared/config/server.properties"
	root := rootWith(t, map[string]string{file: "", DevelopmentFile: ""})
	if got, want := (Image{Root: root}).ConfigFiles(), []string{root + DevelopmentFile, root + file}; !slices.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
}

func FuzzParseJAAS(f *testing.F) {
	f.Add(`KafkaServer { Module required a="b;\"" /* c */ d='e'; }; // f`)
	f.Fuzz(func(t *testing.T, text string) {
		logins := 0
		for _, section := range parseJAAS(text) {
			logins += len(section)
		}
		if semicolons := strings.Count(text, ";"); logins > semicolons {
			t.Errorf("got %d logins from %d semicolons", logins, semicolons)
		}
	})
}

func TestClientAuthAppliesToAnyKeyStore(t *testing.T) {
	static, _, _ := load(t, t.TempDir(), `
		KAFKA_CFG_LISTENERS=SSL://:9092
		KAFKA_CFG_SSL_KEYSTORE_LOCATION=/elsewhere/node.jks
		KAFKA_TLS_CLIENT_AUTH=required`)
	expectValues(t, static, map[string]string{"ssl.client.auth": "required"})
}

func TestJavaOptionsThatRestrictTrustAreRejected(t *testing.T) {
	const revocation, store = "KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true", "KAFKA_OPTS=-Djavax.net.ssl.trustStore=/ca.jks"
	for variables, rejected := range map[string]bool{
		"KAFKA_LISTENERS=SSL://:1 " + revocation:                                  true,
		"KAFKA_LISTENERS=SSL://:1 " + store:                                       true,
		"KAFKA_LISTENERS=SSL://:1 KAFKA_SSL_TRUSTSTORE_LOCATION=/ca.jks " + store: false,
		"KAFKA_LISTENERS=PLAINTEXT://:1 " + revocation:                            false,
	} {
		if _, err := Read(strings.Fields(variables), t.TempDir()); (err != nil) != rejected {
			t.Errorf("%s: got error %v, want an error: %v", variables, err, rejected)
		}
	}
}

func TestUnusedVolumeIsReported(t *testing.T) {
	for _, c := range []struct{ mountPoint, dataDir, want string }{
		{"/var/lib/kafka/data", DataDir, "--renew-anon-volumes"},
		{"/var/lib/kafka", "/var/lib/kafka-logs", "set log.dirs to /var/lib/kafka/data"},
		{"/var/lib/kafka/data", "/var/lib/kafka/data", ""},
		{"/bitnami", "/bitnami/logs", ""},
		{DataDir, "/data", ""},
	} {
		root := rootWith(t, map[string]string{"/proc/self/mounts": "/dev/vda1 " + c.mountPoint + " ext4 rw 0 0\n"})
		got := strings.Join(Image{Root: root}.Warnings([]string{root + c.dataDir}), "")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("volume at %s, data in %s: got the warning %q, want %q", c.mountPoint, c.dataDir, got, c.want)
		}
	}
}

func TestSkippedInitScriptsAreReported(t *testing.T) {
	root := rootWith(t, map[string]string{"/docker-entrypoint-initdb.d/topics.sh": ""})
	if got := (Image{Root: root}).Warnings(nil); len(got) != 1 || !strings.Contains(got[0], "are not run") {
		t.Errorf("got the warnings %q, want one about the scripts", got)
	}
}

func TestZooKeeperAuthorizerEnablesACLs(t *testing.T) {
	static, _, _ := load(t, "", "KAFKA_LOG_DIRS=/data\nKAFKA_CFG_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer")
	if got := static.Node().Access.Authorizer; !strings.HasSuffix(got, ".StandardAuthorizer") {
		t.Errorf("got the authorizer %q, want StandardAuthorizer", got)
	}
}

func TestDevelopmentImageContinuesWithEmptyDisks(t *testing.T) {
	properties, err := config.ParseProperties(DevelopmentSettings())
	if got := valueOf(properties, "empty.leader.election.enable"); err != nil || got != "true" {
		t.Errorf("got empty.leader.election.enable=%q and error %v, want true", got, err)
	}
}
