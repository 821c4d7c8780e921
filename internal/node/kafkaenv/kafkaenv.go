// Package kafkaenv translates the environment variables of Apache's and Bitnami's Kafka container
// images to configuration keys, so that a Compose file for those images also works with this
// broker.
//
// Most variables are a configuration key in upper case, with the prefix KAFKA_ (Apache) or
// KAFKA_CFG_ (Bitnami). The others are interpreted by the images' start scripts, and set the
// cluster ID, key stores (tls.go) and users (sasl.go). This package derives configuration keys from
// those, but a derived key never overrides a key that is set directly.
//
// Errors and warnings name variables, and never contain their values.
package kafkaenv

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

const (
	apachePrefix  = "KAFKA_"
	bitnamiPrefix = "KAFKA_CFG_"
)

// Settings is the configuration that an environment specifies.
type Settings struct {
	// Properties contains each key once. All are marked Shared, so that an unknown key causes a
	// warning instead of an error. This is needed because orchestrators add variables of their own,
	// such as KAFKA_SERVICE_HOST.
	Properties []config.Property
	// ClusterID is empty if no variable sets it.
	ClusterID string
	// Topics are to be created once the node is ready.
	Topics   []kmsg.CreateTopicsRequestTopic
	Warnings []string
}

// jvmVariable matches the variables that configure Java or the images' scripts, not the broker.
var jvmVariable = regexp.MustCompile(`^KAFKA_(HOME|VERSION|ENABLE_KRAFT|CLIENT_LISTENER_NAME|(\w+_)?OPTS|JMX_\w+|(TOOLS_)?LOG4J_\w+)$`)

// Variables returns the sorted names of the variables that would configure a broker in one of the
// images. environ has the form of os.Environ.
func Variables(environ []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(parse(environ))), func(name string) bool {
		return !strings.HasPrefix(name, apachePrefix) || jvmVariable.MatchString(name)
	})
}

func parse(environ []string) map[string]string {
	variables := map[string]string{}
	for _, each := range environ {
		if name, value, _ := strings.Cut(each, "="); strings.HasPrefix(name, apachePrefix) || name == "CLUSTER_ID" {
			variables[name] = value
		}
	}
	return variables
}

// Read translates an environment, in the form of os.Environ. Files that variables refer to are
// read below root, which is empty except in tests.
func Read(environ []string, root string) (Settings, error) {
	t := translation{root: root, variables: parse(environ), properties: map[string]config.Property{}}
	clusterID, err := t.clusterID()
	// Bitnami's variables come last and win, as they do in its image.
	for _, isBitnami := range []bool{false, true} {
		for _, name := range Variables(environ) {
			if strings.HasPrefix(name, bitnamiPrefix) == isBitnami && !scriptVariable.MatchString(name) {
				t.properties[keyOf(name)] = config.Property{Key: keyOf(name), Value: t.take(name), Origin: origin(name), Shared: true}
			}
		}
	}
	t.deriveListeners()
	t.bitnamiClientAuth()
	if err := errors.Join(err, t.apacheStores(), t.bitnamiStores(), t.checkJavaTLS(), t.jaasFile(), t.bitnamiUsers()); err != nil {
		return Settings{}, err
	}
	topics, warnings := t.topics()
	s := Settings{ClusterID: clusterID, Topics: topics, Warnings: append(warnings, t.warnings()...)}
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		s.Properties = append(s.Properties, t.properties[key])
	}
	return s, nil
}

// scriptVariable matches the variables that the images' start scripts interpret. They don't map to
// a configuration key by name; keys are derived from their values instead.
var scriptVariable = regexp.MustCompile(`^KAFKA_((KRAFT_)?CLUSTER_ID|SSL_\w+_(FILENAME|CREDENTIALS)|TLS_\w+|CERTIFICATE_PASSWORD|` +
	`CREATE_TOPICS(_SEPARATOR)?|CLIENT_(USERS|PASSWORDS)|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD))$`)

// keyOf converts a variable's name to a configuration key: _ becomes a period, __ an underscore and
// ___ a hyphen. Bitnami's names have no escape for an underscore, so keyOf restores it in the
// listener names SASL_SSL and SASL_PLAINTEXT.
func keyOf(name string) string {
	rest, isBitnami := strings.CutPrefix(name, bitnamiPrefix)
	key := strings.ToLower(strings.TrimPrefix(rest, apachePrefix))
	key = strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(key)
	if isBitnami {
		key = strings.NewReplacer("name.sasl.ssl.", "name.sasl_ssl.", "name.sasl.plaintext.", "name.sasl_plaintext.").Replace(key)
	}
	return key
}

func origin(variable string) string { return "environment: " + variable }

// translation is the state of Read.
type translation struct {
	root       string
	variables  map[string]string // the variables that have not been used yet
	properties map[string]config.Property
}

// take returns a variable's value, and marks the variable as used.
func (t *translation) take(name string) string {
	value := t.variables[name]
	delete(t.variables, name)
	return value
}

func (t *translation) value(key string) string { return strings.TrimSpace(t.properties[key].Value) }

// list returns the elements of a key's value.
func (t *translation) list(key string) []string { return splitList(t.value(key)) }

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) })
}

// derive sets key to a value that was derived from the named variable. It does nothing if the key
// is already set or the value is empty.
func (t *translation) derive(key, value, variable string) {
	if _, set := t.properties[key]; !set && value != "" {
		t.properties[key] = config.Property{Key: key, Value: value, Origin: origin(variable)}
	}
}

func (t *translation) path(name string) string { return filepath.Join(t.root, name) }

// readFile returns the content of a file that a variable refers to, without the last line end.
func (t *translation) readFile(name, variable string) (string, error) {
	file, err := os.ReadFile(t.path(name))
	if err != nil {
		return "", fmt.Errorf("%s: %w", origin(variable), err)
	}
	return strings.TrimRight(strings.TrimPrefix(string(file), "\ufeff"), "\r\n"), nil
}

var validClusterID = regexp.MustCompile(`^[\w.+/=-]{1,128}$`)

func (t *translation) clusterID() (id string, err error) {
	from := ""
	for _, name := range []string{"CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"} {
		switch value := strings.TrimSpace(t.take(name)); {
		case value == "":
		case !validClusterID.MatchString(value):
			return "", fmt.Errorf("%s: a cluster ID has at most 128 letters, digits and characters of _.+/=-", origin(name))
		case id != "" && value != id:
			return "", fmt.Errorf("%s: the cluster ID differs from that in %s", origin(name), from)
		default:
			id, from = value, name
		}
	}
	return id, nil
}

var listenerHost = regexp.MustCompile(`://[^,]*:`)

// deriveListeners sets listeners if only advertised.listeners is set, so that the node listens on
// all interfaces at the advertised ports.
func (t *translation) deriveListeners() {
	if advertised, ok := t.properties["advertised.listeners"]; ok {
		t.derive("listeners", listenerHost.ReplaceAllString(advertised.Value, "://:"), strings.TrimPrefix(advertised.Origin, origin("")))
	}
}

// protocols returns the security protocol of each listener, by listener name in upper case. It
// includes the controller listener even if the node only uses it to connect to the controllers.
func (t *translation) protocols() map[string]config.Protocol {
	byName := map[string]config.Protocol{}
	for _, listener := range slices.Concat(t.list("listeners"), t.list("controller.listener.names")) {
		name, _, _ := strings.Cut(strings.ToUpper(listener), ":")
		byName[name] = config.Protocol(name)
	}
	for _, pair := range t.list("listener.security.protocol.map") {
		if name, protocol, _ := strings.Cut(strings.ToUpper(pair), ":"); byName[name] != "" {
			byName[name] = config.Protocol(protocol)
		}
	}
	return byName
}

func listenerKey(listener string, parts ...string) string {
	return strings.ToLower("listener.name." + listener + "." + strings.Join(parts, "."))
}

func (t *translation) warnings() (warnings []string) {
	if len(t.variables) > 0 {
		warnings = append(warnings, "environment variables that have no effect here: "+strings.Join(slices.Sorted(maps.Keys(t.variables)), ", "))
	}
	return warnings
}
