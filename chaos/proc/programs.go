package proc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
)

// A Program is the command of a service.
type Program struct {
	Command []string // the service's arguments are appended
	Dir     string   // the working directory
}

// Programs holds the program of each service, by the service's name.
type Programs map[string]Program

// texts returns everything of the services, dependencies and sinks that may contain placeholders.
func (p Programs) texts(app *chaos.App, c external.Config) []string {
	texts := c.Texts()
	for _, s := range app.AllServices() {
		texts = append(texts, c.ServiceTexts(s, p[s.Name].Command)...)
	}
	return texts
}

// addressed returns the names in all {address:NAME} and {port:NAME} placeholders, and those that
// programs may reach at a fixed address.
func (p Programs) addressed(app *chaos.App, c external.Config) []string {
	names := slices.DeleteFunc(c.Listeners(), func(name string) bool { return c.FixedPort(name) == 0 })
	if len(c.Containers) > 0 {
		names = append(names, external.Brokers)
	}
	names = append(names, external.Addressed(p.texts(app, c))...)
	slices.Sort(names)
	return slices.Compact(names)
}

// usesRegistry reports whether an input has a schema, or a command is given the address of the
// cluster's schema registry.
func (p Programs) usesRegistry(app *chaos.App, c external.Config) bool {
	return len(c.Schemas) > 0 || slices.Contains(p.addressed(app, c), external.Registry) && !c.HasAddress(app, external.Registry)
}

var errNoPort = errors.New("its address is used, so set the key port to the port on which the image listens")

func (p Programs) check(app *chaos.App, c external.Config) error {
	if !canIdentifyOwners {
		return errors.New("a program can run on a real cluster only on Linux, where /proc shows which process owns a connection")
	}
	if err := c.CheckAddressed(app, p.texts(app, c)); err != nil {
		return err
	}
	for _, s := range app.AllServices() {
		// A configuration file may hold host names that the environment overrides.
		err := checkHostNames(app, c, s.Name, c.Settings(s, p[s.Name].Command))
		if c.Containers[s.Name] == nil {
			err = cmp.Or(p[s.Name].check(), err)
		}
		if err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
		if c.FixedPort(s.Name) != 0 || external.UsesPort(c.ServiceTexts(s, p[s.Name].Command)) {
			continue
		}
		if slices.ContainsFunc(c.Requests, func(r external.Requests) bool { return r.Service == s.Name }) {
			return fmt.Errorf("service %s: it must listen on {port} to receive its requests", s.Name)
		}
		if c.Containers[s.Name] != nil && slices.Contains(p.addressed(app, c), s.Name) {
			return fmt.Errorf("service %s: %w", s.Name, errNoPort)
		}
	}
	for _, d := range c.Dependencies {
		if c.Containers[d.Name] != nil && !c.ListensOnPort(d) && slices.Contains(p.addressed(app, c), d.Name) {
			return fmt.Errorf("dependency %s: %w", d.Name, errNoPort)
		}
	}
	for command := range c.Commands() {
		if err := (Program{*command.Words, command.Dir}).check(); err != nil {
			return fmt.Errorf("%s: %w", command.Owner, err)
		}
	}
	for _, s := range c.Sinks {
		if s.Endpoint != nil && !slices.Contains(p.addressed(app, c), s.Name) {
			return fmt.Errorf("sink %s: no program knows its address: pass http://{address:%[1]s} in an argument or in the environment, or give it a port", s.Name)
		}
		if err := checkHostNames(app, c, s.Container, s.Command); err != nil {
			return fmt.Errorf("sink %s: %w", s.Name, err)
		}
	}
	return nil
}

// check returns an error unless the program is executable.
func (p Program) check() error {
	if len(p.Command) == 0 {
		return errors.New("it has no command")
	}
	name := p.Command[0]
	if strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = cmp.Or(p.Dir, ".") + "/" + name
	}
	_, err := exec.LookPath(name)
	return err
}

// hostName matches the host of a URL, or of an address with an unprivileged port.
var hostName = regexp.MustCompile(`://(?:[^/@\s]*@)?([\w.-]*)|(?:^|[=,@\s])([\w.-]+):\d{4,5}\b`)

// checkHostNames rejects the names that do not resolve for a service or a dependency.
func checkHostNames(app *chaos.App, c external.Config, owner string, texts []string) error {
	for _, text := range texts {
		for _, match := range hostName.FindAllStringSubmatch(text, -1) {
			switch host := match[1] + match[2]; {
			case c.Resolves(owner, host), host == owner && c.Containers[owner] != nil && len(instancesNamed(app, host)) == 0:
			case len(instancesNamed(app, host)) > 0:
				return fmt.Errorf("%q uses the host name %s, which only a simulation resolves: "+
					"write {address:%[2]s} in place of its host and port, and let %[2]s listen on {port}", text, host)
			case c.HasAddress(app, host):
				return fmt.Errorf("%q uses the host name %s, which does not resolve: write {address:%[2]s} in place of its host and port", text, host)
			}
		}
	}
	return nil
}

// instancesNamed returns the instances of the service with a name, or the instance with that name.
func instancesNamed(app *chaos.App, name string) []chaos.Instance {
	return slices.DeleteFunc(app.AllInstances(), func(in chaos.Instance) bool { return in.Name != name && in.Service.Name != name })
}

// expand replaces the placeholders in text, and the fixed addresses that a simulation resolves.
func expand(values external.Placeholders, text string) string {
	return values.Expand(external.ReplaceUsualAddresses(text))
}

// command returns the command of an instance. It inherits this process's environment, because
// interpreters and virtual machines depend on that.
func (p Program) command(s chaos.Service, values external.Placeholders) *exec.Cmd {
	words := expandAll(values, slices.Concat(p.Command, s.Args))
	command := exec.Command(words[0], words[1:]...)
	if command.Dir = p.Dir; p.Dir == "{dir}" {
		command.Dir = values.Dir
	}
	command.Env = append(command.Environ(), environment(s, values)...) // the last value of a name wins
	return command
}

func expandAll(values external.Placeholders, texts []string) (expanded []string) {
	for _, text := range texts {
		expanded = append(expanded, expand(values, text))
	}
	return expanded
}

// environment returns the variables that the run sets, overridden by the service's own.
func environment(s chaos.Service, values external.Placeholders) []string {
	// Python would otherwise lose its buffered output when it is killed.
	return values.Environment(map[string]string{"PYTHONUNBUFFERED": "1"}, s.Env, func(text string) string { return expand(values, text) })
}

// withTempDir gives a service a temporary directory, unless it names its own. Java, and with it the
// state directory of Kafka Streams, ignores TMPDIR.
func withTempDir(s chaos.Service, dir string) chaos.Service {
	const java = "JAVA_TOOL_OPTIONS"
	env := map[string]string{"TMPDIR": dir, java: os.Getenv(java)}
	maps.Copy(env, s.Env)
	env[java] = strings.TrimSpace(`-Djava.io.tmpdir="` + dir + `" ` + env[java]) // the last option wins
	s.Env = env
	return s
}

// Playable returns the options' plan with only the faults that real processes support, and with the
// addresses that External adds. It also returns a sentence for each kind of change.
func (o *AppOptions) Playable() (_ chaos.Plan, changes []string) {
	note := func(count int, text string) {
		if count > 0 {
			changes = append(changes, fmt.Sprintf(text, count))
		}
	}
	plan, skipped := Playable(o.Plan, false)
	note(skipped, "faults of the brokers that only a simulation can inject are skipped: %d")

	app, powerLosses := *plan.App, 0
	app.Kills = slices.Clone(app.Kills)
	for i := range app.Kills {
		if app.Kills[i].PowerLoss {
			app.Kills[i].PowerLoss, powerLosses = false, powerLosses+1
		}
	}
	note(powerLosses, "power losses of instances become kills, which keep unsynced files: %d")

	var relayed []string // the instances and services that have a relay in front of them
	for _, name := range o.Programs.addressed(&app, o.External) {
		for _, in := range instancesNamed(&app, name) {
			relayed = append(relayed, in.Name, in.Service.Name)
		}
	}
	app.NetworkFaults = slices.DeleteFunc(slices.Clone(app.NetworkFaults), func(f chaos.NetworkFault) bool {
		return len(instancesNamed(&app, f.Peer)) > 0 && !slices.Contains(relayed, f.Peer) && !slices.Contains(relayed, f.Instance)
	})
	note(len(plan.App.NetworkFaults)-len(app.NetworkFaults), "faults between instances that do not connect through {address:NAME} are skipped: %d")
	plan.App = &app
	return plan, changes
}
