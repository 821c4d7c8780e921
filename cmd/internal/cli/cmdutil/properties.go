package cmdutil

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"odradek/broker/config"
)

// ReadProperties reads a node's or client's properties file. Errors and the origins of the
// properties include the file name.
//
// Key store and trust store paths are relative to the working directory, as in Kafka. If no such
// file exists, the directory of the properties file is tried, so that a configuration can be copied
// together with its certificates.
func ReadProperties(file string) ([]config.Property, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	properties, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for i := range properties {
		p := &properties[i]
		p.Origin = file + ": " + p.Origin
		if strings.HasSuffix(p.Key, "ssl.keystore.location") || strings.HasSuffix(p.Key, "ssl.truststore.location") {
			p.Value = resolvePath(file, strings.TrimSpace(p.Value))
		}
	}
	return properties, nil
}

// resolvePath locates a path that appears in a properties file. It returns name unchanged, unless
// name is relative, does not exist in the working directory, and does exist in the directory of
// file.
func resolvePath(file, name string) string {
	if name == "" || filepath.IsAbs(name) || exists(name) {
		return name
	}
	beside, err := filepath.Abs(filepath.Join(filepath.Dir(file), name))
	if err != nil || !exists(beside) {
		return name
	}
	return beside
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
