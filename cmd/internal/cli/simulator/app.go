package simulator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/result"
	"odradek/sim"
	"odradek/sim/appbuild"
	"odradek/sim/incidents"
	"odradek/sim/services"
)

// appOptions are the flags that run a user's own program in a simulation.
type appOptions struct {
	expect              expectFlag
	source              string // the value of --app or, after parse, of --services; empty without a program
	servicesFile        string
	checklist           bool
	incident            string
	instances           int
	args                []string
	env, topics, inputs []string
	file                *services.File     // set by parse; nil without a program
	spec                services.Overrides // the flags that override the file or a saved plan; set by parse
	programs            services.Programs  // set by load
	external            sim.External       // its Config is set by load
}

func (a *appOptions) register(flags *pflag.FlagSet) {
	flags.StringVar(&a.source, "app", "", "Go program to run in the simulation instead of the built-in clients: the directory of a main package, such as ./myapp, or a .wasm file")
	a.registerSettings(flags)
}

// registerSettings adds the flags that `odradek sim` and `odradek chaos` share.
func (a *appOptions) registerSettings(flags *pflag.FlagSet) {
	a.expect.register(flags)
	flags.StringVar(&a.servicesFile, "services", "", "YAML file that describes several programs, their topics and their input records; runs them instead of the built-in clients")
	flags.IntVar(&a.instances, "instances", 3, "number of instances of the --app program")
	flags.StringArrayVar(&a.args, "app-arg", nil, "argument for the --app program, or for every service; may be repeated")
	flags.StringArrayVar(&a.env, "app-env", nil, "environment variable for the --app program, or for every service, as NAME=VALUE; may be repeated")
	flags.StringArrayVar(&a.topics, "app-topic", nil,
		fmt.Sprintf("topic to create before the --app program starts, as NAME or NAME:PARTITIONS (default %d partitions); may be repeated", chaos.AppPartitions))
	flags.StringArrayVar(&a.inputs, "app-input", nil,
		fmt.Sprintf("topic to create and to fill with generated records during the run, as TOPIC or TOPIC:COUNT (default %d records); may be repeated", chaos.DefaultInput("").Count))
}

// parse converts the flags to a.spec, and reads the services file.
func (a *appOptions) parse(flags *pflag.FlagSet) (err error) {
	switch {
	case a.servicesFile != "" && (a.source != "" || flags.Changed("instances")):
		return errors.New("--services cannot be combined with --app or --instances: the file names the programs and their instances")
	case a.servicesFile != "":
		a.source = a.servicesFile
		if a.file, err = services.Read(a.servicesFile); err != nil {
			return err
		}
		if err := a.file.EncodeInputs(a.external.Serde); err != nil {
			return err
		}
	case a.source != "":
		if a.file == nil { // `odradek chaos` has a command instead of a package
			a.file = services.ForPackage(a.source, a.instances)
		}
		if flags.Changed("instances") {
			a.spec.Instances = a.instances
		}
		if err := a.file.App.Validate(); err != nil {
			return err
		}
	case a.checklist || flags.Changed("incident"):
		return errors.New("--checklist and --incident need --app or --services")
	case len(a.args)+len(a.env)+len(a.topics)+len(a.inputs)+len(a.expect) > 0 || flags.Changed("instances"):
		return errors.New("--expect, --instances, --app-arg, --app-env, --app-topic and --app-input need --app or --services")
	}
	if flags.Changed("incident") {
		if _, err := incidents.Find(a.incident); err != nil {
			return err
		}
	}
	return a.parseOverrides()
}

// parseOverrides converts the flags that may be repeated to a.spec.
func (a *appOptions) parseOverrides() error {
	a.spec.Args, a.spec.Pipelines, a.spec.Env = a.args, a.expect, map[string]string{}
	for _, variable := range a.env {
		name, value, ok := strings.Cut(variable, "=")
		if !ok || name == "" {
			return fmt.Errorf("--app-env must be NAME=VALUE, got %q", variable)
		}
		a.spec.Env[name] = value
	}
	for _, text := range a.topics {
		name, partitions, ok := cutNumber(text, chaos.AppPartitions)
		if !ok {
			return fmt.Errorf("--app-topic must be NAME or NAME:PARTITIONS, got %q", text)
		}
		a.spec.Topics = append(a.spec.Topics, chaos.AppTopic{Name: name, Partitions: partitions})
	}
	for _, text := range a.inputs {
		input, ok := chaos.DefaultInput(""), false
		if input.Topic, input.Count, ok = cutNumber(text, input.Count); !ok {
			return fmt.Errorf("--app-input must be TOPIC or TOPIC:COUNT, got %q", text)
		}
		a.spec.Inputs = append(a.spec.Inputs, input)
	}
	return nil
}

// cutNumber splits NAME:NUMBER. If text is only a name, the number is otherwise.
func cutNumber(text string, otherwise int) (name string, number int, ok bool) {
	name, digits, found := strings.Cut(text, ":")
	if !found {
		return name, otherwise, true
	}
	number, err := strconv.Atoi(digits)
	return name, number, err == nil
}

// apply adds the app to a plan, in place of its clients. A saved plan that already has an app keeps
// its faults and settings, except those that flags override.
func (a *appOptions) apply(plan chaos.Plan) (chaos.Plan, error) {
	if a.file == nil {
		return plan, nil
	}
	if a.incident != "" {
		return a.file.IncidentPlan(a.incident, plan.Seed, a.spec)
	}
	return a.file.Plan(plan, a.spec)
}

// load builds and loads the programs.
func (a *appOptions) load(ctx context.Context, log io.Writer) (err error) {
	if a.file == nil {
		return nil
	}
	if err := a.file.CheckSpelling(a.spec, log); err != nil {
		return err
	}
	if err := a.file.CheckSimulation(); err != nil {
		return fmt.Errorf("%w; run the file with real processes: %s", err, a.chaosCommand())
	}
	if a.programs, err = a.file.Load(ctx, log); err != nil && a.servicesFile == "" {
		err = fmt.Errorf("--app %s: %w", a.source, err)
	}
	if errors.Is(err, appbuild.ErrPlatform) {
		err = fmt.Errorf("%w\nreal processes have no such limits: %s", err, a.chaosCommand())
	}
	a.external.Config = a.file.External
	return err
}

// chaosCommand returns the command line that runs the same programs on real processes.
func (a *appOptions) chaosCommand() string {
	if a.servicesFile != "" {
		return programPath() + " chaos" + a.flags()
	}
	return fmt.Sprintf("%s chaos --app%s -- go run -C %s .", programPath(), strings.TrimPrefix(a.flags(), a.sourceFlag()), quote.Shell(a.source))
}

func (a *appOptions) close() error { return a.programs.Close() }

// sourceFlag returns the --app or --services flag of a replay command, which is all that a saved plan
// needs.
func (a *appOptions) sourceFlag() string {
	switch {
	case a.servicesFile != "":
		return " --services " + quote.Shell(a.servicesFile)
	case a.source != "":
		return " --app " + quote.Shell(a.source)
	}
	return ""
}

// flags returns the flags that select the same program and settings in a replay command.
func (a *appOptions) flags() string {
	if a.source == "" {
		return ""
	}
	words := a.sourceFlag()
	if a.incident != "" {
		words += " --incident " + a.incident
	} else if a.checklist {
		words += " --checklist"
	}
	if a.spec.Instances != 0 {
		words += fmt.Sprintf(" --instances %d", a.instances)
	}
	for _, flag := range []struct {
		name   string
		values []string
	}{{"app-arg", a.args}, {"app-env", a.env}, {"app-topic", a.topics}, {"app-input", a.inputs}} {
		for _, value := range flag.values {
			words += fmt.Sprintf(" --%s %s", flag.name, quote.Shell(value))
		}
	}
	return words + a.expect.String()
}

// printAppActivity prints what happened to an app's instances, and what they did.
func printAppActivity(out io.Writer, r *result.Result) {
	for _, k := range r.Plan.App.Kills {
		fmt.Fprintf(out, "fault %s\n", k)
	}
	for _, f := range r.Plan.App.NetworkFaults {
		fmt.Fprintf(out, "fault %s\n", f)
	}
	for _, f := range r.Traffic.AimedFaults() {
		fmt.Fprintf(out, "fault %s\n", f)
	}
	if r.App == nil {
		return
	}
	fmt.Fprintln(out, r.App)
	for _, line := range findings.SummarizeCalls(r.Traffic) {
		fmt.Fprintln(out, line)
	}
	if r.Plan.App.AllUnmodified() && len(r.Traffic.Incomplete) == 0 { // otherwise a warning follows
		fmt.Fprintln(out, result.AppChecks(r.Plan.App.Pipelines))
	}
}

// printAppViolations prints the first violation of each kind, indented.
func printAppViolations(out io.Writer, r *result.Result) {
	for _, kind := range r.Kinds() {
		if i := slices.IndexFunc(r.Violations, func(v result.Violation) bool { return v.Kind == kind }); i >= 0 {
			fmt.Fprintf(out, "  %s\n", r.Violations[i])
		}
	}
}
