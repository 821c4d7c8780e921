package config

import (
	"cmp"
	"fmt"
	"strings"
)

// warningSet collects warnings about settings that are suspicious but that Kafka accepts too.
type warningSet struct {
	isKnown func(key string) bool
	hint    func(unknown string) string // suggests the intended key

	inert   []string
	unknown []Property
	values  []string // one warning each

	namer keyNamer
	names map[string]string // how messages may show each key; empty if it must be hidden
}

// check warns if p overrides before, an earlier setting of the same key. It also warns if the value
// has quotes or a trailing comment, because a properties file treats both as part of the value.
func (o *warningSet) check(before, p Property) {
	o.name(p)
	if !p.Shared || !o.isKnown(p.Key) {
		return
	}
	value := strings.TrimSpace(p.Value)
	if before.Shared && strings.TrimSpace(before.Value) != value {
		o.values = append(o.values, fmt.Sprintf("%s: %s is set again: the value at %s is ignored", p.Origin, p.Key, before.Origin))
	}
	if len(value) > 1 && (value[0] == '"' || value[0] == '\'') && value[0] == value[len(value)-1] {
		o.values = append(o.values, fmt.Sprintf("%s: the quotation marks are part of the value of %s", p.Origin, p.Key))
	}
	if strings.Contains(value, " #") {
		o.values = append(o.values, fmt.Sprintf("%s: the text after # is part of the value of %s: put the comment on its own line", p.Origin, p.Key))
	}
}

// name records in o.names whether and how messages may show p's key. It must be called for the
// settings in file order.
func (o *warningSet) name(p Property) {
	if o.names == nil {
		o.names = map[string]string{}
	}
	known := o.isKnown(p.Key) || inert[p.Key]
	name := o.namer.name(p, known || IsKnownInert(p.Key) || o.hint(p.Key) != "")
	if known {
		name = p.Key
	}
	o.names[p.Key] = name
}

// shown returns the text with which a message refers to an unknown or ignored key: its name, unless
// that may be part of a secret.
func (o *warningSet) shown(key string) string {
	return cmp.Or(o.names[key], "(not shown: it may be part of a secret)")
}

// ShownKeys returns the text with which a message may refer to each key in the file of a broker or a
// client: its name, unless that may be part of a secret.
func ShownKeys(settings []Property) map[string]string {
	odd := warningSet{isKnown: func(name string) bool { return Lookup(ScopeBroker, name) != nil || IsClientKey(name) }, hint: hint}
	shown := map[string]string{}
	for _, p := range settings {
		odd.name(p)
		shown[p.Key] = odd.shown(p.Key)
	}
	return shown
}

// checkResolved returns an error if a secret still has an unresolved placeholder. For other keys it
// only adds a warning, and the placeholder stays part of the value, as in Kafka.
func (o *warningSet) checkResolved(p Property) error {
	err := p.unresolved()
	if err == nil || IsSecret(p.Key) {
		return err
	}
	o.values = append(o.values, err.Error()+"; the placeholder remains in the value")
	return nil
}

// warnings returns one line per warning. All unknown keys share one line, and so do all keys
// without effect.
func (o *warningSet) warnings() []string {
	warnings := o.values
	if len(o.unknown) > 0 {
		file, _ := cutLast(o.unknown[0].Origin, ": ")
		list := make([]string, len(o.unknown))
		for i, p := range o.unknown {
			list[i] = strings.TrimPrefix(p.Origin, file) + " " + o.shown(p.Key) + o.hint(p.Key)
		}
		warnings = append(warnings, file+"unknown keys have no effect: "+strings.Join(list, ", "))
	}
	if len(o.inert) > 0 {
		warnings = append(warnings, "these Kafka keys are accepted but have no effect: "+strings.Join(o.inert, ", "))
	}
	return warnings
}

// cutLast splits text after the last separator.
func cutLast(text, separator string) (before, after string) {
	at := strings.LastIndex(text, separator)
	if at < 0 {
		return "", text
	}
	return text[:at+len(separator)], text[at+len(separator):]
}
