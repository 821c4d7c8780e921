package kafkaenv

import (
	"cmp"
	"errors"
	"os"
	"path"
	"regexp"
	"slices"
)

// apacheSecrets is where Apache's image expects key stores, and files with their passwords.
const apacheSecrets = "/etc/kafka/secrets"

func (t *translation) apacheStores() (err error) {
	for _, store := range []string{"KEYSTORE", "TRUSTSTORE"} {
		variable := "KAFKA_SSL_" + store + "_FILENAME"
		if file := t.take(variable); file != "" {
			t.derive(keyOf("KAFKA_SSL_"+store+"_LOCATION"), t.path(path.Join(apacheSecrets, file)), variable)
		}
	}
	for _, secret := range []string{"KEY", "KEYSTORE", "TRUSTSTORE"} {
		variable := "KAFKA_SSL_" + secret + "_CREDENTIALS"
		if file := t.take(variable); file != "" {
			password, readErr := t.readFile(path.Join(apacheSecrets, file), variable)
			t.derive(keyOf("KAFKA_SSL_"+secret+"_PASSWORD"), password, variable)
			err = errors.Join(err, readErr)
		}
	}
	return err
}

// bitnamiCertificates are the directories in which Bitnami's image looks for stores by name.
var bitnamiCertificates = []string{"/opt/bitnami/kafka/config/certs", "/bitnami/kafka/config/certs"}

// findCertificate returns the path of a file in bitnamiCertificates, or "".
func (t *translation) findCertificate(name string) string {
	for _, dir := range bitnamiCertificates {
		if _, err := os.Stat(t.path(path.Join(dir, name))); err == nil {
			return path.Join(dir, name)
		}
	}
	return ""
}

// bitnamiStores applies Bitnami's TLS variables. It does nothing unless one of the
// bitnamiCertificates directories contains a key store.
func (t *translation) bitnamiStores() error {
	const typeVariable, passwordVariable = "KAFKA_TLS_TYPE", "KAFKA_CERTIFICATE_PASSWORD"
	isPEM := slices.Contains([]string{"PEM", "pem"}, t.variables[typeVariable])
	extension := ".jks"
	if isPEM {
		extension = ".pem"
	}
	keystore := t.findCertificate("kafka.keystore" + extension)
	if keystore == "" {
		return nil
	}
	t.take(typeVariable)
	password := t.take(passwordVariable)
	t.derive("ssl.key.password", password, passwordVariable)
	if isPEM {
		chain, chainErr := t.readFile(keystore, typeVariable)
		key, keyErr := t.readFile(path.Join(path.Dir(keystore), "kafka.keystore.key"), typeVariable)
		if err := errors.Join(chainErr, keyErr); err != nil {
			return err
		}
		t.derive("ssl.keystore.certificate.chain", chain, typeVariable)
		t.derive("ssl.keystore.key", key, typeVariable)
	} else {
		t.derive("ssl.keystore.location", t.path(keystore), typeVariable)
		t.derive("ssl.keystore.password", password, passwordVariable)
		t.derive("ssl.truststore.password", password, passwordVariable)
	}
	const trustVariable = "KAFKA_TLS_TRUSTSTORE_FILE"
	// Set ssl.truststore.location even if the file is missing, so that the node fails to start.
	// Without that setting, the node would trust every public CA.
	name := "kafka.truststore" + extension
	truststore := cmp.Or(t.take(trustVariable), t.findCertificate(name), path.Join(path.Dir(keystore), name))
	t.derive("ssl.truststore.location", t.path(truststore), trustVariable)
	t.derive("ssl.client.auth", "required", clientAuthVariable) // the image's default
	return nil
}

const clientAuthVariable = "KAFKA_TLS_CLIENT_AUTH"

// bitnamiClientAuth applies Bitnami's variables that require client certificates. Unlike
// bitnamiStores, it applies them regardless of where the key store is, because ignoring them would
// admit clients without a certificate.
func (t *translation) bitnamiClientAuth() {
	t.derive("ssl.client.auth", t.take(clientAuthVariable), clientAuthVariable)
	for listener := range t.protocols() {
		variable := "KAFKA_TLS_" + listener + "_CLIENT_AUTH"
		t.derive(listenerKey(listener, "ssl.client.auth"), t.take(variable), variable)
	}
}

var (
	revocationOption = regexp.MustCompile(`-Dcom\.sun\.net\.ssl\.checkRevocation=["']?(?i:true)`)
	trustStoreOption = regexp.MustCompile(`-Djavax\.net\.ssl\.trustStore=`)
)

// checkJavaTLS rejects Java options in KAFKA_OPTS that restrict which certificates are trusted.
// This broker does not implement them, so ignoring them would make it trust more certificates than
// the operator intended.
func (t *translation) checkJavaTLS() error {
	const variable = "KAFKA_OPTS"
	options := t.variables[variable]
	for listener, protocol := range t.protocols() {
		isSet := func(key string) bool { return t.value(key)+t.value(listenerKey(listener, key)) != "" }
		switch {
		case !protocol.Encrypts():
		case revocationOption.MatchString(options):
			return errors.New(origin(variable) + ": certificate revocation is not checked: remove com.sun.net.ssl.checkRevocation, and deny revoked users with ACLs")
		case trustStoreOption.MatchString(options) && !isSet("ssl.truststore.location") && !isSet("ssl.truststore.certificates"):
			return errors.New(origin(variable) + ": javax.net.ssl.trustStore is not read, and all CAs of the system would be trusted: set KAFKA_SSL_TRUSTSTORE_LOCATION")
		}
	}
	return nil
}
