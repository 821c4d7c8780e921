package services

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"odradek/chaos/apps/external"
)

// CheckSpelling reports the words in braces that resemble a placeholder. Scripts, templates and JSON
// have braces of their own. A word is therefore an error only if it is a misspelled address in a setting
// without spaces or quotes. Any other is a warning on log.
func (f *File) CheckSpelling(o Overrides, log io.Writer) (err error) {
	app, c := f.override(f.App, o), f.External
	hasAddress := func(name string) bool {
		return c.HasAddress(&app, name) || name == external.Brokers || name == external.Registry
	}
	check := func(owner string, isSetting bool, texts ...string) {
		for _, text := range texts {
			for _, m := range misspellings(text, hasAddress) {
				problem := f.Locate(owner, fmt.Errorf("%s is not a placeholder, but resembles {%s}", m.written, m.meant))
				if _, isService := f.Sources[owner]; !isService {
					problem = fmt.Errorf("%s: %w", owner, problem)
				}
				if isSetting && !strings.ContainsAny(text, " \n\"'") && (m.meant == "bootstrap" || strings.Contains(m.meant, ":")) {
					err = errors.Join(err, problem)
				} else {
					fmt.Fprintln(log, "warning:", problem)
				}
			}
		}
	}
	for _, s := range app.AllServices() {
		check(s.Name, true, c.Settings(s, f.Sources[s.Name].Command)...)
		for _, file := range c.Files[s.Name] {
			check("file "+file.Name, false, file.Content)
		}
	}
	for _, d := range c.Dependencies {
		check("dependency "+d.Name, true, c.DependencyTexts(d)...)
	}
	for _, s := range c.Sinks {
		check("sink "+s.Name, true, s.Command...)
	}
	return err
}

type misspelling struct{ written, meant string }

// bracedWord matches {WORD} and {WORD:NAME}. Its first group is set for the variable of a shell or a
// template.
var bracedWord = regexp.MustCompile(`([$#%{]?)\{([A-Za-z_.-]+)(?:: ?([\w-]+))?\}`)

func misspellings(text string, hasAddress func(name string) bool) (all []misspelling) {
	for _, parts := range bracedWord.FindAllStringSubmatch(text, -1) {
		word, name := strings.ToLower(parts[2]), parts[3]
		candidates, suffix := []string{"bootstrap", "instance", "dir", "port"}, ""
		if name != "" {
			candidates, suffix = []string{"address", "port"}, ":"+name
		}
		if parts[1] != "" || name != "" && !hasAddress(name) {
			continue
		}
		for _, candidate := range candidates {
			if meant := candidate + suffix; parts[0] != "{"+meant+"}" && resembles(word, candidate) {
				all = append(all, misspelling{parts[0], meant})
			}
		}
	}
	return all
}

// resembles reports whether a word differs from a placeholder's name by at most one letter, or by two
// letters that are swapped.
func resembles(word, name string) bool {
	for word != "" && name != "" && word[0] == name[0] {
		word, name = word[1:], name[1:]
	}
	for word != "" && name != "" && word[len(word)-1] == name[len(name)-1] {
		word, name = word[:len(word)-1], name[:len(name)-1]
	}
	return len(word) <= 1 && len(name) <= 1 || len(word) == 2 && name == word[1:]+word[:1]
}
