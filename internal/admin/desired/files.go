package desired

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"odradek/broker/base/yamlfile"
)

// fileBytesMax limits a file, and each schema file that it names.
const fileBytesMax = 64 << 20

// ReadFiles reads YAML files, and the schema files that they name. A directory stands for the YAML
// files in and below it. Only ACLs may be in several files. An error has the file and the line.
func ReadFiles(paths ...string) (*State, error) {
	var names []string
	for _, path := range paths {
		found, err := yamlFiles(path)
		if err != nil || len(found) == 0 {
			return nil, cmp.Or(err, fmt.Errorf("directory %s has no .yaml or .yml file, and no .json file with a section", path))
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	all := &State{}
	for _, name := range slices.Compact(names) {
		s, err := parse(name, func(name string) ([]byte, error) { return yamlfile.ReadFile(name, fileBytesMax) })
		if err != nil {
			return nil, err
		}
		for o, position := range s.positions {
			if first := all.positions[o]; first != "" {
				return nil, fmt.Errorf("%s: %s is already defined at %s", position, o, first)
			}
		}
		all = &State{
			topics: union(all.topics, s.topics), groups: union(all.groups, s.groups), acls: union(all.acls, s.acls),
			quotas: union(all.quotas, s.quotas), schemas: union(all.schemas, s.schemas), positions: union(all.positions, s.positions),
		}
	}
	return all, nil
}

// yamlFiles follows links, because what a missed file declares would be pruned. It skips hidden
// names, such as .github and the ..data of a Kubernetes volume.
func yamlFiles(path string) (names []string, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, err
	}
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		found, err := yamlFiles(filepath.Join(path, entry.Name()))
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		extension := strings.ToLower(filepath.Ext(name))
		return extension != ".yaml" && extension != ".yml" && (extension != ".json" || isOtherJSON(name))
	}), err
}

// isOtherJSON reports whether a file is known to declare nothing, such as a schema. One that is
// unreadable or malformed may be meant to, so it is left for the parser to report.
func isOtherJSON(name string) bool {
	text, err := yamlfile.ReadFile(name, fileBytesMax)
	if err != nil {
		return false
	}
	var fields map[string]json.RawMessage
	malformed := json.Unmarshal(text, &fields) != nil && !json.Valid(text)
	return !slices.ContainsFunc(Sections, func(section string) bool {
		return fields[section] != nil || malformed && bytes.Contains(text, []byte(section))
	})
}

// union may modify a. It is nil only if both maps are.
func union[K comparable, V any](a, b map[K]V) map[K]V {
	if a == nil {
		return b
	}
	maps.Copy(a, b)
	return a
}
