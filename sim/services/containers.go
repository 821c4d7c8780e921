package services

import (
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/chaos/apps/external"
)

// containerKeys are the keys of services and dependencies that need an image.
var containerKeys = []string{"entrypoint", "port", "user", "volumes"}

// addContainer reports whether a service or a dependency has an image. If not, it rejects the keys
// in needImage.
func (r *reader) addContainer(name string, fields map[string]*yaml.Node, needImage []string) bool {
	image := r.Text(fields["image"], "image")
	if image == "" {
		for _, key := range needImage {
			if fields[key] != nil {
				r.Fail(fields[key], "%s can have the key %s only with an image", name, key)
			}
		}
		return false
	}
	container := &external.Container{
		Image: image, Entrypoint: r.Texts(fields["entrypoint"], "entrypoint"), WorkingDir: r.Text(fields["working_dir"], "working_dir"),
		User: r.Text(fields["user"], "user"), Port: r.port(fields["port"]), Faults: []string{external.Pause},
	}
	if fields["entrypoint"] != nil && len(container.Entrypoint) == 0 {
		container.Entrypoint = []string{""} // This is how Docker removes an image's entry point.
	}
	if dir := container.WorkingDir; dir != "" && dir != "{dir}" && !path.IsAbs(dir) {
		r.Fail(fields["working_dir"], `the working_dir of an image must be "{dir}" or an absolute path, got %q`, dir)
	}
	if n := fields["faults"]; n != nil {
		container.Faults = r.Texts(n, "faults")
		if slices.ContainsFunc(container.Faults, func(kind string) bool { return kind != external.Pause && kind != external.Kill }) {
			r.Fail(n, "faults may list only %s and %s, got %q", external.Pause, external.Kill, container.Faults)
		}
	}
	for _, item := range r.List(fields["volumes"], "volumes") {
		container.Volumes = append(container.Volumes, r.volume(item))
	}
	c := &r.file.External
	if c.Containers == nil {
		c.Containers = map[string]*external.Container{}
	}
	c.Containers[name] = container
	return true
}

// volume reads SOURCE:TARGET:ro. A writable volume would carry state from one run to the next.
func (r *reader) volume(n *yaml.Node) external.Volume {
	text := r.Text(n, "each item of volumes")
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] == "" || !path.IsAbs(parts[1]) || parts[2] != "ro" {
		r.Fail(n, "each item of volumes must be read-only, as in ./init.sql:/init.sql:ro, got %q; a container keeps its own files across restarts", text)
		return external.Volume{}
	}
	if !strings.HasPrefix(parts[0], "{dir}") {
		parts[0] = r.path(parts[0])
	}
	return external.Volume{Source: parts[0], Target: parts[1]}
}
