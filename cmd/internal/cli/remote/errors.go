package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
)

// Explain rewords a DNS, network, TLS or authentication error to state its cause and the fix. It
// returns other errors unchanged.
func (r *Cluster) Explain(err error) error {
	if err == nil {
		return nil
	}
	at, file := strings.Join(r.Servers, ","), cmp.Or(r.file, "a file for --command-config")
	if text := r.diagnose(err, at, file); text != "" {
		if r.isDefaultFile {
			text += " (this file is used by default; disable it with --command-config '')"
		}
		return Reword(err, text)
	}
	return err
}

func (r *Cluster) diagnose(err error, at, file string) string {
	var authority x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var host x509.HostnameError
	var name *net.DNSError
	switch {
	case errors.As(err, &name):
		return fmt.Sprintf("cannot resolve the host name %s (%s): check --bootstrap-server and this machine's DNS", name.Name, name.Err)
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return fmt.Sprintf("no route to %s: check the address, the network and its firewalls", at)
	case errors.As(err, &authority):
		return fmt.Sprintf("the certificate of %s is signed by a CA that is not trusted: set ssl.truststore.location in %s to the cluster's CA certificate", at, file)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Sprintf("the certificate of %s is valid from %s to %s: renew it with odradek secure, or correct this machine's clock",
			at, invalid.Cert.NotBefore.Format(time.DateTime), invalid.Cert.NotAfter.Format(time.DateTime))
	case errors.As(err, &host):
		return fmt.Sprintf("%v: connect to a name that the certificate of %s lists, or add this name to the certificate", host, at)
	case strings.Contains(err.Error(), "remote error: tls:") && strings.Contains(err.Error(), "certificate"):
		return fmt.Sprintf("%s requires a client certificate from a CA that it trusts: set ssl.keystore.location in %s", at, file)
	case r.Config.Token != nil && (errors.Is(err, kerr.SaslAuthenticationFailed) || strings.Contains(err.Error(), "oauth response")):
		// franz-go reports a rejected token as an unexpected "oauth response".
		return fmt.Sprintf("%s rejected the token from %s: it may have expired, or have the wrong issuer or audience; see the node's log", at, r.Config.Token.URL)
	case r.Config.IAM != nil && errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("%s rejected the AWS credentials (%v): check this machine's clock, and that their IAM policy allows kafka-cluster:Connect", at, err)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("%s rejected user %s: wrong name or password in %s (sasl.jaas.config)", at, r.Config.Login.User, file)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Sprintf("%s does not offer %s: set sasl.mechanism in %s to one of its sasl.enabled.mechanisms", at, r.mechanism.Name(), file)
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Sprintf("%s does not use SASL: remove it from security.protocol in %s", at, file)
	case isProtocolMismatch(err):
		return r.describeMismatch(at, file)
	}
	return ""
}

// isProtocolMismatch reports whether err is typical of a connection whose two ends speak different
// protocols.
func isProtocolMismatch(err error) bool {
	if errors.As(err, new(*kgo.ErrFirstReadEOF)) || errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return true
	}
	// This is how franz-go reports bytes that are not a Kafka response.
	return strings.Contains(err.Error(), "invalid large response size")
}

// describeMismatch probes the listener's security protocol, and returns advice on what to change.
func (r *Cluster) describeMismatch(at, file string) string {
	if text := r.describeNonKafkaServer(); text != "" {
		return text
	}
	for _, address := range r.Servers {
		switch found, _ := probe(address); {
		case found == r.Config.Protocol && r.Config.Token != nil:
			return fmt.Sprintf("%s closed the connection, as a node does that can't load the signing keys of its identity provider: see its /readyz and its log", address)
		case found != "" && found != r.Config.Protocol:
			return fmt.Sprintf("%s requires %s, not %s: set security.protocol=%s in %s", address, protocolDescriptions[found], r.Config.Protocol, found, file)
		}
	}
	return fmt.Sprintf("%s closed the connection: its security protocol is most likely not %s; set security.protocol in %s to %s",
		at, r.Config.Protocol, file, strings.Join(otherProtocols(r.Config.Protocol), " or "))
}

// describeNonKafkaServer returns an explanation if one of the servers is not a Kafka broker, and ""
// otherwise.
func (r *Cluster) describeNonKafkaServer() string {
	for _, address := range r.Servers {
		if _, banner := probe(address); strings.HasPrefix(banner, "HTTP") {
			return fmt.Sprintf("%s responds with HTTP: it is not the port of a Kafka listener, which is 9092 by default", address)
		} else if banner != "" {
			return fmt.Sprintf("%s responds with %q: it is not the port of a Kafka listener, which is 9092 by default", address, banner)
		}
	}
	return ""
}

// protocolDescriptions describes the security protocols for error messages.
var protocolDescriptions = map[config.Protocol]string{
	config.Plaintext: "no encryption and no password (PLAINTEXT)", config.SSL: "encryption (SSL)",
	config.SASLPlaintext: "a user and a password (SASL_PLAINTEXT)", config.SASLSSL: "encryption, a user and a password (SASL_SSL)",
}

// otherProtocols returns all security protocols but one, the most likely first.
func otherProtocols(than config.Protocol) (names []string) {
	for _, each := range []config.Protocol{config.SASLSSL, config.SSL, config.SASLPlaintext, config.Plaintext} {
		if each != than {
			names = append(names, string(each))
		}
	}
	return names
}

// dnsWarner prints one warning as soon as a broker's advertised host name cannot be resolved.
// Without it, a client would retry silently for half a minute.
type dnsWarner struct {
	out  io.Writer
	once sync.Once
}

// OnBrokerConnect implements kgo.HookBrokerConnect. It ignores seed brokers, which have negative
// IDs, because their failures are returned as errors.
func (u *dnsWarner) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if broker.NodeID >= 0 && isUnresolved(err) {
		u.once.Do(func() {
			fmt.Fprintf(u.out, "odradek: trying to reach broker %d: its advertised host name %s cannot be resolved\n", broker.NodeID, broker.Host)
		})
	}
}

// isUnresolved reports whether a lookup has failed. Closing a client cancels its lookups, which says
// nothing about the names.
func isUnresolved(err error) bool {
	return errors.As(err, new(*net.DNSError)) && !errors.Is(err, context.Canceled)
}

// Hint returns advice to append to the message of err. It has advice for authorization errors and
// for advertised host names that cannot be resolved. For other errors, it returns "".
func Hint(err error) string {
	if isUnresolved(err) && !errors.As(err, new(*rewordedError)) {
		return " (the cluster advertises this host name: set advertised.listeners to one that clients can resolve)"
	}
	for _, denied := range []error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed} {
		if errors.Is(err, denied) {
			return " (an administrator can allow it: odradek acl --add --allow-principal User:NAME …)"
		}
	}
	return ""
}

// rewordedError replaces the message of an error with a more helpful one.
type rewordedError struct {
	cause   error // most often a *kerr.Error
	message string
}

func (e *rewordedError) Error() string { return e.message }

func (e *rewordedError) Unwrap() error { return e.cause }

// WithMessage replaces the generic description of a Kafka error code with the broker's message, if
// there is one.
func WithMessage(err error, message string) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok || message == "" || message == code.Description {
		return err
	}
	return Reword(code, code.Message+": "+message)
}

// GroupError prefixes err with the group ID. It returns nil if err is nil.
func GroupError(group string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("group %s: %w", group, err)
}

// TopicError prefixes err with the topic name. It returns nil if err is nil.
func TopicError(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("topic %s: %w", name, err)
}

// Reword returns an error that wraps cause, but has only the given message.
func Reword(cause error, message string) error { return &rewordedError{cause, message} }
