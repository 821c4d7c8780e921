package services

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/external"
	"odradek/sim/incidents"
)

// Overrides are settings from the command line. They take precedence over the services file and over
// a saved plan.
type Overrides struct {
	// Instances, unless it is 0, is the number of instances of every service.
	Instances int
	// Args follow the arguments that the services file gives to each service. Env is added to each
	// service's environment.
	Args []string
	Env  map[string]string
	// Topics replace those with the same name, Inputs those for the same topic, and Pipelines those
	// between the same topics. The others are added.
	Topics    []chaos.AppTopic
	Inputs    []chaos.Input
	Pipelines []chaos.Pipeline
}

// Plan returns a valid plan that runs the services. If base has no app, they replace its clients and
// topics, and their faults are generated from its seed. Otherwise base is a saved plan, which keeps
// its services, settings and faults: the file then only provides the programs, and the environment
// variables that the plan lacks.
func (f *File) Plan(base chaos.Plan, o Overrides) (chaos.Plan, error) {
	if err := chaos.AppOffer().Check(base); err != nil {
		return base, err
	}
	if base.App == nil {
		// WithAppOf would add a topic for every end of a pipeline, even for a sink.
		app := f.override(f.App, o)
		pipelines := app.Pipelines
		app.Pipelines = nil
		plan := chaos.WithAppOf(base, app)
		plan.App.Pipelines = pipelines
		aim.AddFaults(&plan, slices.ContainsFunc(f.External.Sinks, func(s external.Sink) bool { return s.Endpoint == nil }))
		f.External.AddLinkFaults(&plan, f.command)
		incidents.AddToSeed(&plan, f.External.Callees(plan.App, f.command))
		return plan, f.validate(&plan)
	}
	for _, s := range base.App.AllServices() {
		if _, known := f.Sources[s.Name]; !known {
			return base, fmt.Errorf("the plan runs the service %s, for which no program was given: pass the --app or --services that it was saved with", s.Name)
		}
	}
	for _, peer := range base.App.Peers {
		if !slices.Contains(f.External.Listeners(), peer) {
			return base, fmt.Errorf("the plan has faults of the links to %s, which is no dependency or HTTP sink: pass the --services that it was saved with", peer)
		}
	}
	app := f.override(*base.App, o)
	app.DropOrphanedFaults()
	base.App = &app
	return base, f.validate(&base)
}

// WithoutOwnEnvironment returns one of the file's plans without the environment variables that
// [File.Plan] would restore.
func (f *File) WithoutOwnEnvironment(plan chaos.Plan) chaos.Plan {
	app := *plan.App
	changeServices(&app, func(s *chaos.Service) {
		own := f.service(s.Name).Env
		s.Env = maps.Clone(s.Env)
		maps.DeleteFunc(s.Env, func(name, value string) bool {
			ownValue, defined := own[name]
			return defined && value == ownValue
		})
	})
	plan.App = &app
	return plan
}

// service returns the definition of one of the file's services.
func (f *File) service(name string) chaos.Service {
	defined := f.App.AllServices()
	return defined[slices.IndexFunc(defined, func(s chaos.Service) bool { return s.Name == name })]
}

// IncidentPlan returns a valid plan that runs the services through the incident with a name.
func (f *File) IncidentPlan(name string, seed uint64, o Overrides) (chaos.Plan, error) {
	incident, err := incidents.Find(name)
	if err != nil {
		return chaos.Plan{}, err
	}
	app := f.override(f.App, o)
	app.Peers = f.External.Listeners()
	plan, err := incident.Plan(seed, app, f.External.Callees(&app, f.command), f.Checklist)
	return plan, cmp.Or(err, f.validate(&plan))
}

func (f *File) command(service string) []string { return f.Sources[service].Command }

func (f *File) validate(plan *chaos.Plan) error {
	if err := plan.Validate(); err != nil {
		return err
	}
	texts := f.External.Texts()
	for _, s := range plan.App.AllServices() {
		texts = append(texts, f.External.ServiceTexts(s, f.Sources[s.Name].Command)...)
	}
	return cmp.Or(f.External.Validate(plan.App), f.External.CheckAddressed(plan.App, texts))
}

// addImpliedTopics adds the topics that only inputs and pipelines name.
func (f *File) addImpliedTopics(app *chaos.App) {
	before := len(app.Topics)
	app.AddImpliedTopics()
	if len(app.Topics) > before {
		implied := slices.DeleteFunc(app.Topics[before:], func(t chaos.AppTopic) bool { return f.External.IsEnd(t.Name) })
		app.Topics = app.Topics[:before+len(implied)]
	}
}

// override applies the overrides to the app of the file, or to that of a saved plan.
func (f *File) override(app chaos.App, o Overrides) chaos.App {
	changeServices(&app, func(s *chaos.Service) {
		own := f.service(s.Name)
		s.Unmodified = own.Unmodified
		if o.Instances != 0 {
			s.Instances = o.Instances
		}
		if len(o.Args) > 0 {
			s.Args = slices.Concat(own.Args, o.Args)
		}
		if len(own.Env)+len(o.Env) > 0 {
			env := map[string]string{}
			maps.Copy(env, own.Env)
			maps.Copy(env, s.Env)
			maps.Copy(env, o.Env)
			s.Env = env
		}
	})
	app.Topics = merge(app.Topics, o.Topics, func(t chaos.AppTopic) string { return t.Name })
	app.Inputs = merge(app.Inputs, o.Inputs, func(in chaos.Input) string { return in.Topic })
	app.Pipelines = merge(app.Pipelines, o.Pipelines, func(p chaos.Pipeline) string { return p.From + " " + p.To })
	app.Pipelines = f.External.FoldHeaders(app.Pipelines)
	f.addImpliedTopics(&app)
	return app
}

// merge replaces the entries of base by the overrides with the same key, and appends the other
// overrides. Entries keep their position, so a replay with the same flags is the same run.
func merge[T any](base, overrides []T, key func(T) string) (merged []T) {
	done := map[string]bool{}
	for _, entry := range slices.Concat(base, overrides) {
		replacements := slices.DeleteFunc(slices.Clone(overrides), func(o T) bool { return key(o) != key(entry) })
		if len(replacements) == 0 {
			merged = append(merged, entry)
		} else if !done[key(entry)] {
			merged, done[key(entry)] = append(merged, replacements...), true
		}
	}
	return merged
}
