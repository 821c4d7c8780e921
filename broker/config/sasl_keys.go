package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/sasl"
)

// SASL configures how a listener's clients authenticate.
type SASL struct {
	Enabled    []string // names of mechanisms
	Mechanisms []Mechanism
	// RequestBytesMax is the largest request, in bytes, of a client that has not authenticated yet.
	RequestBytesMax int32
	// FailureDelay delays the response to a failed authentication.
	FailureDelay time.Duration
	// OAuth configures token validation. It is nil unless OAUTHBEARER is enabled.
	OAuth *OAuth
}

// saslKeys are the authentication keys. Each can be set per listener (see listenerKey).
var saslKeys = table(func(s *SASL) []Key {
	return []Key{
		{Name: enabledMechanisms, Field: &s.Enabled, Type: List, Default: "GSSAPI", Importance: Medium, Agreement: OfAccess, Dynamic: true, OneNode: true,
			Doc: "SASL mechanisms that clients can use: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. Kafka's default, GSSAPI, is not supported, so a SASL listener requires this key."},
		{Name: "sasl.server.max.receive.size", Field: &s.RequestBytesMax, Type: Int, Default: "524288", Rule: atLeast(1), Importance: Medium, Agreement: Own,
			Doc: "Largest request accepted from a client that has not authenticated yet."},
		{Name: "connection.failed.authentication.delay.ms", Field: &s.FailureDelay, Type: Int, Default: "100", Rule: atLeast(0), Importance: Low, Agreement: Own,
			Doc: "Delay before the node responds to a failed authentication and closes the connection."},
	}
})

const enabledMechanisms = "sasl.enabled.mechanisms"

// Mechanism is a SASL mechanism that is enabled on a listener.
type Mechanism struct {
	Name string
	// SessionMax is the time after which a client must re-authenticate. 0 or less means no limit.
	SessionMax time.Duration
	// Passwords maps the PLAIN users to their passwords.
	Passwords map[string]string
}

// mechanismKeys can be set per listener and mechanism.
var mechanismKeys = table(func(m *Mechanism) []Key {
	return []Key{
		{Name: "connections.max.reauth.ms", Field: &m.SessionMax, Type: Long, Default: "0", Importance: Medium, Agreement: OfAccess,
			Doc: "Time after which a client must re-authenticate; 0 means no limit."},
		{Name: "sasl.jaas.config", Type: Password, Null: true, Importance: Medium, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Users and passwords of a mechanism, in JAAS syntax. Set it as listener.name.NAME.MECHANISM.sasl.jaas.config, with both names in lower case."},
	}
})

// OAuth configures the validation of OAUTHBEARER tokens.
type OAuth struct {
	KeysURL     string // https:// or file://
	KeysRefresh time.Duration
	ClockSkew   time.Duration
	Audience    []string // a token needs one of them; empty accepts any audience
	Issuer      string   // empty accepts any issuer
	// AllowUnverifiedAudience and AllowUnverifiedIssuer let a node start with an empty Audience or
	// Issuer.
	AllowUnverifiedAudience, AllowUnverifiedIssuer bool
	UserClaim                                      string
	// FallbackUserClaim names the user in a token without UserClaim. GroupsClaim is the path of the
	// claim with the user's groups. Each may be empty.
	FallbackUserClaim, GroupsClaim string
	// TLS holds the settings for connecting to the identity provider, from the ssl.* options of the
	// listener's OAUTHBEARER login module. nil means the system's trusted CAs and no client
	// certificate.
	TLS *TLS
}

// GroupsClaim is the key that enables authorization by group.
const GroupsClaim = "sasl.oauthbearer.groups.claim.name"

// oauthKeys are the OAUTHBEARER keys. Each can be set per listener (see listenerKey).
var oauthKeys = table(func(o *OAuth) []Key {
	return []Key{
		{Name: "sasl.oauthbearer.jwks.endpoint.url", Field: &o.KeysURL, Type: String, Null: true, Importance: Medium, Agreement: OfAccess,
			Doc: "URL of the JSON Web Key Set with the keys that sign OAUTHBEARER tokens: https://… or file:///…"},
		{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Field: &o.KeysRefresh, Type: Long, Default: "3600000", Rule: atLeast(1), Importance: Low, Agreement: Own,
			Doc: "Interval at which the keys are reloaded. A token with an unknown key triggers an earlier reload."},
		{Name: "sasl.oauthbearer.clock.skew.seconds", Field: &o.ClockSkew, Type: Int, Default: "30", Rule: atLeast(0), Importance: Low, Agreement: OfAccess,
			Doc: "Allowed clock skew between this node and the token issuer."},
		{Name: "sasl.oauthbearer.expected.audience", Field: &o.Audience, Type: List, Default: "", Importance: Low, Agreement: OfAccess,
			Doc: "Audiences of which a token must have at least one. Required, unless sasl.oauthbearer.allow.unverified.audience is true."},
		{Name: "sasl.oauthbearer.allow.unverified.audience", Field: &o.AllowUnverifiedAudience, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfAccess, WhenSet: true,
			Doc: "Allows an empty sasl.oauthbearer.expected.audience. Tokens that were issued for other services can then log in."},
		{Name: "sasl.oauthbearer.expected.issuer", Field: &o.Issuer, Type: String, Null: true, Importance: Low, Agreement: OfAccess,
			Doc: "Issuer that a token must have. Required, unless sasl.oauthbearer.allow.unverified.issuer is true."},
		{Name: "sasl.oauthbearer.allow.unverified.issuer", Field: &o.AllowUnverifiedIssuer, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfAccess, WhenSet: true,
			Doc: "Allows an empty sasl.oauthbearer.expected.issuer. Tokens of any issuer that uses the same keys can then log in."},
		{Name: "sasl.oauthbearer.sub.claim.name", Field: &o.UserClaim, Type: String, Default: "sub", Importance: Low, Agreement: OfAccess,
			Doc: "The token claim that holds the user name."},
		{Name: "sasl.oauthbearer.sub.claim.fallback.name", Field: &o.FallbackUserClaim, Type: String, Default: "", Importance: Low, Agreement: OfAccess, WhenSet: true,
			Doc: "The token claim that holds the user name if a token lacks sasl.oauthbearer.sub.claim.name, such as client_id for a service."},
		{Name: GroupsClaim, Field: &o.GroupsClaim, Type: String, Default: "", Importance: Medium, Agreement: OfAccess, WhenSet: true,
			Doc: "The token claim that holds the user's groups or roles, such as groups or realm_access.roles. They match Group: principals in ACLs and super.users. If it is empty, no client has groups."},
	}
})

// loginKeys select the mechanisms with which nodes authenticate to each other.
var loginKeys = []Key{
	{Name: brokerMechanism, Type: String, Default: "GSSAPI", Importance: Medium, Agreement: Own, Dynamic: true,
		Doc: "SASL mechanism with which nodes authenticate on the inter-broker listener; the first of sasl.enabled.mechanisms when unset. The credentials are the username and password options in the listener's sasl.jaas.config."},
	{Name: controllerMechanism, Type: String, Default: "GSSAPI", Importance: High, Agreement: Own,
		Doc: "SASL mechanism with which nodes authenticate on the controller listener; the first of sasl.enabled.mechanisms when unset."},
}

const (
	brokerMechanism     = "sasl.mechanism.inter.broker.protocol"
	controllerMechanism = "sasl.mechanism.controller.protocol"
)

// Login holds the SASL credentials of a node or client.
type Login struct {
	Mechanism, User, Password string
	// Delegated reports that User and Password are the ID and HMAC of a delegation token.
	Delegated bool
}

// modules maps SASL mechanisms to their Java login modules.
var modules = map[string]string{
	sasl.Plain:       "org.apache.kafka.common.security.plain.PlainLoginModule",
	sasl.ScramSHA256: "org.apache.kafka.common.security.scram.ScramLoginModule",
	sasl.ScramSHA512: "org.apache.kafka.common.security.scram.ScramLoginModule",
}

var mechanisms = []string{sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512, sasl.OAuthBearer}

func (l *Listener) readSASL(r reader) error {
	l.SASL = &SASL{}
	fill(l.SASL, saslKeys, r.ofListener(l.Name, "").ofKey)
	for _, name := range l.SASL.Enabled {
		if !slices.Contains(mechanisms, name) {
			return invalid(enabledMechanisms, "listener %s enables %s; allowed: %s", l.Name, name, strings.Join(mechanisms, ", "))
		}
		m := Mechanism{Name: name}
		fill(&m, mechanismKeys, r.ofListener(l.Name, name).ofKey)
		if name == sasl.OAuthBearer {
			if err := l.readOAuth(r); err != nil {
				return err
			}
		}
		if name == sasl.Plain {
			options, err := l.jaas(r, name, `user_NAME="PASSWORD"`)
			if err != nil {
				return err
			}
			m.Passwords = map[string]string{}
			for option, value := range options {
				if user, ok := strings.CutPrefix(option, "user_"); ok {
					m.Passwords[user] = value
				}
			}
		}
		l.SASL.Mechanisms = append(l.SASL.Mechanisms, m)
	}
	if len(l.SASL.Mechanisms) == 0 {
		return invalid(enabledMechanisms, "listener %s enables none; allowed: %s", l.Name, strings.Join(mechanisms, ", "))
	}
	return nil
}

// readOAuth reads the listener's token validation settings.
func (l *Listener) readOAuth(r reader) (err error) {
	o := &OAuth{}
	l.SASL.OAuth = o
	fill(o, oauthKeys, r.ofListener(l.Name, sasl.OAuthBearer).ofKey)
	if o.KeysURL == "" {
		return invalid("sasl.oauthbearer.jwks.endpoint.url", "required because listener %s enables OAUTHBEARER", l.Name)
	}
	if len(o.Audience) == 0 && !o.AllowUnverifiedAudience {
		return missingClaim(l.Name, "audience")
	}
	if o.Issuer == "" && !o.AllowUnverifiedIssuer {
		return missingClaim(l.Name, "issuer")
	}
	key := listenerPrefix + strings.ToLower(l.Name+"."+sasl.OAuthBearer) + ".sasl.jaas.config"
	o.TLS, err = readProviderTLS(key, r.string(key), o.KeysURL)
	return err
}

func missingClaim(listener, claim string) error {
	return invalid("sasl.oauthbearer.expected."+claim, "required because listener %s enables OAUTHBEARER; set it, or set sasl.oauthbearer.allow.unverified.%s=true to accept tokens of any %[2]s",
		listener, claim)
}

// jaas returns the listener's JAAS options for a mechanism. example shows the expected options in
// errors.
func (l *Listener) jaas(r reader, mechanism, example string) (map[string]string, error) {
	key := listenerPrefix + strings.ToLower(l.Name+"."+mechanism) + ".sasl.jaas.config"
	return jaasOptions(key, r.string(key), "listener "+l.Name, mechanism, example)
}

// jaasOptions parses the JAAS configuration text for a mechanism and returns its options. The other
// parameters are for error messages: key is the configuration key, user names the listener or
// protocol that needs it, and example shows the expected options.
func jaasOptions(key, text, user, mechanism, example string) (map[string]string, error) {
	line := fmt.Sprintf("%s=%s required %s;", key, modules[mechanism], example)
	if text == "" {
		return nil, invalid(key, "%s needs it for %s, as in: %s", user, mechanism, line)
	}
	jaas, err := parseJAAS(text)
	if err != nil {
		return nil, invalid(key, "%v", err)
	}
	if jaas.module != modules[mechanism] {
		module := "the first word"
		if strings.HasSuffix(jaas.module, "LoginModule") {
			module = jaas.module
		}
		return nil, invalid(key, "%s is not the login module of %s. Write: %s", module, mechanism, line)
	}
	return jaas.options, nil
}

// readLogin reads the credentials with which this node authenticates to the listener on other
// nodes. key selects the mechanism.
func (l *Listener) readLogin(r reader, key string) error {
	if l.SASL == nil {
		return nil
	}
	mechanism := r.string(key)
	if mechanism == Lookup(ScopeBroker, key).Default { // GSSAPI, which is not supported
		mechanism = l.SASL.Enabled[0]
	}
	if !slices.Contains(l.SASL.Enabled, mechanism) || modules[mechanism] == "" {
		return invalid(key, "%s; allowed: the mechanisms that listener %s enables (%s), except OAUTHBEARER", mechanism, l.Name, strings.Join(l.SASL.Enabled, ", "))
	}
	const example = `username="NODE" password="PASSWORD"`
	options, err := l.jaas(r, mechanism, example)
	if err != nil {
		return err
	}
	l.Login = &Login{Mechanism: mechanism, User: options["username"], Password: options["password"]}
	if l.Login.User == "" || l.Login.Password == "" {
		return invalid(listenerPrefix+strings.ToLower(l.Name+"."+mechanism)+".sasl.jaas.config", "nodes authenticate to each other with it, so it needs %s", example)
	}
	return nil
}
