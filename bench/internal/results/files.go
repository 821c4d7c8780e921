package results

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"odradek/broker/base/textfile"
)

// PublishedDir holds the published results, relative to the root of the repository.
const PublishedDir = "reports/published"

// The README's generated part is between these lines.
const readmeStart, readmeEnd = "<!-- generated from reports/published by make docs -->\n", "<!-- end of the generated part -->\n"

// Load reads a report. If the file does not exist, the report is empty.
func Load(name string) (*Report, error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = []byte("{}"), nil
	}
	if err != nil {
		return nil, err
	}
	r, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

func parse(text []byte) (*Report, error) {
	r := &Report{}
	_, err := textfile.ParseJSON(text, r, textfile.KnownFields)
	if r.Runs == nil {
		r.Runs = map[string]Run{}
	}
	r.Rows = slices.DeleteFunc(r.Rows, func(row *Row) bool { return row == nil })
	return r, err
}

var innermostObject, lineBreak = regexp.MustCompile(`\{\n[^{}\[\]]*\}`), regexp.MustCompile(`\n\s*`)

// Save replaces a file atomically, so that an interruption leaves the previous version. Each figure
// takes one line.
func (r *Report) Save(name string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	text = innermostObject.ReplaceAllFunc(text, func(object []byte) []byte { return lineBreak.ReplaceAll(object, []byte(" ")) })
	if err := os.WriteFile(name+".tmp", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(name+".tmp", name)
}

// Pages holds the contents of generated files by their names.
type Pages map[string]string

// Add adds the page and the chart of the report that is saved in the file source.
func (p Pages) Add(source string, r *Report) {
	base := strings.TrimSuffix(source, ".json")
	p[base+".md"] = r.Markdown(filepath.Base(source))
	if chart := r.Chart(); chart != nil {
		p[base+".svg"] = string(chart)
	}
}

// Write writes all files.
func (p Pages) Write() (err error) {
	for name, text := range p {
		err = errors.Join(err, os.WriteFile(name, []byte(text), 0o644))
	}
	return err
}

// Published generates the files that depend on the published results of the repository at root.
func Published(root string) (Pages, error) {
	pages, headline := Pages{}, &Report{}
	sources, err := filepath.Glob(filepath.Join(root, PublishedDir, "*.json"))
	if err != nil {
		return nil, err
	}
	for _, source := range sources {
		r, err := Load(source)
		if err != nil {
			return nil, err
		}
		pages.Add(source, r)
		if filepath.Base(source) == headlineReport+".json" {
			headline = r
		}
	}
	table, err := headlineTable(headline)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(root, "README.md")
	readme, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	before, rest, _ := strings.Cut(string(readme), readmeStart)
	_, after, found := strings.Cut(rest, readmeEnd)
	if !found {
		return nil, fmt.Errorf("%s lacks the lines %q and %q", name, readmeStart, readmeEnd)
	}
	pages[name] = before + readmeStart + "\n" + table + "\n" + readmeEnd + after
	return pages, nil
}
