package services

import (
	"fmt"
	"maps"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
)

// environment returns the variables of a service or a dependency, or nil. As in Compose, a later
// env_file overrides an earlier one, and the key environment overrides all of them.
func (r *reader) environment(fields map[string]*yaml.Node) map[string]string {
	files, env := []*yaml.Node{fields["env_file"]}, map[string]string{}
	if value := r.Resolve(files[0]); value == nil || value.Kind != yaml.ScalarNode {
		files = r.List(files[0], "env_file")
	}
	for _, item := range files {
		name := r.path(r.Text(item, "each item of env_file"))
		text, err := r.open.readText(name, fileBytesMax)
		if err == nil {
			err = ParseEnv(name, string(text), env)
		}
		if err != nil {
			r.Fail(item, "%w", err)
		}
	}
	if maps.Copy(env, r.variables(fields["environment"])); len(env) == 0 {
		return nil
	}
	return env
}

// variables reads both of Compose's forms: a mapping, and a list of NAME=VALUE.
func (r *reader) variables(n *yaml.Node) map[string]string {
	if value := r.Resolve(n); value == nil || value.Kind != yaml.SequenceNode {
		return r.Settings(n, "environment")
	}
	env := map[string]string{}
	for _, item := range r.List(n, "environment") {
		text := r.Text(item, "each item of environment")
		name, value, ok := strings.Cut(text, "=")
		if _, twice := env[name]; twice {
			r.Fail(item, "environment sets %s twice", name)
		} else if !ok {
			r.Fail(item, "each item of environment must be NAME=VALUE, got %q", text)
		}
		env[name] = value
	}
	return env
}

var (
	// envEntry matches a blank line, a comment or a variable. Its groups are the name, and the value in
	// double, single or no quotes. A quoted value may have several lines.
	envEntry = regexp.MustCompile(`^[ \t]*(?:#.*|(?:export[ \t]+)?([\w.-]+)[ \t]*=` +
		`(?:[ \t]*(?:"((?s:\\.|[^"\\])*)"|'([^']*)'|([^\s"'\x{a0}].*?)))??(?:[ \t]+#.*)?)?[ \t]*(?:\n|$)`)
	envEscapes = strings.NewReplacer(`\n`, "\n", `\r`, "\r", `\t`, "\t", `\"`, `"`, `\\`, `\`, `\$`, "$")
)

// ParseEnv adds the variables in the text of an env_file to env. Unlike the dotenv libraries, it expands
// no variables, so that a seed does not depend on the caller's environment. An error does not quote the
// line, which may hold a secret.
func ParseEnv(name, text string, env map[string]string) error {
	for number := 1; text != ""; {
		parts := envEntry.FindStringSubmatch(text)
		if parts == nil {
			line, _, _ := strings.Cut(text, "\n")
			return fmt.Errorf("%s:%d: a line must be NAME=VALUE, with matching quotes%s", name, number, yamlfile.SpaceHint(line))
		}
		if parts[1] != "" {
			env[parts[1]] = envEscapes.Replace(parts[2]) + parts[3] + parts[4]
		}
		text, number = text[len(parts[0]):], number+strings.Count(parts[0], "\n")
	}
	return nil
}
