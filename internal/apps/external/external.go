// Package external describes the parts of a run that are outside Kafka and outside the program under
// test: dependencies such as a database, sinks in which pipelines end, and HTTP requests as inputs.
// It decides their behaviour and their faults, but does no I/O. Package proc runs them.
//
// Plans do not store these parts. A pipeline names a sink or a series of requests as it names a
// topic.
package external

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"odradek/chaos"
)

// A Config holds the external parts of a services file.
type Config struct {
	Dependencies []Dependency
	Sinks        []Sink
	Requests     []Requests
}

// A Dependency is ready before the services start, and is never killed.
type Dependency struct {
	Name string
	// Command runs until the end. Ready is repeated until it succeeds, and then Setup runs once. Each
	// may be empty.
	Command, Ready, Setup []string
	Env                   map[string]string
	Dir                   string // the working directory
}

// A Sink is a target of pipelines. Either Command or Endpoint is set.
type Sink struct {
	Name     string
	Command  []string // prints the stored IDs; see ParseRows
	Dir      string   // the working directory
	Endpoint *Endpoint
}

// Requests are HTTP requests to a service, which are a source of pipelines.
type Requests struct {
	Name, Service, Method string
	// Templates generates the requests. The key of a record is the path, and its value the body.
	Templates chaos.Input
}

// requestsMax limits the requests of a source. All those of ten seconds may be in flight at once.
const requestsMax = 10_000

// Registry is the NAME in the {address:NAME} of the cluster's schema registry, unless the file gives
// that name to something else.
const Registry = "schema-registry"

// Listeners returns the names of the dependencies and sinks that have an address.
func (c Config) Listeners() (names []string) {
	for _, d := range c.Dependencies {
		if len(d.Command) > 0 {
			names = append(names, d.Name)
		}
	}
	for _, s := range c.Sinks {
		if s.Endpoint != nil {
			names = append(names, s.Name)
		}
	}
	return names
}

func (c Config) sink(name string) *Sink {
	if i := slices.IndexFunc(c.Sinks, func(s Sink) bool { return s.Name == name }); i >= 0 {
		return &c.Sinks[i]
	}
	return nil
}

func (c Config) isSource(name string) bool {
	return slices.ContainsFunc(c.Requests, func(r Requests) bool { return r.Name == name })
}

// IsEnd reports whether a name in a pipeline means a sink or requests instead of a topic.
func (c Config) IsEnd(name string) bool { return c.sink(name) != nil || c.isSource(name) }

// FoldHeaders returns the pipelines with the names of HTTP headers in lower case, as calls have them.
func (c Config) FoldHeaders(pipelines []chaos.Pipeline) []chaos.Pipeline {
	fold := func(e chaos.End) (chaos.Field, chaos.Filter) {
		if !c.IsEnd(e.Topic) {
			return e.ID, e.Where
		}
		var where chaos.Filter
		for field, text := range e.Where {
			if where == nil {
				where = chaos.Filter{}
			}
			where[foldHeader(field)] = text
		}
		return foldHeader(e.ID), where
	}
	pipelines = slices.Clone(pipelines)
	for i := range pipelines {
		p := &pipelines[i]
		p.FromID, p.FromWhere = fold(p.Source())
		p.ToID, p.ToWhere = fold(p.Targets()[0])
		p.Or = slices.Clone(p.Or)
		for j, e := range p.Or {
			p.Or[j].ID, p.Or[j].Where = fold(e)
		}
	}
	return pipelines
}

func foldHeader(f chaos.Field) chaos.Field {
	if part, _ := f.Split(); part == chaos.HeaderField {
		return chaos.Field(strings.ToLower(string(f)))
	}
	return f
}

// portOf matches {port:NAME}, for programs that have separate settings for a host and a port.
var portOf = regexp.MustCompile(`\{port:([^{}\s]+)\}`)

// Expand replaces the placeholders in text, including those that only real processes have.
func Expand(values chaos.Placeholders, text string) string {
	return values.Expand(portOf.ReplaceAllStringFunc(text, func(match string) string {
		return Port(values.Address(portOf.FindStringSubmatch(match)[1]))
	}))
}

// Port returns the port of HOST:PORT.
func Port(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

// Addressed returns the names in the {address:NAME} and {port:NAME} of some texts, sorted.
func Addressed(texts []string) (names []string) {
	collect := chaos.Placeholders{Address: func(name string) string {
		names = append(names, name)
		return ""
	}}
	for _, text := range texts {
		Expand(collect, text)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Unsimulated returns the first part of the configuration, or placeholder in a setting of the app,
// that a simulation lacks. It returns "" if there is none.
func (c Config) Unsimulated(app *chaos.App) string {
	switch {
	case len(c.Dependencies) > 0:
		return "dependencies"
	case len(c.Sinks) > 0:
		return "sinks"
	case len(c.Requests) > 0:
		return "requests"
	}
	services := app.AllServices()
	hasRegistry := slices.ContainsFunc(services, func(s chaos.Service) bool { return s.Name == Registry })
	for _, s := range services {
		settings := fmt.Sprint(s.Args, s.Env)
		if match := portOf.FindString(settings); match != "" {
			return match
		}
		if placeholder := "{address:" + Registry + "}"; !hasRegistry && strings.Contains(settings, placeholder) {
			return placeholder
		}
	}
	return ""
}
