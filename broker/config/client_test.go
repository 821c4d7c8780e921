package config

import (
	"reflect"
	"strings"
	"testing"
)

func loadClient(t *testing.T, text string) (*Client, []string, error) {
	t.Helper()
	properties, err := ParseProperties(text)
	if err != nil {
		t.Fatal(err)
	}
	for i := range properties {
		properties[i].Origin = "c.properties: " + properties[i].Origin
	}
	return LoadClient(properties)
}

func TestLoadClientReadsConnectionSettings(t *testing.T) {
	c, warnings, err := loadClient(t, "bootstrap.servers=a:1, b:2\r\nsecurity.protocol=sasl_ssl\r\nssl.truststore.location=ca.pem\r\nssl.truststore.type=PEM\r\n"+
		"sasl.mechanism=SCRAM-SHA-512\r\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\r\n  username=\"ann\" password=\"a\\\\\"b\";\r\nacks=all\r\n")
	if err != nil || len(warnings) > 0 {
		t.Fatalf("loading the client configuration returned error %v and warnings %v, want neither", err, warnings)
	}
	if want := (&Login{Mechanism: "SCRAM-SHA-512", User: "ann", Password: `a"b`}); !reflect.DeepEqual(c.Login, want) {
		t.Errorf("login = %+v, want ann with SCRAM-SHA-512", c.Login)
	}
	if c.Protocol != SASLSSL || !reflect.DeepEqual(c.Servers, []string{"a:1", "b:2"}) || c.TLS.TruststoreLocation != "ca.pem" || c.TLS.EndpointIdentification != "https" {
		t.Errorf("got %+v with %+v, want SASL_SSL to a:1 and b:2, trusting ca.pem with host verification", c, c.TLS)
	}
	if c, _, err := loadClient(t, ""); err != nil || c.Protocol != Plaintext || c.TLS != nil || c.Login != nil {
		t.Errorf("an empty file gave %+v (error %v), want PLAINTEXT without TLS or a login", c, err)
	}
	if c, _, err := loadClient(t, "security.protocol=SSL\nssl.endpoint.identification.algorithm="); err != nil || c.TLS.EndpointIdentification != "" {
		t.Errorf("an empty identification algorithm gave %+v (error %v), want no host name verification", c, err)
	}
}

// All unknown keys share one warning.
func TestLoadClientWarnsOfUnknownKeys(t *testing.T) {
	_, warnings, err := loadClient(t, "secruity.protocol=SSL\nsasl_mechanism=PLAIN\nnum.partitions=3\nlinger.ms=5\n")
	want := []string{"c.properties: unknown keys have no effect: line 1 secruity.protocol (is security.protocol meant?), " +
		"line 2 sasl_mechanism (is sasl.mechanism meant?), line 3 num.partitions"}
	if err != nil || !reflect.DeepEqual(warnings, want) {
		t.Errorf("got warnings %q and error %v, want %q", warnings, err, want)
	}
	if _, warnings, _ := loadClient(t, "client.id=\"me\"\n"); len(warnings) != 1 || !strings.Contains(warnings[0], "quotation marks") {
		t.Errorf("got warnings %q, want one about quotation marks", warnings)
	}
}

func TestLoadClientErrorsNameKeyAndLine(t *testing.T) {
	const oauth = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
	const scram = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"
	for text, want := range map[string][]string{
		"security.protocol=TLS":                           {"c.properties: line 1", "security.protocol", "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"},
		"security.protocol=SASL_SSL\nsasl.jaas.config=x;": {"sasl.mechanism", "GSSAPI; allowed: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER"},
		scram: {"SASL_SSL needs it for SCRAM-SHA-256, as in: sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="},
		scram + "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"ann\" password=\"secret\"":  {"line 3", "semicolon"},
		scram + "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"ann\" passwort=\"secret\";": {"line 3", `password="PASSWORD"`},
		scram + "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"ann\" password=\"secret\";": {"line 3", "PlainLoginModule is not the login module of SCRAM-SHA-256", "ScramLoginModule required"},
		oauth: {"sasl.oauthbearer.token.endpoint.url", "file:///"},
	} {
		_, _, err := loadClient(t, text)
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error without the password", text, err)
			continue
		}
		for _, words := range want {
			if !strings.Contains(err.Error(), words) {
				t.Errorf("%s: got error %v, want it to contain %q", text, err, words)
			}
		}
	}
}

func TestLoadClientReadsTokenSource(t *testing.T) {
	const oauth = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n" + tokenURL + "=https://idp/token\n"
	want := &TokenSource{URL: "https://idp/token", ClientID: "me", ClientSecret: "secret", Scope: "kafka"}
	for _, text := range []string{
		"sasl.oauthbearer.client.credentials.client.id=me\nsasl.oauthbearer.client.credentials.client.secret=secret\nsasl.oauthbearer.scope=kafka",
		`sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="me" clientSecret="secret" scope="kafka";`,
	} {
		if c, _, err := loadClient(t, oauth+text); err != nil || !reflect.DeepEqual(c.Token, want) || c.Login != nil {
			t.Errorf("%s: got %+v, %v; want the token source %+v and no login", text, c, err, want)
		}
	}
	if _, _, err := loadClient(t, oauth); err == nil || !strings.Contains(err.Error(), "set both") {
		t.Errorf("without client credentials: got error %v, want one that asks to set both", err)
	}
}

func TestLoadClientReadsExtensionsAndEncoding(t *testing.T) {
	const file = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n" + tokenURL + "=file:///token\n" + encodeSecret + "=false\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	c, _, err := loadClient(t, file+`scope="kafka" extension_logicalCluster="lkc-1";`)
	if err != nil || !reflect.DeepEqual(c.Extensions, map[string]string{"logicalCluster": "lkc-1"}) || !reflect.DeepEqual(c.Token.URLEncode, new(false)) {
		t.Errorf("got %+v, %v; want one extension and no encoding", c, err)
	}
	for _, option := range []string{`extension_auth="x"`, `extension_a1="x"`, `extension_a="é"`} {
		if _, _, err := loadClient(t, file+option+";"); err == nil || !strings.Contains(err.Error(), "an extension needs") {
			t.Errorf("%s: got error %v, want one about the extension", option, err)
		}
	}
}

func TestIAMOptionsAreHonouredOrRejected(t *testing.T) {
	const start = "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\nsasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n" +
		"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "
	for rest, want := range map[string]*IAM{
		";": {}, `awsProfileName="msk";`: {Profile: "msk"}, ";\n" + IAMInstanceRoleKey + "=true": {InstanceRole: true},
		`awsRoleArn="arn";`: nil, "awsProfileName=msk;\n" + IAMInstanceRoleKey + "=true": nil,
	} {
		c, _, err := loadClient(t, start+rest)
		if (err != nil) != (want == nil) || err == nil && *c.IAM != *want {
			t.Errorf("%q: got %+v and error %v, want %+v", rest, c, err, want)
		}
	}
}
