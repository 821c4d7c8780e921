package compose

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
	"odradek/sim/services"
)

// container converts a service or a dependency.
func (c *converter) container(e *entry) *yaml.Node {
	n, image := mapping(), scalar(cmp.Or(e.Image, c.project.Name+"-"+e.Name))
	if e.Build != nil {
		image.LineComment = "first run: docker compose build " + e.Name
	}
	put(n, "image", image)
	if e.Entrypoint != nil && len(e.Entrypoint) == 0 {
		put(n, "entrypoint", list([]string{""}))
	}
	put(n, "entrypoint", c.command(e, e.Entrypoint))
	put(n, "command", c.command(e, e.Command))
	if e.role == service && e.GetScale() > 1 {
		put(n, "instances", number(e.GetScale()))
	}
	if e.role == service && (e.Restart == "always" || e.Restart == "unless-stopped") {
		put(n, "restart", scalar("always"))
	}
	if e.port != 0 {
		put(n, "port", number(e.port))
	} else if e.role == dependency {
		put(n, "port", c.mark("the port on which it listens"))
	}
	put(n, "user", scalar(e.User))
	put(n, "working_dir", scalar(e.WorkingDir))
	c.addEnvironment(n, e)
	volumes, omitted := c.volumes(e)
	put(n, "volumes", list(volumes))
	if check := e.HealthCheck; e.role == dependency && check != nil && !check.Disable && len(check.Test) > 1 {
		words := []string(check.Test[1:])
		if check.Test[0] == "CMD-SHELL" {
			words = append([]string{"sh", "-c"}, words...)
		}
		put(n, "ready", c.command(e, words))
	}
	if omitted = append(omitted, otherKeys(e)...); len(omitted) > 0 {
		n.Content[0].HeadComment = "Not converted: " + strings.Join(omitted, ", ")
	}
	return n
}

func (c *converter) command(e *entry, words []string) *yaml.Node {
	n := list(words)
	for i, word := range words {
		n.Content[i] = c.setting(e, "", word)
	}
	return n
}

func (c *converter) setting(e *entry, variable, text string) *yaml.Node {
	text, problem := c.all.rewrite(e, variable, text)
	if problem != "" {
		return c.mark("%s (%s)", text, problem)
	}
	return scalar(text)
}

// addEnvironment refers to each env_file, which may hold secrets, and adds only the variables that
// differ from what a run reads there.
func (c *converter) addEnvironment(n *yaml.Node, e *entry) {
	var files []string
	inFiles := map[string]string{}
	for _, file := range e.EnvFiles {
		own := map[string]string{}
		if text, err := yamlfile.ReadFile(file.Path, fileBytesMax); err == nil && services.ParseEnv(file.Path, string(text), own) == nil {
			files = append(files, c.relative(file.Path))
			maps.Copy(inFiles, own)
		}
	}
	env, variables := mapping(), e.variables()
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value := c.setting(e, name, variables[name])
		if text, ok := inFiles[name]; !ok || text != value.Value {
			env.Content = append(env.Content, scalar(name), value)
		}
	}
	put(n, "env_file", list(files))
	put(n, "environment", env)
}

// stateDir matches the usual directories to which images write.
var stateDir = regexp.MustCompile(`^/(var/lib|bitnami|tmp)\b|/(data|logs?)(/|$)`)

// volumes returns the mounts that provide files, and describes the others. A run starts without state,
// so it needs no volume that keeps some.
func (c *converter) volumes(e *entry) (volumes, omitted []string) {
	add := func(source, target string, holdsState bool) {
		if info, err := os.Stat(source); err == nil && (info.Mode().IsRegular() || info.IsDir() && !holdsState) {
			volumes = append(volumes, c.relative(source)+":"+target+":ro")
		} else {
			omitted = append(omitted, "the mount "+target)
		}
	}
	for _, v := range e.Volumes {
		if v.Type != types.VolumeTypeBind {
			v.Source = ""
		}
		add(v.Source, v.Target, !v.ReadOnly && stateDir.MatchString(v.Target))
	}
	for _, s := range e.Secrets {
		target := cmp.Or(s.Target, s.Source)
		if !path.IsAbs(target) {
			target = "/run/secrets/" + target
		}
		add(c.project.Secrets[s.Source].File, target, false)
	}
	for _, s := range e.Configs {
		add(c.project.Configs[s.Source].File, path.Join("/", cmp.Or(s.Target, s.Source)), false)
	}
	return volumes, omitted
}

// relative returns a path as the services file names it.
func (c *converter) relative(name string) string {
	if relative, err := filepath.Rel(c.dir, name); err == nil && strings.HasPrefix(name, filepath.Dir(c.project.WorkingDir)) {
		name = relative
	}
	return filepath.ToSlash(name)
}

// handledKeys are converted, or are about what the run does itself.
var handledKeys = strings.Fields(`image build command entrypoint environment env_file user working_dir volumes secrets configs healthcheck
	ports expose scale deploy depends_on links networks hostname container_name restart profiles labels logging`)

// otherKeys returns the keys of an entry that a services file has no equivalent for.
func otherKeys(e *entry) []string {
	var keys map[string]json.RawMessage
	text, _ := json.Marshal(e.ServiceConfig) // This is how Compose prints a project, so neither call fails.
	_ = json.Unmarshal(text, &keys)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), func(key string) bool { return slices.Contains(handledKeys, key) })
}
