package amazon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// profileSettings returns the non-empty settings of a profile. It returns none if a file is unreadable,
// which minio-go then reports.
func profileSettings(profile string) map[string]string {
	home, _ := os.UserHomeDir()
	path := func(variable, name string) string {
		if home == "" {
			return os.Getenv(variable)
		}
		return cmp.Or(os.Getenv(variable), filepath.Join(home, ".aws", name))
	}
	options := ini.LoadOptions{Loose: true, PreserveSurroundedQuote: true} // Loose ignores a missing file
	config, configErr := ini.LoadSources(options, path("AWS_CONFIG_FILE", "config"))
	keys, keysErr := ini.LoadSources(options, path("AWS_SHARED_CREDENTIALS_FILE", "credentials"))
	if configErr != nil || keysErr != nil {
		return nil
	}
	section := "profile " + profile
	if profile == "default" && !config.HasSection(section) {
		section = profile
	}
	settings := map[string]string{}
	for _, key := range append(config.Section(section).Keys(), keys.Section(profile).Keys()...) {
		if key.Value() != "" {
			settings[key.Name()] = key.Value()
		}
	}
	return settings
}

// credentialProcess returns the credential_process of a profile. minio-go can't run a command that
// has quotes or no arguments, so this package runs it instead. The result is empty if the profile
// has none, or has keys or SSO settings, which take precedence.
func credentialProcess(settings map[string]string) string {
	for name := range settings {
		if name == "aws_access_key_id" || name == "aws_secret_access_key" || strings.HasPrefix(name, "sso_") {
			return ""
		}
	}
	return settings["credential_process"]
}

// runProcess runs a credential_process without a shell. Its errors include neither the arguments
// nor the output, which may hold secrets.
func runProcess(ctx context.Context, command string) (credentials.Value, error) {
	words, err := splitWords(command)
	if err != nil {
		return credentials.Value{}, err
	}
	output, err := exec.CommandContext(ctx, words[0], words[1:]...).Output()
	if err != nil {
		return credentials.Value{}, fmt.Errorf("credential_process %s: %w", words[0], err)
	}
	var result struct {
		AccessKeyID, SecretAccessKey, SessionToken string
		Expiration                                 time.Time
	}
	if json.Unmarshal(output, &result) != nil {
		return credentials.Value{}, fmt.Errorf("credential_process %s: the output is not a JSON object with credentials", words[0])
	}
	return credentials.Value{
		AccessKeyID: result.AccessKeyID, SecretAccessKey: result.SecretAccessKey, SessionToken: result.SessionToken, Expiration: result.Expiration,
	}, nil
}

// splitWords splits a command at the spaces outside single and double quotes, and removes the
// quotes. A backslash has no special meaning, because it occurs in Windows paths.
func splitWords(command string) (words []string, err error) {
	var quote rune
	inWord := false
	for _, r := range command {
		if quote == 0 && unicode.IsSpace(r) {
			inWord = false
			continue
		}
		if !inWord {
			words, inWord = append(words, ""), true
		}
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		default:
			words[len(words)-1] += string(r)
		}
	}
	if quote != 0 || len(words) == 0 {
		return nil, errors.New("credential_process is empty or has an unclosed quote")
	}
	return words, nil
}
