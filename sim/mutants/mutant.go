package mutants

import (
	"embed"
	"errors"
	"fmt"
	"path"
	"sort"
	"strings"

	"odradek/sim/edits"
)

//go:embed known/*.mutant
var known embed.FS

// Mutant is a known bug, as changes to the source.
type Mutant struct {
	Name   string // the file name, without its extension
	Title  string
	Source string
	Lost   string
	Finds  []string // kinds of violation; empty means any
	Edits  []edits.Edit
}

// ErrMalformed means that a mutant's file does not have the format described in the package
// comment.
var ErrMalformed = errors.New("malformed mutant")

// Known returns all mutants of the catalog, sorted by name. Those that prove a check of the
// simulator include the edits that turn assertions off.
func Known() ([]Mutant, error) {
	entries, err := known.ReadDir("known")
	if err != nil {
		return nil, err
	}
	var all []Mutant
	for _, entry := range entries {
		text, err := known.ReadFile(path.Join("known", entry.Name()))
		if err != nil {
			return nil, err
		}
		mutant, err := Parse(strings.TrimSuffix(entry.Name(), ".mutant"), string(text))
		if err != nil {
			return nil, err
		}
		if mutant.provesChecks() {
			mutant.Edits = append(mutant.Edits, assertionsOff...)
		}
		all = append(all, mutant)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Name < all[j].Name })
	return all, nil
}

// Parse parses a mutant's file.
func Parse(name, text string) (Mutant, error) {
	m := Mutant{Name: name}
	fields := map[string]*string{"title": &m.Title, "source": &m.Source, "lost": &m.Lost}
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := strings.TrimSpace(lines[i])
		if line == "" {
			continue
		}
		key, value, ok := strings.Cut(line, ": ")
		switch {
		case !ok:
			return m, fmt.Errorf("%w: %s, line %d: %q", ErrMalformed, name, i+1, line)
		case fields[key] != nil:
			*fields[key] = value
		case key == "finds":
			if value != "any" {
				m.Finds = strings.Fields(strings.ReplaceAll(value, ",", " "))
			}
		case key == "file":
			edit, end, err := edits.Parse(value, lines, i+1)
			if err != nil {
				return m, fmt.Errorf("%w: %s, line %d: %w", ErrMalformed, name, i+1, err)
			}
			m.Edits = append(m.Edits, edit)
			i = end
		default:
			return m, fmt.Errorf("%w: %s, line %d: unknown field %q (title, source, lost, finds, file)", ErrMalformed, name, i+1, key)
		}
	}
	if m.Title == "" || m.Source == "" || m.Lost == "" || len(m.Edits) == 0 {
		return m, fmt.Errorf("%w: %s: title, source, lost and at least one file are required", ErrMalformed, name)
	}
	return m, nil
}
