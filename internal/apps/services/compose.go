package services

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// The keys that reveal a Compose file, at its top level and in a service.
var (
	composeSections    = []string{"version", "networks", "volumes", "secrets", "configs", "include"}
	composeServiceKeys = []string{"image", "build"}
)

// rejectCompose explains the difference if the document is a Compose file, which looks similar.
// Otherwise the user would have to remove its keys one error at a time.
func (d *document) rejectCompose(root *yaml.Node) {
	reject := func(e entry) {
		d.fail(e.key, "the key %q belongs to a Compose file, but --services needs a file of its own: odradek runs programs instead of containers, "+
			"and provides the brokers. List only your own services, each with `package: ./DIRECTORY` for Go or `command: [PROGRAM, ARGUMENT]`, "+
			"and copy their environment. Add inputs, pipelines, and dependencies such as a database, as docs/services.md describes", e.name)
	}
	for _, section := range d.entries(root, "the file") {
		if slices.Contains(composeSections, section.name) {
			reject(section)
		}
		if section.name != "services" {
			continue
		}
		for _, service := range d.entries(section.value, "services") {
			for _, e := range d.entries(service.value, "service "+service.name) {
				if slices.Contains(composeServiceKeys, e.name) {
					reject(e)
				}
			}
		}
	}
}
