// Package clusterfiles reads the files of a user's cluster for `odradek sim cluster`.
//
// It takes only the keys that it lists, whose values are numbers, booleans and fixed words. No secret can
// therefore reach the output or a plan. It names every other key in a note.
package clusterfiles

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim/durability"
)

// Read returns the cluster that the files describe.
func Read(files durability.Files) (*durability.Cluster, error) {
	r := reader{files: files}
	for _, step := range []func() error{r.readServer, r.readTopics, r.chooseShape, r.readProducer} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	r.applyDefaults()
	r.classify()
	r.cluster.Notes = append(r.cluster.Notes, r.omissions...)
	return &r.cluster, nil
}

type reader struct {
	files    durability.Files
	server   properties
	values   map[string]string // the validated values of the server's simulated keys
	topics   []topic
	producer durability.Producer
	cluster  durability.Cluster
	// omissions are the notes that follow those about what is simulated.
	omissions []durability.Note
}

func (r *reader) note(label, text string) {
	r.cluster.Notes = append(r.cluster.Notes, durability.Note{Label: label + ":", Text: text})
}

// omit lists keys that are left out.
func (r *reader) omit(file, reason string, keys []string) {
	if len(keys) > 0 {
		text := fmt.Sprintf("from %s, %s: %s", file, reason, strings.Join(slices.Compact(slices.Sorted(slices.Values(keys))), ", "))
		r.omissions = append(r.omissions, durability.Note{Label: "left out:", Text: text})
	}
}

// properties are the settings of a file.
type properties struct {
	all   []config.Property
	names map[string]string // how the output may refer to each key
}

// readProperties rejects a file in which isKnown recognizes no key, because it is probably another file,
// and the defaults would be tested in its place.
func readProperties(file, what string, isKnown func(key string) bool) (properties, error) {
	all, err := cmdutil.ReadProperties(file)
	if len(all) > 0 && !slices.ContainsFunc(all, func(p config.Property) bool { return isKnown(p.Key) }) {
		err = fmt.Errorf("%s has no setting of a %s", file, what)
	}
	return properties{all, config.ShownKeys(all)}, err
}

// get returns the last setting of one of the keys, without surrounding space.
func (f properties) get(keys ...string) (_ config.Property, isSet bool) {
	for _, p := range slices.Backward(f.all) {
		if slices.Contains(keys, p.Key) {
			p.Value = strings.TrimSpace(p.Value)
			return p, true
		}
	}
	return config.Property{}, false
}

func (f properties) isFalse(key string) bool {
	p, _ := f.get(key)
	return strings.EqualFold(p.Value, "false")
}

// keys returns the names of the keys that match.
func (f properties) keys(matches func(key string) bool) (names []string) {
	for key, name := range f.names {
		if matches(key) {
			names = append(names, name)
		}
	}
	return names
}

func pairs(settings map[string]string) (all []string) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, key+"="+settings[key])
	}
	return all
}
