package services

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A document reads typed values from the nodes of a YAML file. It keeps the first error, and returns
// zero values from then on, so that callers need not check each step.
type document struct {
	name   string
	err    error
	visits int
}

// visitsMax limits the number of nodes that are read. With aliases, a small file can describe a huge
// or endless document.
const visitsMax = 100_000

// parse returns the root of the only document in text.
func (d *document) parse(text []byte) *yaml.Node {
	var root, next yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	err := decoder.Decode(&root)
	if err == nil {
		if err = decoder.Decode(&next); errors.Is(err, io.EOF) {
			return root.Content[0]
		}
	}
	switch {
	case err == nil:
		d.fail(&next, "the file must have only one YAML document")
	case errors.Is(err, io.EOF):
		d.err = fmt.Errorf("%s: the file is empty", d.name)
	default:
		parts := regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`).FindStringSubmatch(err.Error())
		d.err = fmt.Errorf("%s: invalid YAML: %s", strings.TrimSuffix(d.name+":"+parts[1], ":"), parts[2])
	}
	return nil
}

// position returns the FILE:LINE of a node.
func (d *document) position(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.name, n.Line) }

// fail records an error at a node.
func (d *document) fail(n *yaml.Node, format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%s: %w", d.position(n), fmt.Errorf(format, args...))
	}
}

// resolve follows an alias. It returns nil for a missing or empty value, and after an error.
func (d *document) resolve(n *yaml.Node) *yaml.Node {
	if n == nil || d.err != nil {
		return nil
	}
	if d.visits++; d.visits > visitsMax {
		d.fail(n, "the file has more than %d values, counting those of aliases", visitsMax)
		return nil
	}
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" {
		return nil
	}
	return n
}

// expect resolves a node, and returns nil unless it is of the given kind. what names the value.
func (d *document) expect(n *yaml.Node, kind yaml.Kind, what string) *yaml.Node {
	value := d.resolve(n)
	if value == nil || value.Kind == kind {
		return value
	}
	d.fail(n, "%s must be %s", what, map[yaml.Kind]string{
		yaml.MappingNode:  "a mapping, such as {key: value}",
		yaml.SequenceNode: "a list, such as [a, b]",
		yaml.ScalarNode:   "a single value; put text that starts with { or [ in quotes",
	}[kind])
	return nil
}

// text returns a scalar as it is written, so that 8080, 1.10 and yes need no quotes.
func (d *document) text(n *yaml.Node, what string) string {
	if n = d.expect(n, yaml.ScalarNode, what); n == nil {
		return ""
	}
	if n.ShortTag() == binaryTag {
		d.fail(n, "%s must be text; only the key and value of an input can be %s", what, binaryTag)
	}
	return n.Value
}

const binaryTag = "!!binary"

// textOrBinary is text for a value that may be binary, which it returns in base64 instead.
func (d *document) textOrBinary(n *yaml.Node, what string) (text, base64 string) {
	if value := d.expect(n, yaml.ScalarNode, what); value != nil && value.ShortTag() == binaryTag {
		return "", strings.Join(strings.Fields(value.Value), "")
	}
	return d.text(n, what), ""
}

// number returns an integer, or otherwise if the value is missing.
func (d *document) number(n *yaml.Node, what string, otherwise int) int {
	if n = d.expect(n, yaml.ScalarNode, what); n == nil {
		return otherwise
	}
	var number int
	if n.ShortTag() != "!!int" || n.Decode(&number) != nil {
		d.fail(n, "%s must be an integer, got %q", what, n.Value)
	}
	return number
}

func (d *document) list(n *yaml.Node, what string) []*yaml.Node {
	if n = d.expect(n, yaml.SequenceNode, what); n == nil {
		return nil
	}
	return n.Content
}

func (d *document) texts(n *yaml.Node, what string) (all []string) {
	for _, item := range d.list(n, what) {
		if d.resolve(item) == nil {
			d.fail(item, "an item of %s has no value; write \"\" for an empty one", what)
		}
		all = append(all, d.text(item, "each item of "+what))
	}
	return all
}

// An entry is a key and its value in a mapping.
type entry struct {
	name       string
	key, value *yaml.Node
}

// entries returns the entries of a mapping in the order of the file, followed by those that it
// inherits through the merge key "<<".
func (d *document) entries(n *yaml.Node, what string) (all []entry) {
	if n = d.expect(n, yaml.MappingNode, what); n == nil {
		return nil
	}
	var parents []*yaml.Node
	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		e := entry{d.text(pair[0], "each key of "+what), pair[0], pair[1]}
		switch {
		case d.err != nil:
			return nil
		case seen[e.name]:
			d.fail(e.key, "%s has the key %q twice", what, e.name)
		case e.key.ShortTag() != "!!merge":
			all = append(all, e)
		case e.value.Kind == yaml.SequenceNode:
			parents = e.value.Content
		default:
			parents = pair[1:]
		}
		seen[e.name] = true
	}
	for _, parent := range parents {
		for _, e := range d.entries(parent, what) {
			if !seen[e.name] {
				all, seen[e.name] = append(all, e), true
			}
		}
	}
	return all
}

// fields returns the values of a mapping by key, and rejects unknown keys. As in Compose, keys that
// start with "x-" are ignored, so that they can hold anchors.
func (d *document) fields(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	values := map[string]*yaml.Node{}
	for _, e := range d.entries(n, what) {
		if !slices.Contains(keys, e.name) && !strings.HasPrefix(e.name, "x-") {
			d.fail(e.key, "unknown key %q in %s; the keys are %s", e.name, what, strings.Join(keys, ", "))
		}
		values[e.name] = e.value
	}
	return values
}

// settings returns a mapping whose values are all scalars, or nil if it is empty.
func (d *document) settings(n *yaml.Node, what string) (values map[string]string) {
	for _, e := range d.entries(n, what) {
		if d.resolve(e.value) == nil {
			d.fail(e.key, "%s in %s has no value; write \"\" for an empty one", e.name, what)
		}
		if values == nil {
			values = map[string]string{}
		}
		values[e.name] = d.text(e.value, e.name)
	}
	return values
}
