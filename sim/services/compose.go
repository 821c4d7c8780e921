package services

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
)

// The keys that reveal a Compose file, at its top level and in a service.
var (
	composeSections    = []string{"version", "networks", "volumes", "secrets", "configs", "include"}
	composeServiceKeys = []string{"build", "ports", "depends_on", "container_name", "healthcheck"}
)

// rejectCompose explains the difference if the document is a Compose file, which looks similar.
// Otherwise the user would have to remove its keys one error at a time.
func (r *reader) rejectCompose(root *yaml.Node) {
	reject := func(e yamlfile.Entry) {
		r.Fail(e.Key, "the key %q belongs to a Compose file, but --services needs a file of its own: "+
			"`odradek import-compose` writes a first one, and docs/services.md lists its keys", e.Name)
	}
	for _, section := range r.Entries(root, "the file") {
		if slices.Contains(composeSections, section.Name) {
			reject(section)
		}
		if section.Name != "services" {
			continue
		}
		for _, service := range r.Entries(section.Value, "services") {
			for _, e := range r.Entries(service.Value, "service "+service.Name) {
				if slices.Contains(composeServiceKeys, e.Name) {
					reject(e)
				}
			}
		}
	}
}

// Mark is the YAML tag of a value that the user has yet to fill in. The value explains what is missing.
const Mark = "!fill-in"

// rejectMarks lists the marks that are left in a document.
func (r *reader) rejectMarks(root *yaml.Node) {
	var marks []string
	var visit func(n *yaml.Node)
	visit = func(n *yaml.Node) {
		if n.Tag == Mark {
			marks = append(marks, r.Position(n)+": replace "+Mark+" "+strconv.Quote(n.Value))
		}
		for _, child := range n.Content {
			visit(child)
		}
	}
	if root == nil {
		return
	}
	if visit(root); marks != nil {
		r.Err = errors.New(strings.Join(marks, "\n"))
	}
}
