// Package compose writes a first services file from a Compose project. What Compose does not say, such
// as the inputs and pipelines, gets the tag [services.Mark], with which the file is rejected.
//
// It is separate from package services, so that the simulator does not depend on compose-go.
package compose

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"odradek/broker/base/yamlfile"
)

const fileBytesMax = 1 << 20

// load reads Compose files as docker compose does, or the default ones if there are none. unset lists
// the variables that were replaced by nothing.
func load(ctx context.Context, files []string) (project *types.Project, unset []string, _ error) {
	logrus.SetOutput(io.Discard) // compose-go warns about obsolete syntax there.
	// The .env of the working directory may name the files, and their directory may have another.
	options, err := cli.NewProjectOptions(files, cli.WithOsEnv, cli.WithEnvFiles(), cli.WithDotEnv,
		cli.WithConfigFileEnv, cli.WithDefaultConfigPath, cli.WithEnvFiles(), cli.WithDotEnv)
	if err != nil {
		return nil, nil, err
	}
	if len(options.ConfigPaths) == 0 {
		return nil, nil, errors.New("found no compose.yaml or docker-compose.yml: name the file as an argument")
	}
	details := types.ConfigDetails{Environment: options.Environment}
	if details.WorkingDir, err = options.GetWorkingDir(); err != nil {
		return nil, nil, err
	}
	var syntaxErr error // names the line and the cause, unlike that of compose-go
	for _, name := range options.ConfigPaths {
		text, err := yamlfile.ReadFile(name, fileBytesMax)
		if err != nil {
			return nil, nil, err
		}
		document := yamlfile.Document{Name: name}
		document.Parse(text)
		syntaxErr, details.ConfigFiles = cmp.Or(syntaxErr, document.Err), append(details.ConfigFiles, types.ConfigFile{Filename: name, Content: text})
	}
	missing := map[string]bool{}
	project, err = loader.LoadWithContext(ctx, details, func(o *loader.Options) {
		name := options.Environment["COMPOSE_PROJECT_NAME"]
		o.SetProjectName(cmp.Or(name, loader.NormalizeProjectName(filepath.Base(details.WorkingDir))), name != "")
		o.Profiles = strings.Split(options.Environment["COMPOSE_PROFILES"], ",")
		o.Interpolate.Substitute = func(text string, lookup template.Mapping) (string, error) {
			for name, v := range template.ExtractVariables(map[string]any{"": text}, nil) {
				if _, isSet := lookup(name); !isSet && v.DefaultValue+v.PresenceValue == "" && !strings.Contains(text, "-}") {
					missing[name] = true
				}
			}
			return template.Substitute(text, lookup)
		}
	})
	if err != nil {
		return nil, nil, cmp.Or(syntaxErr, err)
	}
	return project, slices.Sorted(maps.Keys(missing)), nil
}
