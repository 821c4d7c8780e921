package desired

import (
	"cmp"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"odradek/broker/acl"
	"odradek/broker/base/yamlfile"
	"odradek/broker/protocol/topicname"
	"odradek/internal/admin/acls"
	"odradek/internal/admin/serde"
	"odradek/internal/registry/schema"
)

// A reader builds a State from a YAML document.
type reader struct {
	yamlfile.Document
	load  func(name string) ([]byte, error)
	state State
}

func parse(name string, load func(name string) ([]byte, error)) (*State, error) {
	text, err := load(name)
	if err != nil {
		return nil, err
	}
	r := &reader{Document: yamlfile.Document{Name: name}, load: load, state: State{positions: map[object]string{}}}
	root := r.Parse(text)
	sections := r.Fields(root, "the file", Sections...)
	if n := r.Resolve(sections[Topics]); n != nil {
		r.state.topics = map[string]topic{}
		for _, e := range r.Entries(n, Topics) {
			r.addTopic(e)
		}
	}
	if n := r.Resolve(sections[Groups]); n != nil {
		r.state.groups = map[string]map[string]string{}
		for _, e := range r.Entries(n, Groups) {
			r.addGroup(e)
		}
	}
	if n := r.Resolve(sections[ACLs]); n != nil {
		r.state.acls = map[acls.Binding]bool{}
		for _, item := range r.List(n, ACLs) {
			r.addACLs(item)
		}
	}
	if n := r.Resolve(sections[Quotas]); n != nil {
		r.state.quotas = map[string]quota{}
		for _, item := range r.List(n, Quotas) {
			r.addQuota(item)
		}
	}
	if n := r.Resolve(sections[Schemas]); n != nil {
		r.state.schemas = map[string]subject{}
		for _, e := range r.Entries(n, Schemas) {
			r.addSubject(e)
		}
	}
	if !slices.ContainsFunc(Sections, r.state.Has) {
		r.Fail(root, "the file must have one of the sections %s", strings.Join(Sections, ", "))
	}
	return &r.state, r.Err
}

// fields rejects a key without a value, which is usually the result of wrong indentation or an unset
// variable in a template. Ignoring an empty host, for example, would allow all hosts.
func (r *reader) fields(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	fields := r.Fields(n, what, keys...)
	for _, key := range keys {
		if value := fields[key]; value != nil && key != "config" && r.Resolve(value) == nil {
			r.Fail(value, "%s in %s has no value", key, what)
		}
	}
	return fields
}

// count returns a positive decimal number, which may be quoted, or 0 if n is missing.
func (r *reader) count(n *yaml.Node, what string, most int) int {
	if n == nil {
		return 0
	}
	text := r.Text(n, what)
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 || number > most {
		r.Fail(n, "%s must be an integer between 1 and %d, got %q", what, most, text)
	}
	return number
}

// words returns a list of scalars, or a single scalar as a list.
func (r *reader) words(n *yaml.Node, what string) []string {
	if value := r.Resolve(n); value != nil && value.Kind != yaml.SequenceNode {
		return []string{r.Text(n, what)}
	}
	return r.Texts(n, what)
}

// oneOf returns the only one of keys that the mapping n has.
func (r *reader) oneOf(n *yaml.Node, fields map[string]*yaml.Node, what string, keys ...string) string {
	present := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return fields[key] == nil })
	if len(present) != 1 {
		r.Fail(n, "%s must have exactly one of the keys %s", what, strings.Join(keys, ", "))
		return ""
	}
	return present[0]
}

func (r *reader) addTopic(e yamlfile.Entry) {
	o := object{"topic", e.Name}
	switch {
	case !topicname.Valid(e.Name):
		r.Fail(e.Key, "a topic's name must have 1 to %d letters, digits, dots, dashes and underscores, got %q", topicname.BytesMax, e.Name)
	case isInternal(e.Name):
		r.Fail(e.Key, "%s is internal, and cannot be managed in a file", o)
	}
	fields := r.fields(e.Value, o.String(), "partitions", "replication-factor", "config")
	t := topic{
		partitions: r.count(fields["partitions"], "partitions", math.MaxInt32),
		replicas:   r.count(fields["replication-factor"], "replication-factor", math.MaxInt16),
		config:     r.config(fields["config"]),
	}
	r.state.topics[e.Name], r.state.positions[o] = t, r.Position(e.Key)
}

func (r *reader) addGroup(e yamlfile.Entry) {
	o := object{"group", e.Name}
	if e.Name == "" {
		r.Fail(e.Key, "a group must have a name")
	}
	r.state.groups[e.Name], r.state.positions[o] = r.config(r.fields(e.Value, o.String(), "config")["config"]), r.Position(e.Key)
}

func (r *reader) config(n *yaml.Node) map[string]string {
	values := map[string]string{}
	for _, key := range r.Entries(n, "config") {
		switch {
		case isOperational(key.Name):
			r.Fail(key.Key, "%s is set by the cluster and by other commands, and cannot be managed in a file", key.Name)
		case r.Resolve(key.Value) == nil:
			r.Fail(key.Key, `%s has no value; write "" for an empty one, and a list as [a, b]`, key.Name)
		}
		values[key.Name] = strings.TrimSpace(strings.Join(r.words(key.Value, key.Name), ","))
	}
	return values
}

// addACLs adds an ACL for each operation of an entry.
func (r *reader) addACLs(n *yaml.Node) {
	fields := r.fields(n, "an ACL", append([]string{"principal", "allow", "deny", "host", "pattern"}, slices.Sorted(maps.Values(resourceKeys))...)...)
	b := r.resource(n, fields)
	b.Principal, b.Host = r.Text(fields["principal"], "principal"), "*"
	if _, ok := acl.ParsePrincipal(b.Principal); !ok {
		r.Fail(cmp.Or(fields["principal"], n), "principal must be TYPE:NAME, such as User:alice, got %q", b.Principal)
	}
	if host := fields["host"]; host != nil {
		b.Host = r.Text(host, "host")
		if _, ok := acl.ParseHost(b.Host); !ok && b.Host != "*" {
			r.Fail(host, `host must be an IP address, a range such as 10.0.0.0/8, or "*", got %q`, b.Host)
		}
	}
	permission := r.oneOf(n, fields, "an ACL", "allow", "deny")
	b.Permission, _ = kmsg.ParseACLPermissionType(permission) // oneOf has reported any other word.
	for _, word := range r.words(fields[permission], permission) {
		var err error
		if b.Operation, err = kmsg.ParseACLOperation(word); err != nil || b.Operation == kmsg.ACLOperationAny {
			r.Fail(fields[permission], "an operation must be one of %s, got %q", strings.ToLower(strings.Join(kmsg.ACLOperationStrings()[1:], ", ")), word)
		}
		r.state.acls[b] = true
	}
}

// resource returns an ACL of which only the resource is set.
func (r *reader) resource(n *yaml.Node, fields map[string]*yaml.Node) (b acls.Binding) {
	key := r.oneOf(n, fields, "an ACL", slices.Sorted(maps.Values(resourceKeys))...)
	for kind, name := range resourceKeys {
		if name == key {
			b.ResourceType, b.ResourceName = kind, r.Text(fields[key], key)
		}
	}
	switch {
	case key == "cluster" && !strings.EqualFold(b.ResourceName, "true") && b.ResourceName != acls.ClusterName:
		r.Fail(fields[key], "cluster must be true, got %q", b.ResourceName)
	case key == "cluster":
		b.ResourceName = acls.ClusterName
	case b.ResourceName == "":
		r.Fail(n, `%s must be a name, or "*" for all`, key)
	}
	pattern := cmp.Or(r.Text(fields["pattern"], "pattern"), "literal")
	var err error
	if b.PatternType, err = kmsg.ParseACLResourcePatternType(pattern); err != nil || b.PatternType < kmsg.ACLResourcePatternTypeLiteral {
		r.Fail(fields["pattern"], "pattern must be literal or prefixed, got %q", pattern)
	}
	return b
}

func (r *reader) addQuota(n *yaml.Node) {
	fields := r.fields(n, "a quota", append([]string{"config"}, entityTypes...)...)
	q := quota{map[string]string{}, map[string]string{}}
	for _, kind := range entityTypes {
		if fields[kind] != nil {
			q.entity[kind] = r.Text(fields[kind], kind)
		}
	}
	for _, key := range r.Entries(fields["config"], "config") {
		text := r.Text(key.Value, key.Name)
		number, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			r.Fail(key.Key, "%s must be a number, got %q", key.Name, text)
		}
		q.config[key.Name] = formatNumber(number)
	}
	o := object{"quota", q.name()}
	switch first := r.state.positions[o]; {
	case len(q.entity) == 0 || len(q.config) == 0:
		r.Fail(n, "a quota must have a user, client-id or ip, and a config such as {producer_byte_rate: 1048576}")
	case first != "":
		r.Fail(n, "%s is already defined at %s", o, first)
	}
	r.state.quotas[o.name], r.state.positions[o] = q, r.Position(n)
}

func (r *reader) addSubject(e yamlfile.Entry) {
	o := object{"schema", e.Name}
	if e.Name == "" {
		r.Fail(e.Key, "a subject must have a name")
	}
	fields := r.fields(e.Value, o.String(), "file", "schema", "type", "compatibility", "references")
	source := r.oneOf(e.Key, fields, o.String(), "file", "schema")
	text := r.Text(fields[source], source)
	if source == "file" {
		text = r.include(fields[source], text)
	}
	d, err := serde.NewDefinition(r.Text(fields["type"], "type"), text)
	if err != nil {
		r.Fail(e.Key, "%w", err)
	}
	for _, n := range r.List(fields["references"], "references") {
		parts := r.fields(n, "a reference", "name", "subject", "version")
		ref := serde.Reference{Name: r.Text(parts["name"], "name"), Subject: r.Text(parts["subject"], "subject"), Version: r.count(parts["version"], "version", math.MaxInt32)}
		if ref.Name == "" || ref.Subject == "" {
			r.Fail(n, "a reference must have a name and a subject")
		}
		d.References = append(d.References, ref)
	}
	level := strings.ToUpper(r.Text(fields["compatibility"], "compatibility"))
	if _, ok := schema.ParseLevel(level); !ok && level != "" {
		r.Fail(fields["compatibility"], "compatibility must be BACKWARD, FORWARD or FULL, each also as _TRANSITIVE, or NONE, got %q", level)
	}
	r.state.schemas[e.Name], r.state.positions[o] = subject{Definition: d, compatibility: level}, r.Position(e.Key)
}

// include returns the text of a file whose name is relative to the document.
func (r *reader) include(n *yaml.Node, name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(r.Name), name)
	}
	text, err := r.load(name)
	if err != nil {
		r.Fail(n, "%w", err)
	}
	return string(text)
}
