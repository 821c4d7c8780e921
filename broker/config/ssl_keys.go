package config

import (
	"slices"
	"strings"
)

// TLS holds a listener's TLS settings. Each store is a file or inline PEM text.
type TLS struct {
	KeystoreLocation, KeystorePassword, KeyPassword string
	KeystoreKey, KeystoreChain                      string
	TruststoreLocation, TruststorePassword          string
	TruststoreCertificates                          string
	ClientAuth                                      string // none, requested or required
	Protocols, CipherSuites                         []string
	EndpointIdentification                          string // https enables host name verification
	PrincipalRules                                  string
	// LegacyNames also identifies a certificate by the user name that earlier releases derived from
	// it.
	LegacyNames bool
}

// sslKeys are the TLS keys. Each can be set per listener (see listenerKey), and most can then be
// changed dynamically.
var sslKeys = table(func(t *TLS) []Key {
	return []Key{
		{Name: "ssl.keystore.location", Field: &t.KeystoreLocation, Type: String, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "File with the node's private key and its certificates, in PEM, PKCS12 or JKS. It is reloaded when it changes."},
		{Name: "ssl.keystore.password", Field: &t.KeystorePassword, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Password of ssl.keystore.location."},
		{Name: "ssl.key.password", Field: &t.KeyPassword, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Password of the private key; ssl.keystore.password when unset."},
		{Name: "ssl.keystore.key", Field: &t.KeystoreKey, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "The private key itself, in PEM, instead of ssl.keystore.location."},
		{Name: "ssl.keystore.certificate.chain", Field: &t.KeystoreChain, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "The certificates of ssl.keystore.key, in PEM."},
		{Name: "ssl.keystore.type", Type: String, Default: "JKS", Rule: storeTypes, Importance: Medium, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "No effect: the type is detected from the file's content."},
		{Name: "ssl.truststore.location", Field: &t.TruststoreLocation, Type: String, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "File with the trusted CA certificates, in PEM, PKCS12 or JKS; the system's CAs when unset. It is reloaded when it changes."},
		{Name: "ssl.truststore.password", Field: &t.TruststorePassword, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Password of ssl.truststore.location."},
		{Name: "ssl.truststore.certificates", Field: &t.TruststoreCertificates, Type: Password, Null: true, Importance: High, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "The trusted certificates themselves, in PEM, instead of ssl.truststore.location."},
		{Name: "ssl.truststore.type", Type: String, Default: "JKS", Rule: storeTypes, Importance: Medium, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "No effect: the type is detected from the file's content."},
		{Name: "ssl.client.auth", Field: &t.ClientAuth, Type: String, Default: "none", Rule: anyCaseOf("", "required", "requested", "none"), Importance: Medium, Agreement: OfAccess, Dynamic: true, OneNode: true,
			Doc: "Whether clients must present a certificate. For a SASL_SSL listener, it applies only if it is set for that listener."},
		{Name: "ssl.enabled.protocols", Field: &t.Protocols, Type: List, Default: "TLSv1.2,TLSv1.3", Rule: anyOf("TLSv1.2", "TLSv1.3", "TLSv1.1", "TLSv1", "SSLv3", "SSLv2Hello"), Importance: Medium, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "TLS versions that are enabled. Versions before TLSv1.2 can be listed but stay disabled, as in Java 17."},
		{Name: "ssl.cipher.suites", Field: &t.CipherSuites, Type: List, Default: "", Importance: Low, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Allowed cipher suites, by their standard names; all secure suites when empty. The TLSv1.3 suites can only be enabled or disabled together. Suites that only Java implements are skipped with a warning."},
		{Name: "ssl.endpoint.identification.algorithm", Field: &t.EndpointIdentification, Type: String, Default: "https", Importance: Low, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "With https, another node's certificate must match the host that is dialed. If empty, any trusted certificate is accepted."},
		{Name: "ssl.principal.mapping.rules", Field: &t.PrincipalRules, Type: String, Default: "DEFAULT", Importance: Low, Agreement: OfAccess,
			Doc: "Rules that map the subject of a client certificate to a user name: RULE:PATTERN/REPLACEMENT/[LU], or DEFAULT for the unchanged subject. The first matching rule applies."},
		{Name: "ssl.principal.legacy.names.enable", Field: &t.LegacyNames, Type: Boolean, Default: "true", Importance: Low, Agreement: OfAccess, WhenSet: true,
			Doc: "Earlier releases spelled some certificate subjects differently from Java. If true, ACLs, super.users, quotas and mapping rules in that spelling apply too. Not one of Kafka's keys."},
	}
})

var storeTypes = anyCaseOf("; convert other stores with: keytool -importkeystore -srckeystore FILE -srcstoretype TYPE "+
	"-destkeystore store.p12 -deststoretype PKCS12", "JKS", "PKCS12", "PEM", "JCEKS")

// anyCaseOf allows one of words in any letter case. remedy is appended to the error.
func anyCaseOf(remedy string, words ...string) Rule {
	allowed := strings.Join(words, ", ")
	return Rule{"[" + allowed + "]", func(value any) string {
		if slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, value.(string)) }) {
			return ""
		}
		return "String must be one of: " + allowed + remedy
	}}
}

// readTLS reads a listener's settings.
func readTLS(r reader, l *Listener) *TLS {
	t := &TLS{}
	fill(t, sslKeys, r.ofListener(l.Name, "").ofKey)
	if l.Protocol.Authenticates() {
		// SASL is sufficient unless the listener's own key also requires a certificate (KIP-684).
		t.ClientAuth = r.string(listenerPrefix + strings.ToLower(l.Name) + ".ssl.client.auth")
	}
	t.ClientAuth = strings.ToLower(t.ClientAuth)
	return t
}
