package services

import (
	"cmp"
	"io/fs"
	"path"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"odradek/chaos"
	"odradek/internal/apps/external"
)

func (r *reader) addDependency(e entry) {
	fields := r.fields(e.value, "dependency "+e.name, "command", "ready", "setup", "environment")
	c := &r.file.External
	c.Dependencies = append(c.Dependencies, external.Dependency{
		Name: e.name, Command: r.texts(fields["command"], "command"), Ready: r.texts(fields["ready"], "ready"), Setup: r.texts(fields["setup"], "setup"),
		Env: r.environment(fields["environment"]), Dir: filepath.Dir(r.name),
	})
	r.remember("dependencies", len(c.Dependencies), e.key)
}

func (r *reader) addSink(e entry) {
	fields := r.fields(e.value, "sink "+e.name, "command", "file", "http")
	sink := external.Sink{Name: e.name, Command: r.texts(fields["command"], "command"), File: r.text(fields["file"], "file"), Dir: filepath.Dir(r.name)}
	if fields["http"] != nil {
		settings := r.fields(fields["http"], "http", "idempotency_key", "response")
		sink.Endpoint = &external.Endpoint{
			IdempotencyKey: chaos.Field(r.text(settings["idempotency_key"], "idempotency_key")), Response: r.textOr(settings["response"], "response", "{}"),
		}
	}
	c := &r.file.External
	c.Sinks = append(c.Sinks, sink)
	r.remember("sinks", len(c.Sinks), e.key)
}

func (r *reader) addRequests(e entry) {
	fields := r.fields(e.value, "requests "+e.name, "service", "method", "path", "count", "body", "headers", "file")
	templates := chaos.DefaultInput("")
	switch {
	case fields["file"] == nil:
		templates.Count, templates.Value = r.number(fields["count"], "count", templates.Count), r.textOr(fields["body"], "body", templates.Value)
	case fields["count"] != nil || fields["body"] != nil:
		r.fail(e.key, "requests with a file cannot have a count or body")
	default:
		templates = chaos.Input{Records: r.readRecords(fields["file"])}
	}
	templates.Key, templates.Headers = r.text(fields["path"], "path"), r.settings(fields["headers"], "headers")
	c := &r.file.External
	c.Requests = append(c.Requests, external.Requests{
		Name: e.name, Service: r.text(fields["service"], "service"), Method: cmp.Or(r.text(fields["method"], "method"), "POST"),
		Templates: templates,
	})
	r.remember("requests", len(c.Requests), e.key)
}

func (r *reader) readCluster(n *yaml.Node) {
	fields := r.fields(n, "cluster", "addresses", "sasl")
	c := &r.file.External
	for _, item := range r.list(fields["addresses"], "addresses") {
		c.Addresses = append(c.Addresses, r.text(item, "each item of addresses"))
		r.remember("addresses", len(c.Addresses), item)
	}
	if fields["sasl"] != nil {
		login := r.fields(fields["sasl"], "sasl", "user", "password")
		c.Login = &external.Login{User: r.text(login["user"], "user"), Password: r.text(login["password"], "password")}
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
	for i, item := range r.list(n, "files") {
		name := path.Clean(r.text(item, "each item of files"))
		switch {
		case r.err != nil:
			return
		case i == configFilesMax:
			r.fail(item, "a service may have at most %d files", configFilesMax)
		case !fs.ValidPath(name):
			r.fail(item, "each item of files must be a path within the directory of the services file, got %q", name)
		default:
			content, err := r.open.readBytes(r.path(name), configBytesMax)
			if err != nil {
				r.fail(item, "%w", err)
			}
			if c.Files == nil {
				c.Files = map[string][]external.File{}
			}
			c.Files[service] = append(c.Files[service], external.File{Name: name, Content: string(content)})
		}
	}
}

// textOr returns a scalar, which may be empty, or otherwise if its key is missing.
func (d *document) textOr(n *yaml.Node, what, otherwise string) string {
	if n == nil {
		return otherwise
	}
	return d.text(n, what)
}
