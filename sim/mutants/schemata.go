package mutants

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"odradek/sim/edits"
	"odradek/sim/guest"
	"odradek/sim/mutants/internal/mutate"
)

// schemata holds many mutants in one program, which is built only once. Each changed function is
// added next to the original, and an environment variable selects a process's mutant, if any.
// (Untch, Offutt and Harrold, "Mutation Analysis Using Mutant Schemata", 1993.)
type schemata struct {
	root    string
	members []Mutant
	files   map[string]*schemaFile
	timed   bool // the environment variable also gives the time at which the mutant is removed (timed.go)
}

// schemaFile is a source file and the code that schemata adds to it.
type schemaFile struct {
	source    *sourceFile
	entries   map[string][]int // by function: the numbers of the mutants that change it
	functions []string         // the changed functions
}

// schemataMax limits the number of mutants, because selected writes their numbers with three
// digits.
const schemataMax = 999

// selected returns the environment variable that selects a mutant by number; 0 selects none. Its
// length is constant, so that memory has the same layout for all mutants.
func selected(number int) string { return fmt.Sprintf("%s=%03d", selectedKey, number) }

const selectedKey = "ODRADEK_MUTANT"

func newSchemata(root string) *schemata {
	return &schemata{root: root, files: map[string]*schemaFile{}}
}

// add adds a mutant and returns true if it only changes function bodies in the broker or the
// mirror. Any other mutant needs its own program, because only brokers and the operator of a
// migration report which changed functions they run. It returns edits.ErrStale, or the error of a
// source file that does not parse.
func (s *schemata) add(m Mutant) (bool, error) {
	elsewhere := func(e edits.Edit) bool {
		in := func(dir string) bool { return strings.HasPrefix(e.File, dir) }
		inBroker := in("broker/") && !in("broker/base/") && !in("broker/protocol/") && !in("broker/tier/restore/")
		return !inBroker && !inMirror(e) && !slices.Contains(assertionsOff, e)
	}
	if len(s.members) == schemataMax || slices.ContainsFunc(m.Edits, elsewhere) {
		return false, nil
	}
	texts, err := edits.Apply(s.root, m.Edits)
	if err != nil {
		return false, fmt.Errorf("%s: %w", m.Name, err)
	}
	changes := map[string][]*sourceFunction{}
	for name, text := range texts {
		file, err := s.file(name)
		if err != nil {
			return false, err
		}
		changed, err := parseSource(name, text)
		if err != nil {
			return false, fmt.Errorf("%s: %w", m.Name, err)
		}
		functions, ok := file.source.changedIn(changed)
		if !ok {
			return false, nil
		}
		changes[name] = functions
	}
	s.members = append(s.members, m)
	number := len(s.members)
	for name, functions := range changes {
		file := s.files[name]
		for _, f := range functions {
			file.entries[f.key()] = append(file.entries[f.key()], number)
			file.functions = append(file.functions, f.renamed(number))
		}
	}
	return true, nil
}

func (s *schemata) file(name string) (*schemaFile, error) {
	if file := s.files[name]; file != nil {
		return file, nil
	}
	text, err := os.ReadFile(filepath.Join(s.root, name))
	if err != nil {
		return nil, err
	}
	source, err := parseSource(name, string(text))
	if err != nil {
		return nil, err
	}
	file := &schemaFile{source: source, entries: map[string][]int{}}
	s.files[name] = file
	return file, nil
}

// texts returns the files with all mutants and the selector package, keyed by path relative to the
// root.
func (s *schemata) texts() map[string]string {
	var names []string
	for _, m := range s.members {
		names = append(names, m.Name)
	}
	texts := map[string]string{selectorFile: selector(names, s.timed)}
	for name, file := range s.files {
		if len(file.functions) > 0 {
			texts[name] = file.text()
		}
	}
	return texts
}

func (f *schemaFile) text() string {
	inserts := map[int]string{f.source.afterPackage: fmt.Sprintf("; import %s %q", selectorName, mutate.SelectorPath)}
	for _, key := range slices.Sorted(maps.Keys(f.entries)) {
		f.source.functions[key].choose(f.entries[key], inserts)
	}
	var b strings.Builder
	last := 0
	for _, at := range slices.Sorted(maps.Keys(inserts)) {
		b.WriteString(f.source.text[last:at])
		b.WriteString(inserts[at])
		last = at
	}
	b.WriteString(f.source.text[last:])
	for _, function := range f.functions {
		b.WriteString("\n" + function + "\n")
	}
	return b.String()
}

// The extra package of a build with schemata.
const (
	selectorFile = mutate.SelectorDir + "/selector.go"
	selectorName = mutate.SelectorName
)

// selector generates the selector package. A process reports names[n-1] the first time that it
// checks whether mutant n is enabled, so a run without mutants shows which ones it reaches. Clients
// other than the migrator do not report, because their output is a history.
func selector(names []string, timed bool) string {
	var b strings.Builder
	roles := []string{guest.RoleBroker, guest.RoleRecover, guest.RoleMigrator}
	err := selectorText.Execute(&b, map[string]any{"Names": names, "Key": selectedKey, "Event": guest.EventChanged, "Roles": roles, "Timed": timed})
	if err != nil {
		panic("mutants: " + err.Error()) // the template is a constant
	}
	return b.String()
}

var selectorText = template.Must(template.New("").Parse(`package selector

import ("os"; "strconv"; "strings"{{if .Timed}}; "unsafe"{{end}})

var (
	own, _ = strconv.Atoi(os.Getenv({{printf "%q" .Key}}){{if .Timed}}[:3]{{end}})
	tells  = len(os.Args) > 1 && (false {{range .Roles}}|| hasRole({{printf "%q" .}}) {{end}})
	told   [{{len .Names}} + 1]bool
	names  = [...]string{"", {{range .Names}}{{printf "%q" .}}, {{end}} }
)

func hasRole(role string) bool { return strings.HasPrefix(os.Args[1], "{\"role\":\""+role+"\"") }

func Is(number int) bool {
	if !told[number] { tell(number) }
	return number == own{{if .Timed}} && elapsedMs() < untilMs{{end}}
}
{{if .Timed}}
var untilMs, _ = strconv.ParseInt(os.Getenv({{printf "%q" .Key}})[3:], 10, 64)

//go:wasmimport wasi_snapshot_preview1 clock_time_get
//go:noescape
func clockTimeGet(id uint32, precision uint64, ns unsafe.Pointer) uint32

// A node's monotonic clock, which has the ID 1, starts at one second.
func elapsedMs() int64 {
	var ns int64
	clockTimeGet(1, 0, unsafe.Pointer(&ns))
	return ns/1e6 - 1000
}
{{end}}
func tell(number int) {
	told[number] = true
	if tells { os.Stdout.WriteString(` + "`" + `{"event":"{{.Event}}","leader":-1,"point":"` + "`" + ` + names[number] + "\"}\n") }
}
`))
