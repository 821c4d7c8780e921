package chaos

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Placeholders holds the values of the placeholders in an instance's arguments and environment. They
// let one description of the services work in a simulation and on real processes, where addresses
// are chosen at run time.
type Placeholders struct {
	Bootstrap string // {bootstrap}: the brokers' addresses, separated by commas
	Instance  string // {instance}: the instance's name
	Dir       string // {dir}: a directory of the instance that survives its restarts
	Port      string // {port}: the port on which the instance should listen
	// Address returns {address:NAME}: the HOST:PORT that reaches {port} of a service or an instance.
	Address func(name string) string
}

var placeholder = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\{(bootstrap|instance|dir|port|address:[^{}\s]+)\}`)
})

// Expand replaces the placeholders in text. Other braces, such as those of JSON, are kept.
func (p Placeholders) Expand(text string) string {
	values := map[string]string{"{bootstrap}": p.Bootstrap, "{instance}": p.Instance, "{dir}": p.Dir, "{port}": p.Port}
	return placeholder().ReplaceAllStringFunc(text, func(match string) string {
		if name, ok := strings.CutPrefix(match, "{address:"); ok {
			return p.Address(strings.TrimSuffix(name, "}"))
		}
		return values[match]
	})
}

// Apply returns a copy of a service, with the placeholders in its arguments and environment replaced.
func (p Placeholders) Apply(s Service) Service {
	s.Args, s.Env = slices.Clone(s.Args), maps.Clone(s.Env)
	for i, arg := range s.Args {
		s.Args[i] = p.Expand(arg)
	}
	for name, value := range s.Env {
		s.Env[name] = p.Expand(value)
	}
	return s
}

// BootstrapVariables are the environment variables in which an instance finds {bootstrap}. They are
// the names that programs and frameworks commonly read.
var BootstrapVariables = []string{"KAFKA_BOOTSTRAP_SERVERS", "BOOTSTRAP_SERVERS", "KAFKA_BROKERS", "SPRING_KAFKA_BOOTSTRAP_SERVERS"}
