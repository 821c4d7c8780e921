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
)

// A Program is the command of a service.
type Program struct {
	Command []string // the service's arguments are appended
	Dir     string   // the working directory
}

// Programs holds the program of each service, by the service's name.
type Programs map[string]Program

// texts returns everything of a service that may contain placeholders.
func (p Programs) texts(s chaos.Service) []string {
	return slices.Concat(p[s.Name].Command, s.Args, slices.Sorted(maps.Values(s.Env)))
}

// addressed returns the names in the {address:NAME} placeholders of all services.
func (p Programs) addressed(app *chaos.App) (names []string) {
	collect := chaos.Placeholders{Address: func(name string) string {
		names = append(names, name)
		return ""
	}}
	for _, s := range app.AllServices() {
		for _, text := range p.texts(s) {
			collect.Expand(text)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Check returns an error if real processes cannot run the app as it is described.
func (p Programs) Check(app *chaos.App) error {
	if !canIdentifyOwners {
		return errors.New("a program can run on a real cluster only on Linux, where /proc shows which process owns a connection")
	}
	for _, name := range p.addressed(app) {
		if len(instancesNamed(app, name)) == 0 {
			return fmt.Errorf("{address:%s}: no service or instance has this name", name)
		}
	}
	for _, s := range app.AllServices() {
		if err := p.checkService(app, s); err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
	}
	return nil
}

// hostName matches the host of a URL, or of an address with an unprivileged port.
var hostName = regexp.MustCompile(`://([\w.-]+)|(?:^|[=,@\s])([\w.-]+):\d{4,5}\b`)

func (p Programs) checkService(app *chaos.App, s chaos.Service) error {
	program := p[s.Name]
	if len(program.Command) == 0 {
		return errors.New("it has no command")
	}
	name := program.Command[0]
	if strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = cmp.Or(program.Dir, ".") + "/" + name
	}
	if _, err := exec.LookPath(name); err != nil {
		return err
	}
	for _, text := range p.texts(s) {
		for _, match := range hostName.FindAllStringSubmatch(text, -1) {
			if host := match[1] + match[2]; len(instancesNamed(app, host)) > 0 {
				return fmt.Errorf("%q uses the host name %s, which only a simulation resolves: "+
					"write {address:%[2]s} in place of its host and port, and let %[2]s listen on {port}", text, host)
			}
		}
	}
	return nil
}

// instancesNamed returns the instances of the service with a name, or the instance with that name.
func instancesNamed(app *chaos.App, name string) []chaos.Instance {
	return slices.DeleteFunc(app.AllInstances(), func(in chaos.Instance) bool { return in.Name != name && in.Service.Name != name })
}

// defaultBootstrap matches the addresses that reach the cluster in a simulation.
var defaultBootstrap = regexp.MustCompile(`(^|[^\w.-])(?:127\.0\.0\.1|localhost|\[::1\]):9092\b`)

// command returns the command of an instance. It inherits this process's environment, because
// interpreters and virtual machines depend on that.
func (p Program) command(s chaos.Service, values chaos.Placeholders) *exec.Cmd {
	expand := func(text string) string {
		return values.Expand(defaultBootstrap.ReplaceAllString(text, "${1}{bootstrap}"))
	}
	var words []string
	for _, word := range slices.Concat(p.Command, s.Args) {
		words = append(words, expand(word))
	}
	command := exec.Command(words[0], words[1:]...)
	command.Dir = p.Dir
	// Python would otherwise lose its buffered output when it is killed.
	command.Env = append(command.Environ(), "HOSTNAME="+values.Instance, "PYTHONUNBUFFERED=1")
	for _, name := range chaos.BootstrapVariables {
		command.Env = append(command.Env, name+"="+values.Bootstrap)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		command.Env = append(command.Env, name+"="+expand(s.Env[name])) // the last value of a name wins
	}
	return command
}

// Playable returns the plan of an app with only the faults that real processes support, and a
// sentence for each kind of change.
func (p Programs) Playable(plan chaos.Plan) (_ chaos.Plan, changes []string) {
	note := func(count int, text string) {
		if count > 0 {
			changes = append(changes, fmt.Sprintf(text, count))
		}
	}
	plan, skipped := Playable(plan, false)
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
	for _, name := range p.addressed(&app) {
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
