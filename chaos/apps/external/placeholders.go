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

// Environment returns the variables of a program as NAME=VALUE, sorted: those of the mode, those that
// hold placeholders, and the program's own, which override the others and pass through expand.
func (p Placeholders) Environment(mode, own map[string]string, expand func(string) string) (env []string) {
	values := map[string]string{"HOSTNAME": p.Instance}
	maps.Copy(values, mode)
	for _, name := range chaos.BootstrapVariables {
		values[name] = p.Bootstrap
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		values[name] = expand(own[name])
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		env = append(env, name+"="+values[name])
	}
	return env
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
	texts := c.Settings(s, command)
	for _, file := range c.Files[s.Name] {
		texts = append(texts, file.Content)
	}
	return texts
}

// Texts returns everything of the dependencies and sinks that may contain placeholders.
func (c Config) Texts() (texts []string) {
	for _, d := range c.Dependencies {
		texts = append(texts, c.DependencyTexts(d)...)
	}
	for _, s := range c.Sinks {
		texts = append(texts, s.Command...)
	}
	return texts
}

// DependencyTexts returns everything of a dependency that may contain placeholders.
func (c Config) DependencyTexts(d Dependency) []string {
	return c.Settings(chaos.Service{Name: d.Name, Env: d.Env}, slices.Concat(d.Command, d.Ready, d.Setup))
}

// Settings is ServiceTexts without the configuration files.
func (c Config) Settings(s chaos.Service, command []string) []string {
	if container := c.Containers[s.Name]; container != nil {
		command = slices.Concat(container.Entrypoint, command)
	}
	return slices.Concat(command, s.Args, slices.Sorted(maps.Values(s.Env)))
}

// ListensOnPort reports whether a dependency has a port, or its command is given {port}.
func (c Config) ListensOnPort(d Dependency) bool {
	return c.FixedPort(d.Name) != 0 || slices.Contains(c.Listeners(), d.Name) && UsesPort(c.Settings(chaos.Service{Name: d.Name, Env: d.Env}, d.Command))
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
