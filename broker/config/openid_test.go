package config

import (
	"strings"
	"testing"
)

// The console uses the listeners' identity provider unless another is configured, and a listener
// must accept its tokens.
func TestConsoleIdentityProvider(t *testing.T) {
	const (
		client = "console.oidc.client.id=console"
		tokens = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=https://a/keys\n" +
			"sasl.oauthbearer.expected.audience=kafka\nsasl.oauthbearer.allow.unverified.issuer=true\n" +
			"listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b;\n"
	)
	for _, test := range []struct{ set, issuer, refusal string }{
		{tokens + client + "\nsasl.oauthbearer.expected.issuer=https://a", "https://a", ""},
		{tokens + client + "\nsasl.oauthbearer.expected.issuer=https://a\nconsole.oidc.issuer=https://b", "https://b", ""},
		{tokens + client, "", "console.oidc.issuer is not set"},
		{tokens + client + "\nconsole.oidc.issuer=b.example", "", "Not an address that begins with https://"},
		{client + "\nconsole.oidc.issuer=https://b", "", "add OAUTHBEARER to sasl.enabled.mechanisms"},
	} {
		static, _, err := Load(settings(append(strings.Split(test.set, "\n"), "console.enable=true")...))
		switch {
		case test.refusal != "":
			if err == nil || !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("%s: got %v, want an error with %q", test.set, err, test.refusal)
			}
		case err != nil:
			t.Errorf("%s: unexpected error: %v", test.set, err)
		case static.Node().Metrics.OpenID.Issuer != test.issuer:
			t.Errorf("%s: got %+v, want the issuer %q", test.set, static.Node().Metrics.OpenID, test.issuer)
		}
	}
}

func TestTokensNeedAnAudienceAndAnIssuer(t *testing.T) {
	const (
		node                  = saslNode + "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=file:///keys"
		audience, anyAudience = "\nsasl.oauthbearer.expected.audience=kafka", "\nsasl.oauthbearer.allow.unverified.audience=true"
		issuer, anyIssuer     = "\nsasl.oauthbearer.expected.issuer=idp", "\nsasl.oauthbearer.allow.unverified.issuer=true"
	)
	for set, remedy := range map[string]string{
		"": anyAudience, issuer: anyAudience, anyIssuer: anyAudience, audience: anyIssuer, anyAudience: anyIssuer,
		audience + issuer: "", anyAudience + issuer: "", audience + anyIssuer: "",
	} {
		_, _, err := Load(settings(strings.Split(node+set, "\n")...))
		if (err != nil) != (remedy != "") || err != nil && !strings.Contains(err.Error(), remedy[1:]) {
			t.Errorf("with %q: got error %v, want one only if it can suggest %q", set, err, remedy)
		}
	}
}
