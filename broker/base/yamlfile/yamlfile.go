// Package yamlfile reads YAML files that users write, and reports each mistake with its line.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/textfile"
)

// A Document reads typed values from the nodes of a YAML file. It keeps the first error, and returns
// zero values from then on, so that callers need not check each step.
type Document struct {
	Name          string // of the file
	Err           error
	visits, bytes int
	lines         []string
}

// visitsMax limits the number of nodes that are read, unless the file has more bytes than that. With
// aliases, a small file can describe a huge or endless document.
const visitsMax = 100_000

// ReadFile is ReadText for a file on disk.
func ReadFile(name string, bytesMax int) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadText(name, file, bytesMax)
}

// ReadText reads a YAML file, or a text file that it refers to, as UTF-8 with lines that end in LF.
func ReadText(name string, file io.Reader, bytesMax int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(file), int64(bytesMax)+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(text) > bytesMax {
		return nil, fmt.Errorf("%s: the file is larger than %d bytes", name, bytesMax)
	}
	text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !utf8.Valid(line) {
			return nil, fmt.Errorf("%s:%d: %w", name, number, textfile.ErrCodePage)
		}
	}
	return text, nil
}

// Parse returns the root of the only document in text.
func (d *Document) Parse(text []byte) *yaml.Node {
	d.bytes, d.lines = len(text), strings.Split(string(text), "\n")
	var root, next yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	err := decoder.Decode(&root)
	if err == nil {
		if err = decoder.Decode(&next); errors.Is(err, io.EOF) {
			d.rejectNonBreaking(&root)
			return root.Content[0]
		}
	}
	switch {
	case err == nil:
		d.Fail(&next, "the file must have only one YAML document")
	case errors.Is(err, io.EOF):
		d.Err = fmt.Errorf("%s: the file is empty", d.Name)
	default:
		d.Err = syntaxError(d.Name, d.lines, err)
	}
	return nil
}

// Position returns the FILE:LINE of a node.
func (d *Document) Position(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.Name, n.Line) }

// Fail records an error at a node.
func (d *Document) Fail(n *yaml.Node, format string, args ...any) {
	if d.Err == nil {
		d.Err = fmt.Errorf("%s: %w", d.Position(n), fmt.Errorf(format, args...))
		if n.Line >= 1 && n.Line <= len(d.lines) && oddSpace.MatchString(d.lines[n.Line-1]) {
			d.Err = fmt.Errorf("%w%s", d.Err, SpaceHint(d.lines[n.Line-1]))
		}
	}
}

// Resolve follows an alias. It returns nil for a missing or empty value, and after an error.
func (d *Document) Resolve(n *yaml.Node) *yaml.Node {
	if n == nil || d.Err != nil {
		return nil
	}
	if d.visits++; d.visits > max(visitsMax, d.bytes) {
		d.Fail(n, "the file has more than %d values, counting those of aliases", d.visits-1)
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
func (d *Document) expect(n *yaml.Node, kind yaml.Kind, what string) *yaml.Node {
	value := d.Resolve(n)
	if value == nil || value.Kind == kind {
		return value
	}
	d.Fail(n, "%s must be %s", what, map[yaml.Kind]string{
		yaml.MappingNode:  "a mapping, such as {key: value}",
		yaml.SequenceNode: "a list, such as [a, b]",
		yaml.ScalarNode:   "a single value; put text that starts with { or [ in quotes",
	}[kind])
	return nil
}

// Text returns a scalar as it is written, so that 8080, 1.10 and yes need no quotes.
func (d *Document) Text(n *yaml.Node, what string) string {
	if n = d.expect(n, yaml.ScalarNode, what); n == nil {
		return ""
	}
	if n.ShortTag() == binaryTag {
		d.Fail(n, "%s must be text; only the key and value of an input can be %s", what, binaryTag)
	}
	return n.Value
}

const binaryTag = "!!binary"

// TextOrBinary is Text for a value that may be binary, which it returns in base64 instead.
func (d *Document) TextOrBinary(n *yaml.Node, what string) (text, base64 string) {
	if value := d.expect(n, yaml.ScalarNode, what); value != nil && value.ShortTag() == binaryTag {
		return "", strings.Join(strings.Fields(value.Value), "")
	}
	return d.Text(n, what), ""
}

// Number returns an integer, or otherwise if the value is missing.
func (d *Document) Number(n *yaml.Node, what string, otherwise int) int {
	if n = d.expect(n, yaml.ScalarNode, what); n == nil {
		return otherwise
	}
	var number int
	if n.ShortTag() != "!!int" || n.Decode(&number) != nil {
		d.Fail(n, "%s must be an integer, got %q", what, n.Value)
	}
	return number
}

// List returns the items of a sequence.
func (d *Document) List(n *yaml.Node, what string) []*yaml.Node {
	if n = d.expect(n, yaml.SequenceNode, what); n == nil {
		return nil
	}
	return n.Content
}

// Texts returns the items of a sequence of scalars.
func (d *Document) Texts(n *yaml.Node, what string) (all []string) {
	for _, item := range d.List(n, what) {
		if d.Resolve(item) == nil {
			d.Fail(item, "an item of %s has no value; write \"\" for an empty one", what)
		}
		all = append(all, d.Text(item, "each item of "+what))
	}
	return all
}

// An Entry is a key and its value in a mapping.
type Entry struct {
	Name       string
	Key, Value *yaml.Node
}

// Entries returns the entries of a mapping in the order of the file, followed by those that it
// inherits through the merge key "<<".
func (d *Document) Entries(n *yaml.Node, what string) (all []Entry) {
	if n = d.expect(n, yaml.MappingNode, what); n == nil {
		return nil
	}
	var parents []*yaml.Node
	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		e := Entry{d.Text(pair[0], "each key of "+what), pair[0], pair[1]}
		switch {
		case d.Err != nil:
			return nil
		case seen[e.Name]:
			d.Fail(e.Key, "%s has the key %q twice", what, e.Name)
		case e.Key.ShortTag() != "!!merge":
			all = append(all, e)
		case e.Value.Kind == yaml.SequenceNode:
			parents = e.Value.Content
		default:
			parents = pair[1:]
		}
		seen[e.Name] = true
	}
	for _, parent := range parents {
		for _, e := range d.Entries(parent, what) {
			if !seen[e.Name] {
				all, seen[e.Name] = append(all, e), true
			}
		}
	}
	return all
}

// Fields returns the values of a mapping by key, and rejects unknown keys. As in Compose, keys that
// start with "x-" are ignored, so that they can hold anchors.
func (d *Document) Fields(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	values := map[string]*yaml.Node{}
	for _, e := range d.Entries(n, what) {
		if !slices.Contains(keys, e.Name) && !strings.HasPrefix(e.Name, "x-") {
			d.Fail(e.Key, "unknown key %q in %s; the keys are %s", e.Name, what, strings.Join(keys, ", "))
		}
		values[e.Name] = e.Value
	}
	return values
}

// Settings returns a mapping whose values are all scalars, or nil if it is empty.
func (d *Document) Settings(n *yaml.Node, what string) (values map[string]string) {
	for _, e := range d.Entries(n, what) {
		if d.Resolve(e.Value) == nil {
			d.Fail(e.Key, "%s in %s has no value; write \"\" for an empty one", e.Name, what)
		}
		if values == nil {
			values = map[string]string{}
		}
		values[e.Name] = d.Text(e.Value, e.Name)
	}
	return values
}
