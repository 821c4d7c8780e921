package config

import (
	"slices"
	"strings"
	"testing"
)

const tokenNode = saslNode + "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=file:///keys\n" +
	"sasl.oauthbearer.allow.unverified.audience=true\nsasl.oauthbearer.allow.unverified.issuer=true\n"

func TestCustomPluginsAreRejected(t *testing.T) {
	for _, plugin := range Plugins() {
		for _, prefix := range []string{"", "listener.name.a.", "listener.name.a.plain."} {
			key := prefix + plugin.Key
			if _, _, err := loadText(t, tokenNode+key+"=com.example.Custom"); err == nil || !strings.Contains(err.Error(), key) || !strings.Contains(err.Error(), plugin.Alternative) {
				t.Errorf("%s: got %v, want an error with the key and its alternative", key, err)
			}
			for _, value := range append([]string{""}, plugin.Accepted...) {
				if _, _, err := loadText(t, tokenNode+key+"="+value+" "); err != nil {
					t.Errorf("%s=%s: got %v, want it accepted", key, value, err)
				}
			}
		}
		if _, _, err := loadClient(t, saslClient+plugin.Key+"=com.example.Custom"); (err != nil) != plugin.Client {
			t.Errorf("%s in a client's file: got %v, want an error: %v", plugin.Key, err, plugin.Client)
		}
	}
	for _, option := range tokenOptions {
		const key = "listener.name.a.oauthbearer.sasl.jaas.config"
		value := "M required " + option.name + `="true";`
		if _, _, err := loadText(t, tokenNode+key+"="+value); err == nil || !strings.Contains(err.Error(), option.alternative) {
			t.Errorf("%s: got %v, want an error with its alternative", option.name, err)
		}
		if Check(ScopeBroker, key, value) == nil {
			t.Errorf("a request may set %s, want it rejected", option.name)
		}
	}
}

func TestIneffectiveClientAuthIsReported(t *testing.T) {
	const node = "listeners=A://:1,B://:2\nlistener.security.protocol.map=A:PLAINTEXT,B:SASL_SSL\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"
	for text, want := range map[string]string{
		"ssl.client.auth=required":                                       "does not apply to the SASL_SSL listener B",
		"listener.name.a.ssl.client.auth=required":                       "does not use TLS",
		"ssl.client.auth=required\nlistener.name.b.ssl.client.auth=none": "",
	} {
		_, warnings, err := loadText(t, node+text)
		if got := strings.Join(warnings, "; "); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s\ngot error %v and warnings %q, want %q", text, err, got, want)
		}
	}
}

func TestPluginsThatAffectNoListenerAreIgnored(t *testing.T) {
	for _, text := range []string{
		"sasl.server.callback.handler.class=Custom\nssl.engine.factory.class=Custom\nsecurity.providers=Custom",
		saslNode + "listener.name.other.principal.builder.class=Custom",
		saslNode + "listener.name.a.scram-sha-256.sasl.server.callback.handler.class=Custom",
		saslNode + "sasl.oauthbearer.jwt.validator.class=Custom",
		tokenNode + "listener.name.a.oauthbearer.sasl.login.callback.handler.class=Custom",
	} {
		if _, warnings, err := loadText(t, text); err != nil || !strings.Contains(strings.Join(warnings, ""), "no effect") {
			t.Errorf("%s\ngot error %v and warnings %q, want only a warning", text, err, warnings)
		}
	}
}

// A class that a later version of Kafka adds must be reviewed before it is ignored.
func TestIgnoredClassesDoNotDecideAccess(t *testing.T) {
	reviewed := []string{
		"group.share.dlq.manager.class.name", "group.streams.topology.description.plugin.class",
		"group.share.persister.class.name", "remote.log.metadata.manager.class.name", "remote.log.metadata.manager.class.path",
		"remote.log.storage.manager.class.name", "remote.log.storage.manager.class.path", "sasl.oauthbearer.jwt.retriever.class",
	}
	for _, name := range IgnoredKeys() {
		if (strings.Contains(name, ".class") || strings.Contains(name, "provider")) && !slices.Contains(reviewed, name) {
			t.Errorf("%s is ignored, want it among the plug-ins or reviewed", name)
		}
	}
}

func TestMisspelledRestrictingKeysAreRejected(t *testing.T) {
	const tls = "listeners=CLIENTS://:1,NODE1://:2,INTERNAL://:3,M_TLS://:4\n" +
		"listener.security.protocol.map=CLIENTS:SSL,NODE1:SSL,INTERNAL:SSL,M_TLS:SSL,INTERNAL_:SSL\n"
	for text, meant := range map[string]string{
		"authorizer.class.nmae=" + standardAuthorizer:           "authorizer.class.name",
		"authorizer.class=" + standardAuthorizer:                "authorizer.class.name",
		"authorizer_class_name=com.example.Custom":              "authorizer.class.name",
		tls + "ssl.client.auht=required":                        "ssl.client.auth",
		tls + "ssl.truststore.locaton=/ca.pem":                  "ssl.truststore.location",
		tls + "listener.name.CLIENTS.ssl.client.auth=required":  "listener.name.clients.ssl.client.auth",
		tls + "listener.name.client.ssl.client.auth=required":   "listener.name.clients.ssl.client.auth",
		tls + "listener.name.m.tls.ssl.client.auth=required":    "listener.name.m_tls.ssl.client.auth",
		tokenNode + "sasl.oauthbearer.expected.audiences=kafka": "sasl.oauthbearer.expected.audience",

		"ssl.client.auht=required":                                 "",
		"ssl.enabled.mechanisms=PLAIN,SSL":                         "",
		tls + "ssl.client.auht=none":                               "",
		tls + "ssl.client.auht=required\nssl.client.auth=required": "",
		tls + "listener.name.node2.ssl.client.auth=required":       "",
		tls + "listener.name.external.ssl.client.auth=required":    "",
		tls + "listener.name.internal_.ssl.client.auth=required":   "",
	} {
		_, _, err := loadText(t, text)
		if meant == "" && err != nil || meant != "" && (err == nil || !strings.Contains(err.Error(), "misspelling of "+meant+",")) {
			t.Errorf("%s\ngot %v, want a misspelling of %q", text, err, meant)
		}
	}
}
