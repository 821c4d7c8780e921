package external

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"odradek/chaos"
	"odradek/chaos/workload"
)

// Brokers is the NAME in the {address:NAME} that reaches the running brokers in turn. It is reserved.
const Brokers = chaos.PeerBrokers

// The addresses that Compose files and tutorials give to the brokers.
const (
	usualHost  = `(?:kafka|broker)(?:-?\d+)?`
	usualLocal = `(?:127\.0\.0\.1|localhost|\[::1\]):2?9092`
)

var (
	isUsualHost   = regexp.MustCompile(`^` + usualHost + `$`).MatchString
	isUsualLocal  = regexp.MustCompile(`^` + usualLocal + `$`).MatchString
	usualBrokers  = regexp.MustCompile(`(^|[^\w.-])(?:` + usualLocal + `|` + usualHost + `:[1-4]?909\d)\b`)
	usualRegistry = regexp.MustCompile(`(^|[^\w.-])` + Registry + `:8081\b`)
)

// ReplaceUsualAddresses replaces the usual addresses of the brokers and of the schema registry by their
// placeholders, for real processes. One address never becomes a list, which a program may not expect.
// Binary data is returned unchanged.
func ReplaceUsualAddresses(text string) string {
	if !utf8.ValidString(text) {
		return text
	}
	return usualRegistry.ReplaceAllString(usualBrokers.ReplaceAllString(text, "${1}{address:"+Brokers+"}"), "${1}{address:"+Registry+"}")
}

// IsClusterHost reports whether a host name stands for the cluster in a simulation, unless a machine
// has that name.
func (c Config) IsClusterHost(name string) bool {
	for _, address := range c.Addresses {
		if host, _, _ := net.SplitHostPort(address); strings.EqualFold(host, name) && !IsLoopback(host) {
			return true
		}
	}
	return name == Brokers || isUsualHost(name)
}

// IsLocalClusterAddress reports whether a loopback address stands for the cluster in a simulation.
func (c Config) IsLocalClusterAddress(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	for _, own := range c.Addresses {
		if ownHost, ownPort, _ := net.SplitHostPort(own); IsLoopback(ownHost) && IsLoopback(host) && ownPort == port {
			return true
		}
	}
	return isUsualLocal(address)
}

// IsLoopback reports whether a host is the machine itself.
func IsLoopback(host string) bool { return host == "localhost" || host == "127.0.0.1" || host == "::1" }

var hostName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

func validateAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if number, _ := strconv.ParseUint(port, 10, 32); err != nil || number < 1 || number > 65535 || !hostName.MatchString(host) && host != "127.0.0.1" {
		return fmt.Errorf("an address must be a host name or 127.0.0.1 with a port, such as kafka.internal:9093, got %q", address)
	}
	return nil
}

// A Login is the SASL user of the services.
type Login struct{ User, Password string }

// OwnMechanism is the SASL mechanism of the brokers and of the built-in clients in a cluster with a
// Login. They are the user workload.User.
const OwnMechanism = "PLAIN"

// Settings returns the settings with which a broker requires authentication on some listeners. Its
// listener CONTROLLER requires none.
func (l *Login) Settings(listeners ...string) map[string]string {
	const modules = "org.apache.kafka.common.security."
	settings := map[string]string{
		"sasl.enabled.mechanisms":              OwnMechanism + ",SCRAM-SHA-256,SCRAM-SHA-512",
		"sasl.mechanism.inter.broker.protocol": OwnMechanism,
		"listener.security.protocol.map":       "CONTROLLER:PLAINTEXT",
		"initial.scram.users": fmt.Sprintf("SCRAM-SHA-256=[name=%[1]s,password=%[2]s,iterations=4096],SCRAM-SHA-512=[name=%[1]s,password=%[2]s,iterations=4096]",
			l.User, l.Password),
	}
	for _, listener := range listeners {
		settings["listener.security.protocol.map"] += "," + listener + ":SASL_PLAINTEXT"
		settings["listener.name."+strings.ToLower(listener)+".plain.sasl.jaas.config"] = fmt.Sprintf(
			modules+`plain.PlainLoginModule required username="%[1]s" password="%[2]s" user_%[1]s="%[2]s" user_%[3]s="%[4]s";`,
			workload.User, workload.Password, l.User, l.Password)
	}
	return settings
}

// These characters need no quoting in the settings.
var (
	userName = regexp.MustCompile(`^[\w.-]+$`)
	password = regexp.MustCompile(`^[\w.+/=@!%*~-]+$`)
)

func (l *Login) validate() error {
	switch {
	case !userName.MatchString(l.User) || l.User == workload.User:
		return fmt.Errorf("user must consist of letters, digits and _.-, and must not be %s, got %q", workload.User, l.User)
	case !password.MatchString(l.Password):
		return fmt.Errorf("the password of %s must consist of letters, digits and _.+/=@!%%*~-", l.User)
	}
	return nil
}
