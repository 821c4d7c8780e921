package services

import (
	"cmp"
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
	fields := r.fields(e.value, "sink "+e.name, "command", "http")
	sink := external.Sink{Name: e.name, Command: r.texts(fields["command"], "command"), Dir: filepath.Dir(r.name)}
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
	fields := r.fields(e.value, "requests "+e.name, "service", "method", "path", "count", "body", "headers")
	defaults := chaos.DefaultInput("")
	c := &r.file.External
	c.Requests = append(c.Requests, external.Requests{
		Name: e.name, Service: r.text(fields["service"], "service"), Method: cmp.Or(r.text(fields["method"], "method"), "POST"),
		Templates: chaos.Input{
			Count: r.number(fields["count"], "count", defaults.Count), Key: r.text(fields["path"], "path"),
			Value: r.textOr(fields["body"], "body", defaults.Value), Headers: r.settings(fields["headers"], "headers"),
		},
	})
	r.remember("requests", len(c.Requests), e.key)
}

// textOr returns a scalar, which may be empty, or otherwise if its key is missing.
func (d *document) textOr(n *yaml.Node, what, otherwise string) string {
	if n == nil {
		return otherwise
	}
	return d.text(n, what)
}
