package preflight

import (
	"errors"
	"slices"
	"strings"

	"odradek/broker/config"
	"odradek/broker/sasl"
)

// loading is the result of loading a broker's settings as a node would.
//
// config.Load works in stages and stops at the first one that fails, so an invalid number would hide
// Kerberos, and Kerberos a plug-in. load therefore repairs a copy of the settings after each error, and
// tries again.
type loading struct {
	settings []config.Property // the repaired copy
	errs     []error
	warnings []string
	static   *config.Static
	node     config.Node
	complete bool // all stages have run, and static and node are valid
}

// attemptsMax bounds the repairs, in case two of them undo each other.
const attemptsMax = 100

func load(settings []config.Property) loading {
	l := loading{settings: slices.Clone(settings)}
	for range attemptsMax {
		static, warnings, err := config.Load(l.settings)
		l.warnings = warnings
		if err == nil {
			l.static, l.node, l.complete = static, static.Node(), true
			break
		}
		before := slices.Clone(l.settings)
		for _, each := range flatten(err) {
			if !slices.ContainsFunc(l.errs, func(known error) bool { return known.Error() == each.Error() }) {
				l.errs = append(l.errs, each)
			}
			l.repair(keyOf(each), each.Error())
		}
		if slices.Equal(before, l.settings) {
			break
		}
	}
	return l
}

func flatten(err error) (all []error) {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	for _, each := range joined.Unwrap() {
		all = append(all, flatten(each)...)
	}
	return all
}

// keyOf returns the key that an error of config.Load is about.
func keyOf(err error) string {
	if invalid, ok := errors.AsType[*config.Error](err); ok {
		return invalid.Key
	}
	return ""
}

const mechanismsKey = "sasl.enabled.mechanisms"

// standIn returns a valid value for a key that a node may require, or "" if the key can be omitted.
func standIn(key string) string {
	const modules, login = "org.apache.kafka.common.security.", ` required username="node" password="stand-in";`
	switch {
	case strings.HasSuffix(key, ".plain.sasl.jaas.config"):
		return modules + "plain.PlainLoginModule" + login
	case strings.HasSuffix(key, ".scram-sha-256.sasl.jaas.config"), strings.HasSuffix(key, ".scram-sha-512.sasl.jaas.config"):
		return modules + "scram.ScramLoginModule" + login
	case key == "sasl.oauthbearer.jwks.endpoint.url":
		return "file:///stand-in"
	case key == "sasl.oauthbearer.expected.audience", key == "sasl.oauthbearer.expected.issuer":
		return "stand-in"
	case key == "node.id":
		return "1"
	}
	return ""
}

// repair changes the settings so that they no longer cause an error with the given key and message.
func (l *loading) repair(key, message string) {
	switch key {
	case "listeners", "listener.security.protocol.map":
		// Many settings refer to these, and would appear to be wrong without them.
	case mechanismsKey:
		l.removeMechanism(message)
	default:
		l.settings = slices.DeleteFunc(l.settings, func(p config.Property) bool { return p.Key == key || key == "node.id" && p.Key == "broker.id" })
		if value := standIn(key); value != "" {
			l.settings = append(l.settings, config.Property{Key: key, Value: value})
		}
	}
}

// removeMechanism disables the mechanism that message rejects. A listener without another one gets SCRAM.
func (l *loading) removeMechanism(message string) {
	if !slices.ContainsFunc(l.settings, func(p config.Property) bool { return p.Key == mechanismsKey }) {
		l.settings = append(l.settings, config.Property{Key: mechanismsKey, Value: config.Lookup(config.ScopeBroker, mechanismsKey).Default})
	}
	for i, p := range l.settings {
		if !strings.HasSuffix(p.Key, mechanismsKey) {
			continue
		}
		enabled := strings.FieldsFunc(p.Value, func(r rune) bool { return r == ',' || r == ' ' })
		enabled = slices.DeleteFunc(enabled, func(name string) bool { return strings.Contains(message, " enables "+name+";") })
		if len(enabled) == 0 {
			enabled = []string{sasl.ScramSHA512}
		}
		l.settings[i].Value = strings.Join(enabled, ",")
	}
}
