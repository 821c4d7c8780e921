package mutants

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/base/textfile"
)

// The classes of random mutants.
const (
	classEquivalent = "equivalent" // behaves exactly like the original
	classHarmless   = "harmless"   // behaves differently, but breaks no guarantee
	classReal       = "real"       // a bug
)

// Class states whether a random mutant is a bug. Its zero value means that it is not classified.
type Class struct {
	Name   string // equivalent, harmless or real
	Reason string
	line   int
}

// Classes maps the IDs of random mutants to their classes.
type Classes map[string]Class

// ParseClasses parses a text file with lines of the form `ID CLASS REASON`. It ignores empty lines
// and those that start with #.
func ParseClasses(content []byte) (Classes, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	classes := Classes{}
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 {
			return nil, fmt.Errorf("line %d: expected a mutant's ID, a class and a reason, got %q", i+1, strings.TrimSpace(line))
		}
		id, class := fields[0], Class{Name: strings.ToLower(fields[1]), Reason: strings.Join(fields[2:], " "), line: i + 1}
		if !slices.Contains([]string{classEquivalent, classHarmless, classReal}, class.Name) {
			return nil, fmt.Errorf("line %d: the class must be %s, %s or %s, got %q", class.line, classEquivalent, classHarmless, classReal, fields[1])
		}
		if first, ok := classes[id]; ok {
			return nil, fmt.Errorf("line %d: mutant %s already has a class in line %d", class.line, id, first.line)
		}
		classes[id] = class
	}
	return classes, nil
}

// check returns an error if c classifies a mutant that is not in ids.
func (c Classes) check(ids []string) error {
	for _, id := range slices.Sorted(maps.Keys(c)) {
		if !slices.Contains(ids, id) {
			return fmt.Errorf("line %d of the classes: mutant %s is not in this sample", c[id].line, id)
		}
	}
	return nil
}
