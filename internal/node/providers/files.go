package providers

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"odradek/broker/base/textfile"
	"odradek/broker/config"
)

// fileBytesMax limits the size of a file that a provider reads, in case a placeholder names a log
// file or a device by mistake. It is several times the size of the largest CA bundles.
const fileBytesMax = 4 << 20

var errNoPath = errors.New("the placeholder has no path: write ${PROVIDER:PATH:KEY}")

// allowedPaths are the files and directories that a provider may read (KIP-993), with symbolic links
// resolved. If there are none, it may read everything.
type allowedPaths []string

func parseAllowedPaths(list string) (allowed allowedPaths, err error) {
	if list == "" {
		return nil, nil
	}
	for path := range strings.SplitSeq(list, ",") {
		if path = strings.TrimSpace(path); !filepath.IsAbs(path) {
			return nil, fmt.Errorf("param.allowed.paths: %q is not an absolute path", path)
		}
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return nil, fmt.Errorf("param.allowed.paths: %w", err)
		}
		allowed = append(allowed, path)
	}
	return allowed, nil
}

// resolve returns the path to open for a file or directory, or an error if it is not allowed.
func (a allowedPaths) resolve(path string) (string, error) {
	if path == "" {
		return "", errNoPath
	}
	if a == nil {
		return path, nil
	}
	target, err := filepath.Abs(path)
	if err == nil {
		target, err = filepath.EvalSymlinks(target)
	}
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(a, func(allowed string) bool {
		relative, err := filepath.Rel(allowed, target)
		return err == nil && filepath.IsLocal(relative)
	}) {
		return "", fmt.Errorf("%s is outside param.allowed.paths", path)
	}
	return target, nil
}

// fromFile resolves ${NAME:FILE:KEY} to the value of a key in a properties file.
func (a allowedPaths) fromFile(path, key string) (string, error) {
	target, err := a.resolve(path)
	if err != nil {
		return "", err
	}
	text, err := readText(target)
	if err != nil {
		return "", err
	}
	properties, err := config.ParseProperties(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	for _, p := range slices.Backward(properties) {
		if p.Key == key {
			return p.Value, nil
		}
	}
	return "", fmt.Errorf("%s has no key %s", path, key)
}

// fromDirectory resolves ${NAME:DIRECTORY:FILE} to the content of a file. Unlike Kafka, it removes
// the trailing newline from a file with a single line. Editors add that newline, and it would
// otherwise become part of a password.
func (a allowedPaths) fromDirectory(path, name string) (string, error) {
	target, err := a.resolve(path)
	if err != nil {
		return "", err
	}
	if name != filepath.Base(name) || name == ".." {
		return "", fmt.Errorf("%q is not the name of a file directly in %s", name, path)
	}
	text, err := readText(filepath.Join(target, name))
	if line := strings.TrimRight(text, "\r\n"); !strings.ContainsAny(line, "\r\n") {
		text = line
	}
	return text, err
}

func readText(path string) (string, error) {
	file, err := textfile.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, fileBytesMax+1))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if len(text) > fileBytesMax {
		return "", fmt.Errorf("%s is larger than %d bytes", path, fileBytesMax)
	}
	return string(text), nil
}
