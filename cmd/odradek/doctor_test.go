package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// suggestedCommand matches a command in a finding's remedy: its subcommands, and the rest of the
// clause.
var suggestedCommand = regexp.MustCompile(`odradek((?: [a-z][a-z-]*)+)([^".;:,]*)`)

// Every command and flag that doctor suggests must exist.
func TestSuggestedCommandsExist(t *testing.T) {
	files, err := filepath.Glob("../../internal/admin/doctor/*.go")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range suggestedCommand.FindAllStringSubmatch(string(content), -1) {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			command, rest, err := root().Find(strings.Fields(match[1]))
			if err != nil || command == root() || !command.Runnable() && len(rest) > 0 {
				t.Errorf("%s: there is no command %q", file, match[0])
				continue
			}
			count++
			for _, word := range strings.Fields(match[2]) {
				if name, ok := strings.CutPrefix(word, "--"); ok && name != "help" && command.Flags().Lookup(name) == nil {
					t.Errorf("%s: odradek%s has no flag --%s", file, match[1], name)
				}
			}
		}
	}
	if count < 10 {
		t.Errorf("only %d commands were found in %d files", count, len(files))
	}
}

func TestDoctorChecksClusterAndDataDirectory(t *testing.T) {
	data := t.TempDir()
	s := startServer(t, "--data", data, "--listen", "127.0.0.1:0")
	at := []string{"--bootstrap-server", s.address}
	doctor := func(code int, arguments ...string) string {
		t.Helper()
		r := odradek(t, "", append([]string{"doctor"}, arguments...)...)
		full := strings.Contains(r.stdout, "the disk of ") // the test machine's own disk is nearly full
		if r.code != code && !full {
			t.Errorf("doctor %q: exit code %d, want %d\n%s%s", arguments, r.code, code, r.stdout, r.stderr)
		}
		if !full {
			return r.stdout
		}
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(r.stdout)), func(line string) bool { return strings.Contains(line, "the disk of ") })
		return cmp.Or(strings.Join(lines, ""), "all is well\n")
	}
	mustRun(t, "", append([]string{"topic", "--create", "--topic", "t"}, at...)...)
	if output := doctor(0, at...); output != "all is well\n" {
		t.Errorf("new node: got %q, want %q", output, "all is well\n")
	}
	mustRun(t, "", append([]string{"config", "--alter", "--entity-type", "topics", "--entity-name", "t", "--add-config", "unclean.leader.election.enable=true"}, at...)...)
	if r := odradek(t, "", append([]string{"doctor", "--output", "json"}, at...)...); r.code != 1 || !strings.Contains(r.stdout, `{"urgency":"warning","finding":"1 topic allows`) {
		t.Errorf("topic that may lose records: got %+v, want exit code 1 and %q", r, `{"urgency":"warning","finding":"1 topic allows`)
	}
	mustRun(t, numberedLines(0, 10), append([]string{"produce", "--topic", "t"}, at...)...)
	if output := doctor(0, "--data", data); !strings.Contains(output, "advice: a running node uses "+data) {
		t.Errorf("directory in use: got %q, want %q", output, "advice: a running node uses "+data)
	}
	s.stop(t)

	if output := doctor(0, "--data", data); output != "all is well\n" {
		t.Errorf("stopped node: got %q, want %q", output, "all is well\n")
	}
	segment := filepath.Join(data, "t-0", "00000000000000000000.log")
	content, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)-1] ^= 1
	for name, content := range map[string][]byte{segment: content, filepath.Join(data, "notes.txt"): nil} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	output := doctor(1, "--data", data)
	if !strings.HasPrefix(output, "warning: files are damaged in 1 place, first "+segment) || !strings.Contains(output, "(notes.txt)") {
		t.Errorf("damaged directory: got %q, want the prefix %q and %q", output, "warning: files are damaged in 1 place, first "+segment, "(notes.txt)")
	}
}
