package main

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"odradek/sim/edits"
)

// module is one that is built with changes.
type module struct {
	path  string
	edits []edits.Edit
	added map[string]string // texts of new files, by their names
}

// changed returns the texts of all new and changed files, by their names. The module's source is in dir.
func (m module) changed(dir string) (map[string]string, error) {
	files, err := edits.Apply(dir, m.edits)
	if err == nil {
		maps.Copy(files, m.added)
	}
	return files, err
}

// parse reads modules with their changes. Each begins with a line "module: PATH", which may be repeated. After a line "file: NAME" comes an edit
// (package edits), after "new: NAME" a file's text between <<<< and >>>>. What stands between them is for people.
func parse(text string) (modules []module, err error) {
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		kind, name, _ := strings.Cut(lines[i], ": ")
		if kind == "module" && (len(modules) == 0 || modules[len(modules)-1].path != name) {
			modules = append(modules, module{path: name, added: map[string]string{}})
		}
		if kind != "file" && kind != "new" {
			continue
		}
		if len(modules) == 0 {
			return nil, fmt.Errorf("%s: the module is missing", lines[i])
		}
		m, end := &modules[len(modules)-1], 0
		if kind == "new" {
			m.added[name], end, err = newFile(lines, i+1)
		} else {
			var edit edits.Edit
			edit, end, err = edits.Parse(name, lines, i+1)
			m.edits = append(m.edits, edit)
		}
		if err != nil {
			return nil, fmt.Errorf("%s, %s: %w", m.path, lines[i], err)
		}
		i = end
	}
	return modules, nil
}

// newFile reads the text that starts at lines[start], and returns the index of its last line.
func newFile(lines []string, start int) (text string, end int, err error) {
	if start >= len(lines) || lines[start] != "<<<<" {
		return "", 0, errors.New("<<<< is expected")
	}
	for end = start + 1; end < len(lines); end++ {
		if lines[end] == ">>>>" {
			return strings.Join(lines[start+1:end], "\n") + "\n", end, nil
		}
	}
	return "", 0, errors.New(">>>> is missing")
}
