package external

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"odradek/chaos"
)

// Placeholders holds the values of all placeholders of a services file.
type Placeholders struct {
	chaos.Placeholders
	CA string // {ca}: the file with the certificate that clients must trust for TLS
	// LocalPort returns {port:NAME}: a port of 127.0.0.1 that reaches the same as {address:NAME}. It is
	// for programs that have separate settings for a host and a port.
	LocalPort func(name string) string
}

var localPort = regexp.MustCompile(`\{port:([^{}\s]+)\}`)

// Expand replaces the placeholders in text. Binary data is returned unchanged.
func (p Placeholders) Expand(text string) string {
	if !utf8.ValidString(text) {
		return text
	}
	text = localPort.ReplaceAllStringFunc(text, func(match string) string { return p.LocalPort(localPort.FindStringSubmatch(match)[1]) })
	return p.Placeholders.Expand(strings.ReplaceAll(text, "{ca}", p.CA))
}

// Port returns the port of HOST:PORT.
func Port(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

// Addressed returns the names in the {address:NAME} and {port:NAME} of some texts, sorted. The usual
// addresses of the brokers and the schema registry count as their placeholders.
func Addressed(texts []string) (names []string) {
	collect := func(name string) string {
		names = append(names, name)
		return ""
	}
	values := Placeholders{Placeholders: chaos.Placeholders{Address: collect}, LocalPort: collect}
	for _, text := range texts {
		values.Expand(ReplaceUsualAddresses(text))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// UsesPort reports whether one of the texts contains {port}.
func UsesPort(texts []string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, "{port}") })
}

// ServiceTexts returns everything of a service that may contain placeholders. command may be nil.
func (c Config) ServiceTexts(s chaos.Service, command []string) []string {
	texts := slices.Concat(command, s.Args, slices.Sorted(maps.Values(s.Env)))
	for _, file := range c.Files[s.Name] {
		texts = append(texts, file.Content)
	}
	return texts
}

// Texts returns everything of the dependencies and sinks that may contain placeholders.
func (c Config) Texts() (texts []string) {
	for command := range c.Commands() {
		texts = append(texts, *command.Words...)
	}
	for _, d := range c.Dependencies {
		texts = append(texts, slices.Sorted(maps.Values(d.Env))...)
	}
	return texts
}

// ListensOnPort reports whether the dependency's command is given {port}.
func (d Dependency) ListensOnPort() bool {
	return len(d.Command) > 0 && UsesPort(slices.Concat(d.Command, slices.Sorted(maps.Values(d.Env))))
}

// HasAddress reports whether a name is that of a service, an instance, a dependency or an endpoint.
func (c Config) HasAddress(app *chaos.App, name string) bool {
	return slices.Contains(c.Listeners(), name) ||
		slices.ContainsFunc(app.AllInstances(), func(in chaos.Instance) bool { return in.Name == name || in.Service.Name == name })
}

// CheckAddressed returns an error if a placeholder in the texts names something without an address.
func (c Config) CheckAddressed(app *chaos.App, texts []string) error {
	for _, name := range Addressed(texts) {
		if !c.HasAddress(app, name) && name != Registry && name != Brokers {
			return fmt.Errorf("{address:%s}: no service or instance has this name, nor a dependency with a command or a sink with http", name)
		}
	}
	return nil
}
