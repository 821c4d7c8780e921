// Package services describes a user's services: their programs, topics, input records and
// pipelines. The description comes from a services file (docs/services.md) or from a single Go
// package. The package builds the programs for a simulation, and adds the services to a plan:
//
//	file, err := services.Read("services.yaml") // or services.ForPackage("./billing", 3)
//	err = file.EncodeInputs(schemas.Serde{})
//	programs, err := file.Load(ctx, os.Stderr)
//	defer programs.Close()
//	plan, err := file.Plan(chaos.DrawForApp(seed, chaos.RunDefault), services.Overrides{})
//	result, err := sim.Run(sim.Options{Plan: plan, Program: guest, Services: programs, External: sim.External{Config: file.External}})
package services

import (
	"fmt"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/sim/incidents"
)

// A File describes a user's services.
type File struct {
	// App is the part that plans store. It has no faults. Every service counts as unmodified until
	// Load has inspected its program.
	App chaos.App
	// Sources holds the program of each service, by the service's name.
	Sources map[string]Source
	// External holds the other sections of the file, which plans do not store either.
	External  external.Config
	Checklist incidents.Settings
	// Checksum identifies the builds of all programs. Load sets it.
	Checksum string

	unencoded []schemaInput // the inputs that await EncodeInputs
}

// A Source is the program of a service. Either Package or Command is set, unless it is an image.
type Source struct {
	// Package is the directory of a Go main package, or a .wasm file. It is absolute, or relative to
	// the working directory.
	Package string
	// Command is a command line, to which the service's arguments are appended.
	Command []string
	// Dir is the working directory, or "{dir}". Paths in Command are relative to it.
	Dir string
	// position is where the services file defines the service, as FILE:LINE; empty without a file.
	position string
}

// ForPackage describes a single service, named chaos.AppService. source is the directory of a Go
// main package, or a .wasm file.
func ForPackage(source string, instances int) *File {
	return &File{
		App:     chaos.App{Instances: instances, Unmodified: true},
		Sources: map[string]Source{chaos.AppService: {Package: source, Dir: "."}},
	}
}

// Locate adds the position and the name of a service to an error about it.
func (f *File) Locate(service string, err error) error {
	if position := f.Sources[service].position; position != "" && err != nil {
		return fmt.Errorf("%s: service %s: %w", position, service, err)
	}
	return err
}

// changeServices calls change for each service of an app, in either of its forms. Copies of the app
// are not affected.
func changeServices(app *chaos.App, change func(*chaos.Service)) {
	all := append([]chaos.Service(nil), app.AllServices()...)
	for i := range all {
		change(&all[i])
	}
	if len(app.Services) > 0 {
		app.Services = all
	} else {
		app.Instances, app.Unmodified, app.Args, app.Env = all[0].Instances, all[0].Unmodified, all[0].Args, all[0].Env
	}
}
