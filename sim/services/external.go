package services

import (
	"cmp"
	"io/fs"
	"math"
	"path"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
	"odradek/chaos"
	"odradek/chaos/apps/external"
)

func (r *reader) addDependency(e yamlfile.Entry) {
	needImage := append([]string{"working_dir", "faults"}, containerKeys...)
	fields := r.Fields(e.Value, "dependency "+e.Name, slices.Concat(programKeys, []string{"ready", "setup"}, needImage)...)
	r.addContainer(e.Name, fields, needImage)
	c := &r.file.External
	c.Dependencies = append(c.Dependencies, external.Dependency{
		Name: e.Name, Command: r.Texts(fields["command"], "command"), Ready: r.Texts(fields["ready"], "ready"), Setup: r.Texts(fields["setup"], "setup"),
		Env: r.environment(fields), Dir: filepath.Dir(r.Name),
	})
	r.remember("dependencies", len(c.Dependencies), e.Key)
}

func (r *reader) addSink(e yamlfile.Entry) {
	fields := r.Fields(e.Value, "sink "+e.Name, "command", "file", "http", "container")
	sink := external.Sink{Name: e.Name, Command: r.Texts(fields["command"], "command"), File: r.Text(fields["file"], "file"), Dir: filepath.Dir(r.Name)}
	sink.Container = r.Text(fields["container"], "container")
	if fields["http"] != nil {
		settings := r.Fields(fields["http"], "http", "idempotency_key", "response", "status", "port")
		sink.Endpoint = &external.Endpoint{
			IdempotencyKey: chaos.Field(r.Text(settings["idempotency_key"], "idempotency_key")), Response: r.textOr(settings["response"], "response", "{}"),
			Status: r.numberBetween(settings["status"], "status", 200, 299), Port: r.port(settings["port"]),
		}
	}
	c := &r.file.External
	c.Sinks = append(c.Sinks, sink)
	r.remember("sinks", len(c.Sinks), e.Key)
}

func (r *reader) addRequests(e yamlfile.Entry) {
	fields := r.Fields(e.Value, "requests "+e.Name, "service", "method", "path", "count", "body", "headers", "file")
	templates := chaos.DefaultInput("")
	switch {
	case fields["file"] == nil:
		templates.Count, templates.Value = r.Number(fields["count"], "count", templates.Count), r.textOr(fields["body"], "body", templates.Value)
	case fields["count"] != nil || fields["body"] != nil:
		r.Fail(e.Key, "requests with a file cannot have a count or body")
	default:
		templates = chaos.Input{Records: r.readRecords(fields["file"])}
	}
	templates.Key, templates.Headers = r.Text(fields["path"], "path"), r.Settings(fields["headers"], "headers")
	c := &r.file.External
	c.Requests = append(c.Requests, external.Requests{
		Name: e.Name, Service: r.Text(fields["service"], "service"), Method: cmp.Or(r.Text(fields["method"], "method"), "POST"),
		Templates: templates,
	})
	r.remember("requests", len(c.Requests), e.Key)
}

func (r *reader) readCluster(n *yaml.Node) {
	fields := r.Fields(n, "cluster", "addresses", "sasl")
	c := &r.file.External
	for _, item := range r.List(fields["addresses"], "addresses") {
		c.Addresses = append(c.Addresses, r.Text(item, "each item of addresses"))
		r.remember("addresses", len(c.Addresses), item)
	}
	if fields["sasl"] != nil {
		login := r.Fields(fields["sasl"], "sasl", "user", "password")
		c.Login = &external.Login{User: r.Text(login["user"], "user"), Password: r.Text(login["password"], "password")}
		r.remember("sasl", 1, fields["sasl"])
	}
}

// Limits of a service's configuration files. Every simulated instance keeps two copies in memory.
const (
	configFilesMax = 64
	configBytesMax = 1 << 20
)

// addFiles reads the configuration files of a service.
func (r *reader) addFiles(service string, n *yaml.Node) {
	c := &r.file.External
	for i, item := range r.List(n, "files") {
		name := path.Clean(r.Text(item, "each item of files"))
		switch {
		case r.Err != nil:
			return
		case i == configFilesMax:
			r.Fail(item, "a service may have at most %d files", configFilesMax)
		case !fs.ValidPath(name):
			r.Fail(item, "each item of files must be a path within the directory of the services file, got %q", name)
		default:
			content, err := r.open.readBytes(r.path(name), configBytesMax)
			if err != nil {
				r.Fail(item, "%w", err)
			}
			if c.Files == nil {
				c.Files = map[string][]external.File{}
			}
			c.Files[service] = append(c.Files[service], external.File{Name: name, Content: string(content)})
		}
	}
}

// textOr returns a scalar, which may be empty, or otherwise if its key is missing.
func (r *reader) textOr(n *yaml.Node, what, otherwise string) string {
	if n == nil {
		return otherwise
	}
	return r.Text(n, what)
}

// numberBetween returns an integer within a range, or 0 if its key is missing.
func (r *reader) numberBetween(n *yaml.Node, what string, low, high int) int {
	number := r.Number(n, what, 0)
	if n != nil && (number < low || number > high) {
		r.Fail(n, "%s must be between %d and %d, got %d", what, low, high, number)
	}
	return number
}

func (r *reader) port(n *yaml.Node) int { return r.numberBetween(n, "port", 1, math.MaxUint16) }
