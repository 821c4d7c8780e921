package compose

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"odradek/sim/services"
)

// A converter builds the document of a services file.
type converter struct {
	project *types.Project
	all     entries
	dir     string // of the services file; absolute
	marks   int
}

// Convert returns the text of a services file in the directory dir, and the number of its marks.
func Convert(ctx context.Context, files []string, dir string) (text []byte, marks int, _ error) {
	project, unset, err := load(ctx, files)
	if err != nil {
		return nil, 0, err
	}
	c := &converter{project: project, all: newEntries(project)}
	if c.dir, err = filepath.Abs(dir); err != nil {
		return nil, 0, err
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err = encoder.Encode(c.document(unset))
	return out.Bytes(), c.marks, err
}

// omissions explains the roles that have no entry in a services file.
var omissions = map[role]string{
	broker:   "the run has its own brokers, and creates what is listed under the key topics",
	registry: "the run has its own, at {address:schema-registry}",
	tool:     "the run does not need it",
}

func (c *converter) document(unset []string) *yaml.Node {
	root, tested, dependencies, cluster := mapping(), mapping(), mapping(), mapping()
	root.HeadComment = "Replace or delete each value that has the tag " + services.Mark + ".\n" +
		"Services are under test and get killed; move an entry if it is only a dependency."
	for _, e := range c.all {
		switch e.role {
		case service:
			put(tested, e.name, c.container(e))
		case dependency:
			put(dependencies, e.name, c.container(e))
		case job:
			put(dependencies, e.name, c.mark("%s runs to completion; do its work in a setup, such as {setup: [./migrate, '{address:NAME}']}", e.Name))
		default:
			root.HeadComment += fmt.Sprintf("\n%s is left out: %s.", e.Name, omissions[e.role])
		}
	}
	for _, name := range c.project.DisabledServiceNames() {
		root.HeadComment += "\n" + name + " is left out: its profile is not in COMPOSE_PROFILES."
	}
	if len(unset) > 0 {
		put(root, "x-unset", c.mark("these variables were empty; set them and import again, or delete this line: %s", strings.Join(unset, ", ")))
	}
	if len(tested.Content) == 0 {
		put(tested, "app", c.mark("the program under test, such as {image: billing} or {command: [python3, billing.py]}"))
	} else {
		put(cluster, "addresses", list(c.all.brokerAddresses()))
	}
	if slices.ContainsFunc(c.all, func(e *entry) bool { return e.role == broker && strings.Contains(e.settings(), "SASL_") }) {
		put(cluster, "sasl", c.mark("the services' login, if they use one, such as {user: billing, password: example}"))
	}
	put(root, "services", tested)
	put(root, "dependencies", dependencies)
	put(root, "cluster", cluster)
	put(root, "inputs", c.mark("the records to produce, such as [{topic: orders, count: 100}]"))
	put(root, "pipelines", c.mark("the topic or sink that they must reach, such as [{from: orders, to: payments, guarantees: [at-least-once]}]"))
	return root
}

func (c *converter) mark(format string, args ...any) *yaml.Node {
	c.marks++
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: services.Mark, Style: yaml.DoubleQuotedStyle, Value: fmt.Sprintf(format, args...)}
}

func mapping() *yaml.Node { return &yaml.Node{Kind: yaml.MappingNode} }

func scalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

func number(n int) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(n)} }

func list(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, text := range texts {
		n.Content = append(n.Content, scalar(text))
	}
	return n
}

// put adds a value to a mapping, unless it is empty.
func put(to *yaml.Node, key string, value *yaml.Node) {
	if value.Value != "" || len(value.Content) > 0 {
		to.Content = append(to.Content, scalar(key), value)
	}
}
