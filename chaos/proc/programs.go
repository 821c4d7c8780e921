package proc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/internal/apps/external"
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

// addressed returns the names in all {address:NAME} and {port:NAME} placeholders.
func (p Programs) addressed(app *chaos.App, c external.Config) []string {
	return external.Addressed(p.texts(app, c))
}

// usesRegistry reports whether an input has a schema, or a command is given the address of the
// cluster's schema registry.
func (p Programs) usesRegistry(app *chaos.App, c external.Config) bool {
	return len(c.Schemas) > 0 || slices.Contains(p.addressed(app, c), external.Registry) && !c.HasAddress(app, external.Registry)
}

// Check is [AppOptions.Check] for an app that has only services.
func (p Programs) Check(app *chaos.App) error { return p.check(app, external.Config{}) }

func (p Programs) check(app *chaos.App, c external.Config) error {
	if !canIdentifyOwners {
		return errors.New("a program can run on a real cluster only on Linux, where /proc shows which process owns a connection")
	}
	if err := c.CheckAddressed(app, p.texts(app, c)); err != nil {
		return err
	}
	for _, s := range app.AllServices() {
		// A configuration file may hold host names that the environment overrides.
		settings := external.Config{}.ServiceTexts(s, p[s.Name].Command)
		if err := cmp.Or(p[s.Name].check(), checkHostNames(app, c, settings)); err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
		if slices.ContainsFunc(c.Requests, func(r external.Requests) bool { return r.Service == s.Name }) && !external.UsesPort(c.ServiceTexts(s, p[s.Name].Command)) {
			return fmt.Errorf("service %s: it must listen on {port} to receive its requests", s.Name)
		}
	}
	for command := range c.Commands() {
		if err := (Program{*command.Words, command.Dir}).check(); err != nil {
			return fmt.Errorf("%s: %w", command.Owner, err)
		}
	}
	for _, s := range c.Sinks {
		if s.Endpoint != nil && !slices.Contains(p.addressed(app, c), s.Name) {
			return fmt.Errorf("sink %s: no program knows its address: pass http://{address:%[1]s} in an argument or in the environment", s.Name)
		}
		if err := checkHostNames(app, c, s.Command); err != nil {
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

func checkHostNames(app *chaos.App, c external.Config, texts []string) error {
	for _, text := range texts {
		for _, match := range hostName.FindAllStringSubmatch(text, -1) {
			switch host := match[1] + match[2]; {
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
	var words []string
	for _, word := range slices.Concat(p.Command, s.Args) {
		words = append(words, expand(values, word))
	}
	command := exec.Command(words[0], words[1:]...)
	command.Dir = p.Dir
	// Python would otherwise lose its buffered output when it is killed.
	command.Env = append(command.Environ(), "HOSTNAME="+values.Instance, "PYTHONUNBUFFERED=1")
	for _, name := range chaos.BootstrapVariables {
		command.Env = append(command.Env, name+"="+values.Bootstrap)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		command.Env = append(command.Env, name+"="+expand(values, s.Env[name])) // the last value of a name wins
	}
	return command
}

// Playable returns the plan of an app with only the faults that real processes support, and a
// sentence for each kind of change.
func (p Programs) Playable(plan chaos.Plan) (chaos.Plan, []string) {
	return (&AppOptions{Plan: plan, Programs: p}).Playable()
}

// Playable is [Programs.Playable] for the options' plan, with the addresses that External adds.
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
