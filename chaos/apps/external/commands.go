package external

import (
	"iter"
	"strings"
)

// GoPackage returns the directory and the arguments of a command of the form `go run DIRECTORY
// ARGUMENT…`. Such a command is built once, and is the only kind that a simulation can run.
func GoPackage(command []string) (dir string, args []string, ok bool) {
	if len(command) < 3 || command[0] != "go" || command[1] != "run" || strings.HasSuffix(command[2], ".go") ||
		!strings.HasPrefix(command[2], ".") && !strings.HasPrefix(command[2], "/") {
		return "", nil, false
	}
	return command[2], command[3:], true
}

// A Command refers to one command of a dependency or a sink.
type Command struct {
	Owner string    // such as "dependency db"
	Words *[]string // not empty
	Dir   string    // the working directory
}

// Commands yields the commands of the dependencies and sinks, except those that run in containers.
func (c Config) Commands() iter.Seq[Command] {
	return func(yield func(Command) bool) {
		var all []Command
		for i := range c.Dependencies {
			d := &c.Dependencies[i]
			if c.Containers[d.Name] != nil {
				continue
			}
			for _, words := range []*[]string{&d.Command, &d.Ready, &d.Setup} {
				all = append(all, Command{"dependency " + d.Name, words, d.Dir})
			}
		}
		for i := range c.Sinks {
			if s := &c.Sinks[i]; s.Container == "" {
				all = append(all, Command{"sink " + s.Name, &s.Command, s.Dir})
			}
		}
		for _, command := range all {
			if len(*command.Words) > 0 && !yield(command) {
				return
			}
		}
	}
}
