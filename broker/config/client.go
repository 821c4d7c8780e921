package config

import (
	"cmp"
	_ "embed"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"odradek/broker/sasl"
)

// Client holds a client's connection settings, from a properties file in the format of Kafka's
// clients.
type Client struct {
	Servers  []string // bootstrap servers as host:port; empty if unset
	ID       string   // client.id
	Protocol Protocol
	TLS      *TLS         // nil when the protocol has no encryption
	Login    *Login       // name and password; nil without SASL, and with OAUTHBEARER or AWS_MSK_IAM
	Token    *TokenSource // nil unless the client authenticates with OAUTHBEARER
	// Extensions are sent with an OAUTHBEARER token (KIP-342). They come from the extension_* options
	// in sasl.jaas.config.
	Extensions map[string]string
	IAM        *IAM // nil unless the client authenticates with AWS_MSK_IAM
}

// MSKIAM is the SASL mechanism with which a client logs in to Amazon MSK with AWS credentials.
const MSKIAM = "AWS_MSK_IAM"

// IAM selects a client's AWS credentials. By default, they come from the environment.
type IAM struct {
	Profile      string // from the option awsProfileName in sasl.jaas.config
	InstanceRole bool
}

// IAMInstanceRoleKey is the client key that lets a client contact the cloud's metadata service.
const IAMInstanceRoleKey = "sasl.aws.instance.role.enable"

// TokenSource is where a client gets its OAUTHBEARER token.
type TokenSource struct {
	URL                           string // a file with the token, or an endpoint that issues it for the client ID and secret
	ClientID, ClientSecret, Scope string
	// TLS holds the settings for connecting to the token endpoint, from the ssl.* options in
	// sasl.jaas.config. nil means the system's trusted CAs and no client certificate.
	TLS *TLS
	// URLEncode states whether the client ID and secret are URL-encoded. It is nil if the key is unset.
	URLEncode *bool
}

// tokenSourceKeys are a client's OAUTHBEARER keys.
var tokenSourceKeys = table(func(t *TokenSource) []Key {
	return []Key{
		{Name: tokenURL, Field: &t.URL, Type: String, Default: ""},
		{Name: "sasl.oauthbearer.client.credentials.client.id", Field: &t.ClientID, Type: String, Default: ""},
		{Name: "sasl.oauthbearer.client.credentials.client.secret", Field: &t.ClientSecret, Type: Password, Default: ""},
		{Name: "sasl.oauthbearer.scope", Field: &t.Scope, Type: String, Default: ""},
	}
})

const (
	clientMechanism = "sasl.mechanism"
	clientJAAS      = "sasl.jaas.config"
	tokenURL        = "sasl.oauthbearer.token.endpoint.url"
	encodeSecret    = "sasl.oauthbearer.header.urlencode"
)

// clientKeys are the client keys that have an effect, in addition to sslKeys and tokenSourceKeys.
var clientKeys = table(func(c *Client) []Key {
	return []Key{
		{Name: "bootstrap.servers", Field: &c.Servers, Type: List, Default: ""},
		{Name: "client.id", Field: &c.ID, Type: String, Default: ""},
		{Name: "security.protocol", Field: &c.Protocol, Type: String, Default: string(Plaintext), Rule: oneOf(protocols...)},
		{Name: clientMechanism, Type: String, Default: "GSSAPI"},
		{Name: clientJAAS, Type: Password, Null: true},
		{Name: encodeSecret, Type: Boolean, Null: true},
		{Name: IAMInstanceRoleKey, Type: Boolean, Default: "false"},
	}
})

var clientIndex = func() map[string]*Key {
	all := map[string]*Key{}
	for _, table := range [][]Key{clientKeys, tokenSourceKeys, sslKeys} {
		for i := range table {
			all[table[i].Name] = &table[i]
		}
	}
	return all
}()

// clientNames lists the other keys of Kafka 4.3's admin client, producer and consumer. They are
// accepted without effect, because files are often shared with other programs.
//
//go:embed client.txt
var clientNames string

// IsClientKey reports whether one of Kafka's Java clients, or odradek's, has a key.
func IsClientKey(name string) bool {
	return clientIndex[name] != nil || slices.Contains(strings.Fields(clientNames), name)
}

// LoadClient validates a client's settings. A later setting replaces an earlier one with the same
// key. It warns about keys that no Kafka client has, and about values that are probably mistakes.
// Errors name the key, where it was set and what is allowed, and never contain passwords.
func LoadClient(settings []Property) (client *Client, warnings []string, err error) {
	names := append(strings.Fields(clientNames), slices.Collect(maps.Keys(clientIndex))...)
	slices.Sort(names)
	odd := warningSet{
		isKnown: IsClientKey,
		hint:    func(name string) string { return nearestOf(name, slices.Values(names)) },
	}
	values, origin := map[string]any{}, map[string]Property{}
	for _, p := range settings {
		odd.check(origin[p.Key], p)
		origin[p.Key] = p
		k := clientIndex[p.Key]
		if k == nil {
			// The files that mirror.files names also have mirror.* keys.
			if !odd.isKnown(p.Key) && !strings.HasPrefix(p.Key, ProvidersKey+".") && !strings.HasPrefix(p.Key, "mirror.") {
				odd.unknown = append(odd.unknown, p)
			}
			continue
		}
		if p.Key == "security.protocol" {
			p.Value = strings.ToUpper(p.Value)
		}
		value, parseErr := p.parse(k)
		if parseErr != nil {
			err = errors.Join(err, p.locate(parseErr))
			continue
		}
		values[p.Key] = value
	}
	for _, name := range slices.Sorted(maps.Keys(origin)) {
		if err == nil && (clientIndex[name] != nil || strings.HasPrefix(name, "mirror.") || odd.isKnown(name) && !IsSecret(name)) {
			err = odd.checkResolved(origin[name])
		}
	}
	if err != nil {
		return nil, odd.warnings(), err
	}
	client, err = readClient(reader{func(name string) any {
		if value, set := values[name]; set {
			return value
		}
		return clientIndex[name].defaultValue()
	}})
	if err != nil {
		return nil, odd.warnings(), located(err, origin)
	}
	if err := client.checkPlugins(origin); err != nil {
		return nil, odd.warnings(), err
	}
	return client, odd.warnings(), nil
}

func readClient(r reader) (*Client, error) {
	c := &Client{}
	fill(c, clientKeys, r.ofKey)
	if c.Protocol.Encrypts() {
		c.TLS = &TLS{}
		fill(c.TLS, sslKeys, r.ofKey)
	}
	if !c.Protocol.Authenticates() {
		return c, nil
	}
	mechanism := r.string(clientMechanism)
	if mechanism == sasl.OAuthBearer {
		var err error
		if c.Token, err = readToken(r); err == nil {
			c.Extensions, err = readExtensions(r.string(clientJAAS))
		}
		return c, err
	}
	if mechanism == MSKIAM {
		var err error
		c.IAM, err = readIAM(r)
		return c, err
	}
	if modules[mechanism] == "" {
		return nil, invalid(clientMechanism, "%s; allowed: %s, %s", mechanism, strings.Join(mechanisms, ", "), MSKIAM)
	}
	const example = `username="USER" password="PASSWORD"`
	options, err := jaasOptions(clientJAAS, r.string(clientJAAS), string(c.Protocol), mechanism, example)
	if err != nil {
		return nil, err
	}
	c.Login = &Login{Mechanism: mechanism, User: options["username"], Password: options["password"], Delegated: options["tokenauth"] == "true"}
	if c.Login.User == "" || c.Login.Password == "" {
		return nil, invalid(clientJAAS, "it needs %s", example)
	}
	return c, nil
}

// readToken reads the token source. The client ID, secret and scope may also be options of the
// login module, as they were before Kafka 4.1.
func readToken(r reader) (*TokenSource, error) {
	t := &TokenSource{}
	fill(t, tokenSourceKeys, r.ofKey)
	if encode, set := r.value(encodeSecret).(bool); set {
		t.URLEncode = &encode
	}
	if text := r.string(clientJAAS); text != "" {
		jaas, err := parseJAAS(text)
		if err != nil {
			return nil, invalid(clientJAAS, "%v", err)
		}
		t.ClientID = cmp.Or(t.ClientID, jaas.options["clientId"])
		t.ClientSecret = cmp.Or(t.ClientSecret, jaas.options["clientSecret"])
		t.Scope = cmp.Or(t.Scope, jaas.options["scope"])
		if t.TLS, err = readProviderTLS(clientJAAS, text, t.URL); err != nil {
			return nil, err
		}
	}
	u, err := url.Parse(t.URL)
	switch {
	case err != nil || u.Scheme != "file" && u.Scheme != "https" && u.Scheme != "http":
		return nil, invalid(tokenURL, "OAUTHBEARER requires a file:///… URL of a token, or the https://… URL of a token endpoint")
	case u.Scheme != "file" && (t.ClientID == "" || t.ClientSecret == ""):
		return nil, invalid("sasl.oauthbearer.client.credentials.client.id", "%s requires a client ID and secret: set both", RedactURL(t.URL))
	}
	return t, nil
}

// readIAM reads the options of Amazon's login module. Most of them select another identity, so an
// option that is not supported is an error.
func readIAM(r reader) (*IAM, error) {
	iam := &IAM{InstanceRole: r.value(IAMInstanceRoleKey).(bool)}
	text := r.string(clientJAAS)
	if text == "" {
		return iam, nil
	}
	jaas, err := parseJAAS(text)
	if err != nil {
		return nil, invalid(clientJAAS, "%v", err)
	}
	for _, option := range slices.Sorted(maps.Keys(jaas.options)) {
		if option != "awsProfileName" {
			return nil, invalid(clientJAAS, "the option %s is not supported: %s has only awsProfileName. To assume a role, name a profile with a credential_process, or use web identity", option, MSKIAM)
		}
		iam.Profile = jaas.options[option]
	}
	if iam.Profile != "" && iam.InstanceRole {
		return nil, invalid(IAMInstanceRoleKey, "it can't be combined with awsProfileName in %s", clientJAAS)
	}
	return iam, nil
}

// readExtensions returns the SASL extensions in a JAAS configuration, with the syntax of RFC 7628.
func readExtensions(text string) (extensions map[string]string, err error) {
	if text == "" {
		return nil, nil
	}
	jaas, err := parseJAAS(text)
	if err != nil {
		return nil, invalid(clientJAAS, "%v", err)
	}
	notLetter := func(r rune) bool { return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') }
	notPrintable := func(r rune) bool { return (r < ' ' || r > '~') && !strings.ContainsRune("\t\r\n", r) }
	extensions = map[string]string{}
	for option, value := range jaas.options {
		name, ok := strings.CutPrefix(option, "extension_")
		if !ok {
			continue
		}
		if name == "" || name == "auth" || strings.ContainsFunc(name, notLetter) || value == "" || strings.ContainsFunc(value, notPrintable) {
			return nil, invalid(clientJAAS, "%s: an extension needs a name of letters other than auth, and a value of printable ASCII characters", option)
		}
		extensions[name] = value
	}
	return extensions, nil
}
