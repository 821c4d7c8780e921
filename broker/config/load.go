package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Static is a node's startup configuration, from its properties file and command line. It is
// validated and immutable.
type Static struct {
	values map[string]string
	// resolved marks the keys whose value contains text from a config provider.
	resolved map[string]bool
	node     Node
}

// Load validates settings and returns a node's static configuration. A later setting replaces an
// earlier one with the same key. The warnings are for the log: keys that have no effect, and values
// in a file that are probably mistakes. The error joins all problems; each names the key, where it
// was set and what is allowed.
func Load(settings []Property) (static *Static, warnings []string, err error) {
	if settings, err = withNodeID(settings); err != nil {
		return nil, nil, err
	}
	origin := make(map[string]Property, len(settings))
	var order []string
	odd := warningSet{isKnown: func(name string) bool { return Lookup(ScopeBroker, name) != nil }, hint: hint}
	for _, p := range settings {
		before, seen := origin[p.Key]
		if !seen {
			order = append(order, p.Key)
		}
		odd.check(before, p)
		if isZooKeeperAuthorizer(p) {
			p.Value = standardAuthorizer
			odd.values = append(odd.values, p.Origin+": "+p.Key+" enables ACLs, but those in ZooKeeper are not read: odradek mirror copies them")
		}
		origin[p.Key] = p
	}
	static = &Static{values: make(map[string]string, len(order)), resolved: map[string]bool{}}
	var errs []error
	for _, name := range order {
		errs = append(errs, static.add(origin[name], &odd))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, odd.warnings(), err
	}
	static.node, err = static.Layers(nil, nil).node()
	err = located(err, origin)
	absent := static.node.withoutListener(static.values)
	for _, name := range absent {
		odd.values = append(odd.values, fmt.Sprintf("%s: %s has no effect: there is no listener of that name", origin[name].Origin, name))
	}
	if err == nil {
		odd.values = append(odd.values, static.clientAuthWarnings()...)
		odd.values = append(odd.values, static.storeWarnings()...)
		for _, name := range order {
			errs = append(errs, static.checkSecurity(origin[name], slices.Contains(absent, name), &odd))
		}
		err = errors.Join(errs...)
	}
	if _, set := static.values["node.id"]; !set && max(len(static.node.Voters), len(static.node.Bootstrap)) > 1 {
		err = errors.Join(err, invalid("node.id", "it is not set, and each node of a cluster needs a unique ID"))
	}
	if err != nil {
		return nil, odd.warnings(), err
	}
	return static, odd.warnings(), nil
}

// located prefixes each key's error with where the key was set.
func located(err error, settings map[string]Property) error {
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		var all []error
		for _, each := range several.Unwrap() {
			all = append(all, located(each, settings))
		}
		return errors.Join(all...)
	}
	if invalidErr, ok := errors.AsType[*Error](err); ok && settings[invalidErr.Key].Origin != "" {
		return settings[invalidErr.Key].locate(err)
	}
	return err
}

// add checks a single setting, and stores it if its key has an effect.
func (s *Static) add(p Property, odd *warningSet) error {
	switch k := Lookup(ScopeBroker, p.Key); {
	case k != nil:
		err := s.set(k, p)
		if k.Inert && s.values[p.Key] != k.Default {
			odd.inert = append(odd.inert, p.Key)
		}
		return err
	case strings.HasPrefix(p.Key, ProvidersKey+"."): // checked where placeholders are resolved
	case IsKnownInert(p.Key):
		odd.inert = append(odd.inert, odd.shown(p.Key))
	case p.Shared && !strings.HasPrefix(p.Key, s3Prefix):
		odd.unknown = append(odd.unknown, p)
	default:
		name := odd.shown(p.Key)
		return fmt.Errorf("%s: %w", p.Origin, &Error{Kind: ErrUnknownKey, Key: name, Text: "unknown configuration key " + name + hint(p.Key)})
	}
	return nil
}

// checkSecurity rejects a setting that is meant to restrict access but would have no effect: an
// unsupported plug-in, a secret with an unresolved placeholder, or a misspelled key. absent reports
// whether the setting is for a listener that the node does not have.
func (s *Static) checkSecurity(p Property, absent bool, odd *warningSet) error {
	if err := s.node.checkPlugin(p); err != nil {
		return fmt.Errorf("%s: %w", p.Origin, err)
	}
	if _, known := s.values[p.Key]; known && !absent {
		if err := odd.checkResolved(p); err != nil {
			return err
		}
	}
	if meant := s.mistypedKey(p); meant != "" {
		text := fmt.Sprintf("%s has no effect, and appears to be a misspelling of %s, which restricts access: correct or remove it", odd.shown(p.Key), meant)
		return fmt.Errorf("%s: %w", p.Origin, &Error{Kind: ErrUnknownKey, Key: p.Key, Text: text})
	}
	return nil
}

func (s *Static) set(k *Key, p Property) error {
	value, err := p.parse(k)
	if err != nil {
		if k.Rule.Text != "" {
			err = fmt.Errorf("%w (allowed: %s)", err, k.Rule.Text)
		}
		return p.locate(err)
	}
	s.values[p.Key], s.resolved[p.Key] = format(value), p.resolution.replaced
	return nil
}

// parse parses the property's value for the key k. If the value came from a config provider, the
// error does not quote it.
func (p Property) parse(k *Key) (any, error) {
	if p.resolution.replaced {
		k = k.asHidden()
	}
	return k.parse(p.Value)
}

// Node returns the node's configuration at startup.
func (s *Static) Node() Node { return s.node }

// Layers combines the static configuration with the dynamic settings for all brokers (cluster) and
// for this one (broker). It keeps the maps without copying them.
func (s *Static) Layers(cluster, broker map[string]string) Layers {
	return Layers{Broker: broker, Cluster: cluster, Static: s.values, resolved: s.resolved}
}

// Values returns the validated settings by key, as text.
func (s *Static) Values() map[string]string { return maps.Clone(s.values) }
