// Package external describes the parts of a run that are outside Kafka and outside the program under
// test: dependencies such as a database, sinks in which pipelines end, HTTP requests as inputs,
// configuration files, and the addresses and login of the cluster. It decides their behaviour and
// their faults, but does no I/O. Packages sim and proc run them.
//
// Plans store only the faults of these parts. A pipeline names a sink or a series of requests as it names a
// topic.
package external

import (
	"slices"
	"strings"

	"odradek/chaos"
)

// A Config holds the external parts of a services file.
type Config struct {
	Dependencies []Dependency
	Sinks        []Sink
	Requests     []Requests
	Files        map[string][]File // by service
	// Addresses holds further values of HOST:PORT that reach the cluster.
	Addresses []string
	Login     *Login // nil if the cluster requires no authentication
	// Schemas holds those of the inputs, in the order of their registration.
	Schemas []Schema `json:",omitempty"`
	// WorkingDirs holds, by service, "{dir}" or a path that is absolute or relative to the services file.
	WorkingDirs map[string]string `json:",omitempty"`
	// RestartAlways lists the services whose instances are also restarted after an exit with code 0.
	RestartAlways []string `json:",omitempty"`
	// Containers holds the services and dependencies that are images, by name.
	Containers map[string]*Container `json:",omitempty"`
}

// A File is a configuration file, of which each instance of a service gets a copy.
type File struct {
	Name    string // relative to the services file, with slashes
	Content string
}

// A Dependency is ready before the services start. Only a container is paused or killed.
type Dependency struct {
	Name string
	// Command runs until the end. Ready is repeated until it succeeds, and then Setup runs once. Each
	// may be empty.
	Command, Ready, Setup []string
	Env                   map[string]string
	Dir                   string // the working directory
}

// A Sink is a target of pipelines. One of Command, File and Endpoint is set.
type Sink struct {
	Name     string
	Command  []string // prints the stored IDs; see ParseRows
	Dir      string   // the working directory
	File     string   // holds the stored IDs; relative to {dir} of each instance, with slashes
	Endpoint *Endpoint
	// Container, unless it is empty, names the dependency in whose container Command runs.
	Container string `json:",omitempty"`
}

// Registry is the NAME in the {address:NAME} of the cluster's schema registry, unless the file gives
// that name to something else.
const Registry = "schema-registry"

// Listeners returns the names of the dependencies and sinks that have an address.
func (c Config) Listeners() (names []string) {
	for _, d := range c.Dependencies {
		if len(d.Command) > 0 || c.Containers[d.Name] != nil {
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

// SharedState names a dependency or sink that seems to exist outside of a run, or returns "".
func (c Config) SharedState() string {
	isOwn := func(texts []string) bool {
		text := strings.Join(texts, " ")
		return len(Addressed(texts)) > 0 || strings.Contains(text, "{dir}") || strings.Contains(text, "{bootstrap}")
	}
	for _, d := range c.Dependencies {
		if c.Containers[d.Name] == nil && !c.ListensOnPort(d) && (len(d.Command) > 0 || !isOwn(slices.Concat(d.Ready, d.Setup))) {
			return "the dependency " + d.Name
		}
	}
	for _, s := range c.Sinks {
		if len(s.Command) > 0 && s.Container == "" && !isOwn(s.Command) {
			return "the sink " + s.Name
		}
	}
	return ""
}

func (c Config) sink(name string) *Sink {
	if i := slices.IndexFunc(c.Sinks, func(s Sink) bool { return s.Name == name }); i >= 0 {
		return &c.Sinks[i]
	}
	return nil
}

// FixedPort returns the port that the file gives to an endpoint or a container, or 0.
func (c Config) FixedPort(name string) int {
	if s := c.sink(name); s != nil && s.Endpoint != nil {
		return s.Endpoint.Port
	}
	if container := c.Containers[name]; container != nil {
		return container.Port
	}
	return 0
}

// SinkAt returns the name of the endpoint with a fixed port, or "".
func (c Config) SinkAt(port int) string {
	for _, s := range c.Sinks {
		if port != 0 && c.FixedPort(s.Name) == port {
			return s.Name
		}
	}
	return ""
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
