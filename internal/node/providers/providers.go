// Package providers implements Kafka's config providers (KIP-421), which replace placeholders in a
// configuration with text from properties files, directories (KIP-632) and the environment (KIP-887).
//
// Placeholders are resolved only in an operator's configuration, never in a client's requests.
// Errors and warnings name files, keys and variables, and never contain what was read.
package providers

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/config"
)

const (
	classPackage   = "org.apache.kafka.common.config.provider."
	fileClass      = classPackage + "FileConfigProvider"
	directoryClass = classPackage + "DirectoryConfigProvider"
	envClass       = classPackage + "EnvVarConfigProvider"
)

// provider returns the text for the path and the key of a placeholder.
type provider func(path, key string) (string, error)

// Resolve returns the properties with their placeholders replaced, using the providers that the
// properties themselves declare. If a key is repeated, the last value wins.
//
// Resolve does not fail. A property with an unresolved placeholder carries the reason, and
// config.Load and config.LoadClient decide whether it is an error. The warnings concern the
// provider declarations.
func Resolve(properties []config.Property) (resolved []config.Property, warnings []string) {
	providers, warnings := declared(properties)
	lookup := func(name, path, key string) (string, error) {
		get := providers[name]
		if get == nil {
			return "", config.ErrNoProvider
		}
		value, err := get(path, key)
		if err != nil {
			return "", fmt.Errorf("config provider %s: %w", name, err)
		}
		return value, nil
	}
	for _, p := range properties {
		if !isDeclaration(p.Key) {
			p = p.Resolve(lookup)
		}
		resolved = append(resolved, p)
	}
	return resolved, warnings
}

func isDeclaration(key string) bool { return strings.HasPrefix(key+".", config.ProvidersKey+".") }

// declared returns the providers that config.providers declares, by name. An invalid declaration
// causes only a warning here, because generated files often declare providers that they do not use.
// Every lookup with such a provider fails.
func declared(properties []config.Property) (providers map[string]provider, warnings []string) {
	unused := map[string]config.Property{}
	for _, p := range properties {
		if isDeclaration(p.Key) {
			unused[p.Key] = p
		}
	}
	list := unused[config.ProvidersKey]
	delete(unused, config.ProvidersKey)
	providers = map[string]provider{}
	for name := range strings.SplitSeq(list.Value, ",") {
		if name = strings.TrimSpace(name); name == "" || providers[name] != nil {
			continue
		}
		get, err := newProvider(func(setting string) string {
			key := config.ProvidersKey + "." + name + "." + setting
			defer delete(unused, key)
			return strings.TrimSpace(unused[key].Value)
		})
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("%s: config provider %s cannot be used: %v", list.Origin, name, err))
			get = func(string, string) (string, error) { return "", err }
		}
		providers[name] = get
	}
	for _, key := range slices.Sorted(maps.Keys(unused)) {
		warnings = append(warnings, fmt.Sprintf("%s: %s has no effect: it is not a setting of a provider in %s", unused[key].Origin, key, config.ProvidersKey))
	}
	return providers, warnings
}

// newProvider creates a provider from its settings. setting returns the value of a key, such as
// "class", that follows the provider's prefix config.providers.NAME.
func newProvider(setting func(name string) string) (provider, error) {
	switch class := setting("class"); class {
	case fileClass:
		allowed, err := parseAllowedPaths(setting("param.allowed.paths"))
		return allowed.fromFile, err
	case directoryClass:
		allowed, err := parseAllowedPaths(setting("param.allowed.paths"))
		return allowed.fromDirectory, err
	case envClass:
		return newEnvProvider(setting("param.allowlist.pattern"))
	case "":
		return nil, errors.New("its class is not set; " + supported)
	case "io.strimzi.kafka.KubernetesSecretConfigProvider", "io.strimzi.kafka.KubernetesConfigMapConfigProvider":
		return nil, errors.New("providers that use the Kubernetes API are not supported: mount the resource as a volume and use DirectoryConfigProvider; " + supported)
	}
	return nil, errors.New("its class is not supported; " + supported)
}

const supported = "the supported classes are " + fileClass + ", " + directoryClass + " and " + envClass
