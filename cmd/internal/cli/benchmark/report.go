package benchmark

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"

	"odradek/reports"
)

// writeMeasurement writes the HTML page for a measurement to a file.
func writeMeasurement(name string, m reports.Measurement) (err error) {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	out := bufio.NewWriter(file)
	if err := reports.WriteMeasurement(out, m); err != nil {
		return err
	}
	return out.Flush()
}

// writeJSON writes a value to a file, unless its name is empty.
func writeJSON(name string, value any) error {
	if name == "" {
		return nil
	}
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(text, '\n'), 0o644)
}

// shellSafe matches words that need no quoting in a shell.
var shellSafe = regexp.MustCompile(`^[-A-Za-z0-9_.,:/=@%+]+$`)

// commandLine joins arguments into a shell command, quoting them where necessary.
func commandLine(arguments []string) string {
	words := make([]string, len(arguments))
	for i, each := range arguments {
		if words[i] = each; !shellSafe.MatchString(each) {
			words[i] = "'" + strings.ReplaceAll(each, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
