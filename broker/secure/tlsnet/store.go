package tlsnet

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
	"unicode"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"odradek/broker/base/textfile"
	"odradek/broker/config"
)

// store is the content of a key store or trust store.
type store struct {
	source       string // the configuration key and the file, for messages
	keys         []crypto.PrivateKey
	certificates []*x509.Certificate
	// skipped holds the reason for each entry that cannot be used. The other entries remain usable,
	// because a company's CA bundle often contains an old certificate that only Java can parse.
	skipped []error
}

// storeOptions control how a store is opened.
type storeOptions struct {
	password, keyPassword string
	certificatesOnly      bool // for a trust store, whose keys need not be decrypted
}

var (
	jksMagic   = []byte{0xFE, 0xED, 0xFE, 0xED}
	jceksMagic = []byte{0xCE, 0xCE, 0xCE, 0xCE}
)

// convertStore is the advice that error messages give for a store that only Java can read.
const convertStore = "convert it with: keytool -importkeystore -srckeystore FILE -destkeystore NEW.jks -deststoretype JKS, and an ASCII password"

// parseStore detects a store's format from its content and parses it. The configured type is
// ignored, as Java also reads PKCS12 as JKS and vice versa.
func parseStore(content []byte, o storeOptions) (store, error) {
	switch {
	case bytes.HasPrefix(content, jksMagic):
		return parseJKS(content, o)
	case bytes.HasPrefix(content, jceksMagic):
		return store{}, errors.New("JCEKS is not supported; " + convertStore)
	}
	if text, err := textfile.Decode(content); err == nil && bytes.Contains(text, pemBegin) {
		return parsePEM(text, o)
	}
	if bytes.Contains(content, pemBegin) { // with binary data between the blocks
		return parsePEM(content, o)
	}
	return parsePKCS12(content, o.password)
}

func (s *store) addCertificate(der []byte) {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		s.skipped = append(s.skipped, fmt.Errorf("certificate %d cannot be parsed: %w", len(s.certificates)+len(s.skipped)+1, err))
		return
	}
	s.certificates = append(s.certificates, certificate)
}

func parseJKS(content []byte, o storeOptions) (s store, err error) {
	if o.password == "" && o.certificatesOnly {
		content = withEmptyPassword(content)
	}
	jks := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	if err := jks.Load(bytes.NewReader(content), jksPassword(o.password)); err != nil {
		if slices.ContainsFunc([]rune(o.password), func(r rune) bool { return r > unicode.MaxLatin1 }) {
			return s, errors.New("JKS passwords with characters beyond Latin-1 are not supported; " + convertStore)
		}
		return s, fmt.Errorf("wrong password, or a damaged file: %w", err)
	}
	for _, alias := range jks.Aliases() {
		chain, _ := jks.GetPrivateKeyEntryCertificateChain(alias) // empty for other entries
		if entry, err := jks.GetTrustedCertificateEntry(alias); err == nil {
			chain = []keystore.Certificate{entry.Certificate}
		}
		for _, each := range chain {
			s.addCertificate(each.Content)
		}
		if o.certificatesOnly || !jks.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := jks.GetPrivateKeyEntry(alias, jksPassword(o.keyPassword))
		if err != nil {
			return s, fmt.Errorf("key %s: wrong password: %w", alias, err)
		}
		if key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
			s.skipped = append(s.skipped, fmt.Errorf("key %s: %w", alias, unsupportedKey(err)))
		} else {
			s.keys = append(s.keys, key)
		}
	}
	return s, nil
}

// withEmptyPassword replaces the integrity digest at the end of a JKS file with the digest for the
// empty password, so that the file can be loaded without its password. This matches Java, which
// skips the integrity check if no password is given. The password does not encrypt certificates.
func withEmptyPassword(content []byte) []byte {
	body := content[:max(len(content)-sha1.Size, 0)]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), body))
	return slices.Concat(body, digest[:])
}

// jksPassword encodes a password as Latin-1, because the library widens each byte to a Java char.
func jksPassword(password string) (latin1 []byte) {
	for _, r := range password {
		if r > unicode.MaxLatin1 {
			return []byte(password)
		}
		latin1 = append(latin1, byte(r))
	}
	return latin1
}

func parsePKCS12(content []byte, password string) (s store, err error) {
	// Java ignores the password of a trust store that has none, such as the JDK's cacerts.
	for _, each := range slices.Compact([]string{password, ""}) {
		if trusted, err := pkcs12.DecodeTrustStore(content, each); err == nil {
			return store{certificates: trusted}, nil
		}
	}
	key, certificate, others, err := pkcs12.DecodeChain(content, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return s, errors.New("wrong password")
	}
	if err != nil {
		return s, fmt.Errorf("not a readable PEM, PKCS12 or JKS store (%w); if Java reads it, %s", err, convertStore)
	}
	return store{keys: []crypto.PrivateKey{key}, certificates: append([]*x509.Certificate{certificate}, others...)}, nil
}

// readStore reads a store from the PEM text in inline or, if that is empty, from the file at
// location. key is the configuration key to name in error messages.
func readStore(key, location, inline string, o storeOptions) (s store, err error) {
	content, source := []byte(inline), key
	if inline == "" {
		if content, err = os.ReadFile(location); err != nil {
			return s, fmt.Errorf("%s: %w", key, err)
		}
		source += " " + location
	}
	if s, err = parseStore(content, o); err != nil {
		return s, fmt.Errorf("%s: %w", source, err)
	}
	s.source = source
	return s, nil
}

// failure returns the error for a store that is unusable for the given reasons. It also lists the
// skipped entries, because they may be the cause.
func (s *store) failure(reasons ...error) error {
	return fmt.Errorf("%s: %w", s.source, errors.Join(append(reasons, s.skipped...)...))
}

// warnings describes the skipped entries of a store that is usable.
func (s *store) warnings() (all []string) {
	for _, reason := range s.skipped {
		all = append(all, s.source+": "+reason.Error())
	}
	return all
}

// loadIdentities loads the key store's usable private keys with their certificate chains. It
// returns none if no key store is configured. As in Java, a handshake uses the first one that the
// peer supports.
func loadIdentities(c *config.TLS, now time.Time) (identities []tls.Certificate, warnings []string, err error) {
	key, inline := "ssl.keystore.location", ""
	if c.KeystoreKey != "" {
		key, inline = "ssl.keystore.key", c.KeystoreKey+"\n"+c.KeystoreChain
	} else if c.KeystoreLocation == "" {
		return nil, nil, nil
	}
	s, err := readStore(key, c.KeystoreLocation, inline, storeOptions{password: c.KeystorePassword, keyPassword: cmp.Or(c.KeyPassword, c.KeystorePassword)})
	if err != nil {
		return nil, nil, err
	}
	if len(s.keys) == 0 {
		return nil, nil, s.failure(errors.New("it has 0 private keys, and needs one"))
	}
	for _, private := range s.keys {
		if identity, err := s.identity(private, now); err != nil {
			s.skipped = append(s.skipped, err)
		} else {
			identities = append(identities, identity)
		}
	}
	if len(identities) == 0 {
		return nil, nil, s.failure()
	}
	return identities, s.warnings(), nil
}

// loadTrusted loads the trusted CAs. Without a trust store it returns nil, which stands for the
// system's.
func loadTrusted(c *config.TLS) (pool *x509.CertPool, warnings []string, err error) {
	key := "ssl.truststore.location"
	if c.TruststoreCertificates != "" {
		key = "ssl.truststore.certificates"
	} else if c.TruststoreLocation == "" {
		return nil, nil, nil
	}
	s, err := readStore(key, c.TruststoreLocation, c.TruststoreCertificates, storeOptions{password: c.TruststorePassword, certificatesOnly: true})
	if err != nil {
		return nil, nil, err
	}
	if len(s.certificates) == 0 {
		return nil, nil, s.failure(errors.New("it has no certificate"))
	}
	pool = x509.NewCertPool()
	for _, certificate := range s.certificates {
		pool.AddCert(certificate)
	}
	return pool, s.warnings(), nil
}
