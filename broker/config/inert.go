package config

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// inertNames lists the broker keys of Kafka 4.4 that are not in any table. They have no effect, and
// their values are not validated. Remove a name from the file when it is added to a table.
//
//go:embed inert.txt
var inertNames string

var inert = func() map[string]bool {
	names := make(map[string]bool)
	for name := range strings.FieldsSeq(inertNames) {
		names[name] = true
	}
	return names
}()

// IgnoredKeys returns the sorted broker keys that are accepted but have no effect. It omits the
// keys of Plugins.
func IgnoredKeys() []string {
	names := slices.DeleteFunc(strings.Fields(inertNames), func(name string) bool {
		return name == "broker.id" || slices.ContainsFunc(plugins, func(p Plugin) bool { return p.Key == name })
	})
	for _, k := range Keys(ScopeBroker) {
		if k.Inert {
			names = append(names, k.Name)
		}
	}
	slices.Sort(names)
	return names
}

// IgnoredClientKeys returns the keys of Kafka's clients that have no effect on how a connection is
// made, sorted by name. It omits the keys of Plugins that are rejected for clients.
func IgnoredClientKeys() []string {
	return slices.DeleteFunc(strings.Fields(clientNames), func(name string) bool {
		return name == ProvidersKey || slices.ContainsFunc(plugins, func(p Plugin) bool { return p.Key == name && p.Client })
	})
}

// prefixed matches per-listener keys, and the prefixes under which Kafka passes keys to plug-ins.
var prefixed = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(listener\.name\.[^.]+|rsm\.config|rlmm\.config|metrics\.jmx|ssl|sasl|config\.providers)\..+`)
})

// IsKnownInert reports whether a broker key exists in Kafka but is not defined here.
func IsKnownInert(name string) bool {
	return inert[name] || Lookup(ScopeBroker, name) == nil && prefixed().MatchString(name)
}
