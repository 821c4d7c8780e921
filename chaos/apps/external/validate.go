package external

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"odradek/chaos"
)

// Validate returns the first error in the configuration, or in its use by a valid app. The error
// starts with the entry's path, such as "sinks[2]".
func (c Config) Validate(app *chaos.App) error {
	// The names share the rules and the namespace of services, because addresses and stories use both.
	var names chaos.App
	for _, s := range app.AllServices() {
		names.Services = append(names.Services, chaos.Service{Name: s.Name, Instances: 1})
	}
	addName := func(name string, env map[string]string) error {
		names.Services = append(names.Services, chaos.Service{Name: name, Instances: 1, Env: env})
		if err := names.Validate(); err != nil {
			_, text, _ := strings.Cut(err.Error(), ": ")
			return errors.New(strings.Replace(text, "service name", "name", 1))
		}
		if c.IsEnd(name) && slices.ContainsFunc(app.Topics, func(t chaos.AppTopic) bool { return t.Name == name }) {
			return fmt.Errorf("a topic has the name %s too, so a pipeline could mean either", name)
		}
		return nil
	}
	for i, d := range c.Dependencies {
		if err := cmp.Or(addName(d.Name, d.Env), c.validateDependency(d)); err != nil {
			return fmt.Errorf("dependencies[%d]: %w", i, err)
		}
	}
	for i, s := range c.Sinks {
		if err := cmp.Or(addName(s.Name, nil), s.validate(app), c.validatePort(s), c.validateContainer(s)); err != nil {
			return fmt.Errorf("sinks[%d]: %w", i, err)
		}
	}
	for i, r := range c.Requests {
		if err := cmp.Or(addName(r.Name, nil), r.validate(app)); err != nil {
			return fmt.Errorf("requests[%d]: %w", i, err)
		}
	}
	for i, address := range c.Addresses {
		err := validateAddress(address)
		if host, _, _ := strings.Cut(address, ":"); err == nil && c.HasAddress(app, strings.ToLower(host)) {
			err = fmt.Errorf("the address %s has the name of another machine", address)
		}
		if err != nil {
			return fmt.Errorf("addresses[%d]: %w", i, err)
		}
	}
	if c.Login != nil {
		if err := c.Login.validate(); err != nil {
			return fmt.Errorf("sasl[0]: %w", err)
		}
	}
	for i, p := range app.Pipelines {
		if err := c.validatePipeline(p); err != nil {
			return fmt.Errorf("pipelines[%d]: %w", i, err)
		}
	}
	return nil
}

func (c Config) validateDependency(d Dependency) error {
	if len(d.Command)+len(d.Ready)+len(d.Setup) == 0 && c.Containers[d.Name] == nil {
		return fmt.Errorf("dependency %s must have a command, ready or setup, or an image", d.Name)
	}
	return nil
}

func (s Sink) validate(app *chaos.App) error {
	isTarget := func(p chaos.Pipeline) bool {
		return slices.ContainsFunc(p.Targets(), func(e chaos.End) bool { return e.Topic == s.Name })
	}
	switch command := strings.Join(s.Command, " "); {
	case len(slices.DeleteFunc([]bool{len(s.Command) > 0, s.File != "", s.Endpoint != nil}, func(set bool) bool { return !set })) != 1:
		return fmt.Errorf("sink %s must have either a command, a file or http", s.Name)
	case s.File != "" && (!fs.ValidPath(s.File) || strings.Contains(s.File, "{")):
		return fmt.Errorf("file must be a path within the {dir} of an instance, such as ledger.txt, got %q", s.File)
	case s.Endpoint != nil: // without a pipeline, it still serves the program
		return chaos.Pipeline{From: "a", To: "b", ToID: s.Endpoint.IdempotencyKey, Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}.Validate()
	case strings.Contains(command, "{port}") || strings.Contains(command, "{instance}"):
		return errors.New("a sink has no {port} or {instance}: write {port:NAME} or {address:NAME} for those of a dependency")
	case !slices.ContainsFunc(app.Pipelines, isTarget):
		return fmt.Errorf("no pipeline ends in sink %s: add one, such as {from: TOPIC, to: %[1]s, guarantees: [at-least-once]}", s.Name)
	}
	return nil
}

// validatePort returns an error if the fixed port of a sink has another use.
func (c Config) validatePort(s Sink) error {
	port := c.FixedPort(s.Name)
	switch text := strconv.Itoa(port); {
	case port == 0:
	case c.SinkAt(port) != s.Name:
		return fmt.Errorf("sink %s has the port %d too", c.SinkAt(port), port)
	case isUsualLocal("localhost:"+text) || slices.ContainsFunc(c.Addresses, func(address string) bool { return Port(address) == text }):
		return fmt.Errorf("the port %d reaches the cluster", port)
	}
	return nil
}

// httpToken matches a method or the name of a header (RFC 9110, section 5.6.2).
var httpToken = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")

func (r Requests) validate(app *chaos.App) error {
	in := r.Templates
	_, pathErr := url.ParseRequestURI(in.Key)
	switch {
	case !slices.ContainsFunc(app.AllServices(), func(s chaos.Service) bool { return s.Name == r.Service }):
		return fmt.Errorf("service must be the name of a service, got %q", r.Service)
	case !httpToken.MatchString(r.Method):
		return fmt.Errorf("method must be an HTTP method, got %q", r.Method)
	case !strings.HasPrefix(in.Key, "/") || strings.Contains(in.Key, " ") || pathErr != nil:
		return fmt.Errorf("path must be the path of a URL, such as /orders, got %q", in.Key)
	case in.Len() < 1 || in.Len() > requestsMax:
		return fmt.Errorf("count must be between 1 and %d, got %d requests", requestsMax, in.Len())
	case in.Count*len(in.Value) > chaos.InputBytesMax:
		return fmt.Errorf("the bodies together may have at most %d bytes", chaos.InputBytesMax)
	case !slices.ContainsFunc(app.Pipelines, func(p chaos.Pipeline) bool { return p.From == r.Name }):
		return fmt.Errorf("no pipeline starts at the requests %s: add one, such as {from: {topic: %[1]s, id: value.id}, to: TOPIC, guarantees: [at-least-once]}", r.Name)
	}
	if err := validateHeaders(in.Headers); err != nil {
		return err
	}
	for i, record := range in.Records {
		err := validateHeaders(in.RecordHeaders(i))
		if _, body := in.Record(i); record.Key != nil || record.KeyBase64 != "" {
			err = errors.New("a request has no key")
		} else if body == nil && record.ValueBase64 != "" {
			err = errors.New("value_base64 must be valid base64, and cannot be combined with value")
		}
		if err != nil {
			return fmt.Errorf("record %d of the file: %w", i+1, err)
		}
	}
	return nil
}

func validateHeaders(headers map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if !httpToken.MatchString(name) || strings.ContainsAny(headers[name], "\r\n\x00") {
			return fmt.Errorf("%q with the value %q is not a valid HTTP header", name, headers[name])
		}
	}
	return nil
}

func (c Config) validatePipeline(p chaos.Pipeline) error {
	if c.sink(p.From) != nil {
		return fmt.Errorf("a pipeline cannot start at the sink %s", p.From)
	}
	for _, e := range append(p.Targets(), p.Source()) {
		switch {
		case e.Topic != p.From && c.isSource(e.Topic):
			return fmt.Errorf("a pipeline cannot end in the requests %s", e.Topic)
		case c.IsEnd(e.Topic) && p.Has(chaos.InOrder):
			return fmt.Errorf("%s can be checked only between topics, and %s is not one", chaos.InOrder, e.Topic)
		}
		sink := c.sink(e.Topic)
		isHTTP := c.isSource(e.Topic) || sink != nil && sink.Endpoint != nil
		for _, field := range append(slices.Sorted(maps.Keys(e.Where)), e.ID) {
			if part, _ := field.Split(); !isHTTP && (part == chaos.URLField || part == chaos.QueryField) {
				return fmt.Errorf("only HTTP requests have the field %s, and %s has none", field, e.Topic)
			}
		}
	}
	return nil
}
