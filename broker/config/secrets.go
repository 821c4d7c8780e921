package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// This file decides which parts of a configuration an error or warning may quote. Such messages
// reach system journals and log collectors, which more people can read than the properties file. A
// secret is normally in the value of its own key. After a syntax mistake, it can also appear in a
// key's name or in another key's value.

// hiddenText replaces a value in a message, as in Kafka.
const hiddenText = "[hidden]"

// secretWords are the endings of the names of keys and JAAS options that hold secrets.
const secretWords = `password|passphrase|secret|secret\.key|session\.token|master\.key|keystore\.key|jaas\.config|scram\.users|user\.info`

var (
	secretName = lazyRegexp(`(?i)(?:` + secretWords + `)$`)
	// gluedSecret matches a secret key that runs into its value because the separator is missing.
	gluedSecret = lazyRegexp(`(?is)^(.*?(?:\.password|\.passphrase|client\.secret|secret\.key|session\.token|master\.key|keystore\.key|jaas\.config|scram\.users)).`)
	// embeddedSecret matches a secret inside the value of a non-secret key. Examples are
	// credentials in a URL, and a secret setting that a stray backslash has joined to the previous
	// line.
	embeddedSecret = lazyRegexp(`(?i)://.*:[^,]*@|://[^/,]*@|[?&][\w-]*(?:key|token|sig)\w*=|PRIVATE KEY-|(?:` + secretWords + `)\s*=|user_[^\s=]+="`)
	// keyName matches names that follow Kafka's convention, which passwords and base64 rarely do.
	keyName = lazyRegexp(`^[a-z][a-z0-9_-]*(?:\.[A-Za-z0-9_-]+)+$`)
)

// IsSecret reports whether the value of a broker or client key must not be shown. An unknown key is
// secret if its name ends in one of secretWords.
func IsSecret(name string) bool {
	if k := Lookup(ScopeBroker, name); k != nil {
		return k.Sensitive()
	}
	return secretName().MatchString(name)
}

// hasEmbeddedSecret reports whether the value of a non-secret key appears to contain a secret.
func hasEmbeddedSecret(value string) bool {
	return strings.ContainsAny(value, "@=-") && embeddedSecret().MatchString(value)
}

// RedactURL returns a URL without its user information, query and fragment, for use in a message.
// It also accepts URLs that are malformed because a password is not escaped.
func RedactURL(address string) string {
	scheme, rest := "", address
	if before, after, found := strings.Cut(address, "://"); found && !strings.ContainsAny(before, ":@") {
		scheme, rest = before+"://", after
	}
	query := strings.IndexAny(rest, "?#")
	switch at := strings.LastIndexByte(rest, '@'); {
	case query >= 0 && query < at:
		return scheme + hiddenText // either character may be part of the secret
	case query >= 0:
		return RedactURL(scheme+rest[:query]) + "?" + hiddenText
	case at >= 0:
		return scheme + hiddenText + rest[at:]
	}
	return address
}

// WithoutURL unwraps an HTTP client's *url.Error, whose text would quote the request's URL.
func WithoutURL(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	return err
}

// Conceal hides the details of an error about these TLS settings if it quotes a value that appears
// to contain a secret, such as a private key in place of a file name. It returns other errors
// unchanged.
func (t *TLS) Conceal(err error) error {
	for _, p := range []Property{
		{Key: "ssl.keystore.location", Value: t.KeystoreLocation},
		{Key: "ssl.truststore.location", Value: t.TruststoreLocation},
		{Key: "ssl.cipher.suites", Value: strings.Join(t.CipherSuites, ",")},
		{Key: "ssl.principal.mapping.rules", Value: t.PrincipalRules},
	} {
		if strings.Contains(err.Error(), p.Key) {
			err = p.conceal(err)
		}
	}
	return err
}

// confidential reports whether the value of a non-secret key must be hidden anyway, because it came
// from a config provider or appears to contain a secret.
func (p Property) confidential() bool {
	return p.resolution.replaced || hasEmbeddedSecret(p.Value)
}

// shownValue returns the value of a non-secret key for use in a message, or hiddenText if the value
// is confidential.
func (p Property) shownValue() string {
	if p.confidential() {
		return hiddenText
	}
	return p.Value
}

// conceal returns err, an error about the property, unless it quotes part of a confidential value.
// In that case it returns an error without details.
func (p Property) conceal(err error) error {
	if IsSecret(p.Key) || !p.confidential() || !overlaps(strings.ReplaceAll(err.Error(), p.Key, ""), p.Value) {
		return err
	}
	why := "appears to contain a private key, a password or another secret setting"
	if p.resolution.replaced {
		why = "comes from a config provider"
	}
	if k := Lookup(ScopeBroker, p.Key); k != nil && k.Rule.Text != "" {
		why += " (allowed: " + k.Rule.Text + ")"
	}
	return invalid(p.Key, "the details are not shown because the value %s", why)
}

// locate prefixes an error about the property with where the property was set. If the value still
// has a placeholder, it also adds the reason why that was not resolved.
func (p Property) locate(err error) error {
	err = fmt.Errorf("%s: %w", p.Origin, p.conceal(err))
	if unresolved := p.unresolved(); unresolved != nil {
		return errors.Join(unresolved, err)
	}
	return err
}

// overlaps reports whether text contains any four consecutive bytes of value, or all of a shorter
// value, ignoring case.
func overlaps(text, value string) bool {
	text, value = strings.ToLower(text), strings.ToLower(strings.TrimSpace(value))
	length := min(4, len(value))
	for i := 0; length > 0 && i+length <= len(value); i++ {
		if strings.Contains(text, value[i:i+length]) {
			return true
		}
	}
	return false
}

// keyNamer decides whether a message may show a property's key. It must see the properties in file
// order, because an apparent key may be the continuation of a secret on the previous line.
type keyNamer struct {
	// afterSecret is set while the following lines may belong to a multi-line secret whose
	// continuation backslashes are missing.
	afterSecret bool
}

// name returns the name to show for the next property, or "" if the name may be part of a secret.
// recognized reports whether the key is known, or resembles one that is.
func (n *keyNamer) name(p Property, recognized bool) string {
	afterSecret := n.afterSecret
	n.afterSecret = IsSecret(p.Key) || hasEmbeddedSecret(p.Value)
	if parts := gluedSecret().FindStringSubmatch(p.Key); parts != nil {
		if p.Key = parts[1]; keyName().MatchString(p.Key) && !afterSecret {
			n.afterSecret = true
			return p.Key + "…"
		}
	} else if recognized || !p.isLine() || !afterSecret && p.Value != "" && keyName().MatchString(p.Key) {
		return p.Key
	}
	n.afterSecret = n.afterSecret || afterSecret
	return ""
}

// isLine reports whether the property is a line of a file.
func (p Property) isLine() bool {
	_, place := cutLast(p.Origin, ": ")
	return strings.HasPrefix(place, "line ")
}

// CheckContinuations returns an error if a property that follows a secret has an unknown key. It is
// probably the rest of that secret, which a broker would quote when it rejects the key.
func CheckContinuations(properties []Property) error {
	for i, p := range properties {
		if i > 0 && IsSecret(properties[i-1].Key) && Lookup(ScopeBroker, p.Key) == nil && !IsKnownInert(p.Key) {
			return fmt.Errorf("%s: the key after %s is unknown, and is not shown because it may be part of that secret", p.Origin, properties[i-1].Key)
		}
	}
	return nil
}

// describedKey returns k, or a sensitive copy of k if DescribeConfigs must hide its value. A value
// that appears to contain a secret is hidden. Kafka also hides every key whose type it does not
// know. Here such keys (WhenSet) are hidden only if a config provider supplied their value.
func (l Layers) describedKey(k *Key) *Key {
	if k.Type != String && k.Type != List {
		return k
	}
	if k.WhenSet && l.resolved[k.Name] || hasEmbeddedSecret(l.Static[k.Name]) {
		return k.asHidden()
	}
	return k
}

func (k *Key) asHidden() *Key {
	hidden := *k
	hidden.hidden = true
	return &hidden
}
