package desired

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"odradek/internal/admin/acls"
)

// Write writes the state as a file for ReadFiles. Equal states give equal files.
func (s *State) Write(out io.Writer) error {
	writers := map[string]func() *yaml.Node{Topics: s.topicsNode, Groups: s.groupsNode, ACLs: s.aclsNode, Quotas: s.quotasNode, Schemas: s.schemasNode}
	root := mapping()
	for _, section := range Sections {
		if s.Has(section) {
			put(root, section, writers[section]())
		}
	}
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	return errors.Join(encoder.Encode(root), encoder.Close())
}

// Omissions describes what a file of the state lacks to recreate its schemas in another registry.
func (s *State) Omissions() (all []string) {
	for _, name := range sortedKeys(s.schemas) {
		if s.schemas[name].hasContract {
			all = append(all, fmt.Sprintf("the metadata and rules of %s are not exported", name))
		}
		for _, ref := range s.schemas[name].References {
			if ref.Version != 0 {
				all = append(all, fmt.Sprintf("%s refers to version %d of %s, which is not exported", name, ref.Version, ref.Subject))
			}
		}
	}
	return all
}

func (s *State) topicsNode() *yaml.Node {
	all := mapping()
	for _, name := range sortedKeys(s.topics) {
		t, n := s.topics[name], mapping()
		putUnless(n, "partitions", t.partitions, 0)
		putUnless(n, "replication-factor", t.replicas, 0)
		putConfig(n, t.config)
		put(all, name, n)
	}
	return all
}

func (s *State) groupsNode() *yaml.Node {
	all := mapping()
	for _, name := range sortedKeys(s.groups) {
		n := mapping()
		putConfig(n, s.groups[name])
		put(all, name, n)
	}
	return all
}

func (s *State) aclsNode() *yaml.Node {
	all := &yaml.Node{Kind: yaml.SequenceNode}
	var previous acls.Binding
	var operations *yaml.Node
	for _, b := range sortedACLs(s.acls, nil) {
		if previous.Operation = b.Operation; operations == nil || b != previous {
			n, name := mapping(), b.ResourceName
			if b.ResourceType == kmsg.ACLResourceTypeCluster {
				name = "true"
			}
			operations = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
			put(n, "principal", scalar(b.Principal))
			put(n, resourceKeys[b.ResourceType], scalar(name))
			putUnless(n, "pattern", strings.ToLower(b.PatternType.String()), "literal")
			putUnless(n, "host", b.Host, "*")
			put(n, strings.ToLower(b.Permission.String()), operations)
			all.Content, previous = append(all.Content, n), b
		}
		operations.Content = append(operations.Content, scalar(strings.ToLower(b.Operation.String())))
	}
	return all
}

func (s *State) quotasNode() *yaml.Node {
	all := &yaml.Node{Kind: yaml.SequenceNode}
	for _, name := range sortedKeys(s.quotas) {
		q, n := s.quotas[name], mapping()
		for _, kind := range entityTypes {
			if name, ok := q.entity[kind]; ok {
				put(n, kind, scalar(name))
			}
		}
		putConfig(n, q.config)
		all.Content = append(all.Content, n)
	}
	return all
}

func (s *State) schemasNode() *yaml.Node {
	all := mapping()
	for _, name := range sortedKeys(s.schemas) {
		current, n, references := s.schemas[name], mapping(), &yaml.Node{Kind: yaml.SequenceNode}
		put(n, "type", scalar(current.Type))
		putUnless(n, "compatibility", current.compatibility, "")
		for _, ref := range current.References {
			item := mapping()
			put(item, "name", scalar(ref.Name))
			put(item, "subject", scalar(ref.Subject))
			putUnless(item, "version", ref.Version, 0)
			references.Content = append(references.Content, item)
		}
		if len(references.Content) > 0 {
			put(n, "references", references)
		}
		put(n, "schema", &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.LiteralStyle, Value: current.Indented()})
		put(all, name, n)
	}
	return all
}

func mapping() *yaml.Node { return &yaml.Node{Kind: yaml.MappingNode} }

// scalar leaves numbers and booleans unquoted, because the reader takes every scalar as it is written.
func scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if n.ShortTag() == "!!null" || text == "<<" || strings.Contains(text, "\n") {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func put(n *yaml.Node, key string, value *yaml.Node) {
	n.Content = append(n.Content, scalar(key), value)
}

// putUnless adds a key unless it has the value that its absence implies.
func putUnless[T comparable](n *yaml.Node, key string, value, implied T) {
	if value != implied {
		put(n, key, scalar(fmt.Sprint(value)))
	}
}

func putConfig(n *yaml.Node, values map[string]string) {
	keys := mapping()
	for _, key := range sortedKeys(values) {
		put(keys, key, scalar(values[key]))
	}
	if len(values) > 0 {
		put(n, "config", keys)
	}
}
