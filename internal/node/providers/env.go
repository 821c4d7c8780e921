package providers

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
)

// newEnvProvider returns the provider for ${NAME:VARIABLE}. It reads only variables whose whole name
// matches pattern, or all of them if pattern is empty.
func newEnvProvider(pattern string) (provider, error) {
	allowed, err := regexp.Compile(`^(?:` + cmp.Or(pattern, ".*") + `)$`)
	if err != nil {
		return nil, errors.New("param.allowlist.pattern is not a regular expression in RE2 syntax")
	}
	return func(path, variable string) (string, error) {
		if path != "" {
			// The error omits the placeholder's text, because in ${env:NAME:-text} it could include
			// a default password.
			return "", errors.New("a placeholder for an environment variable has no path or default: write ${PROVIDER:VARIABLE}")
		}
		if !allowed.MatchString(variable) {
			return "", fmt.Errorf("environment variable %s does not match param.allowlist.pattern", variable)
		}
		value, set := os.LookupEnv(variable)
		if !set {
			return "", fmt.Errorf("environment variable %s is not set", variable)
		}
		return value, nil
	}, nil
}
