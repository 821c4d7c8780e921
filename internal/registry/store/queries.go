package store

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"uuid"
)

// latest is the version number that denotes the newest version.
const latest = -1

// Filter selects versions by their deletion state.
type Filter int8

// Filter values.
const (
	Active      Filter = iota // versions that are not deleted
	WithDeleted               // all versions
	OnlyDeleted
)

func (f Filter) includes(deleted bool) bool { return f == WithDeleted || deleted == (f == OnlyDeleted) }

func (f Filter) passes(v *Version) bool { return f.includes(v.Deleted) }

func subjectNotFound(subject string) error {
	return &Error{CodeSubjectNotFound, fmt.Sprintf("Subject '%s' not found.", subject)}
}

func versionNotFound(number int) error {
	return &Error{CodeVersionNotFound, fmt.Sprintf("Version %d not found.", number)}
}

var schemaNotFound = &Error{CodeSchemaNotFound, "Schema not found"}

// Subjects returns the sorted names of the subjects that start with a prefix. A subject counts as
// deleted if all its versions are.
func (s *State) Subjects(prefix string, filter Filter) []string {
	names := []string{}
	var previous *Version
	for v := range s.matching(prefix) {
		if previous != nil && previous.Subject == v.Subject {
			continue
		}
		previous = v
		if filter.includes(v.Deleted && s.Latest(v.Subject) == nil) {
			names = append(names, v.Subject)
		}
	}
	return names
}

// matching iterates over the versions of all subjects that match prefix, as defined by hasPrefix.
func (s *State) matching(prefix string) iter.Seq[*Version] {
	start := ParseSubject(prefix).String()
	if strings.HasPrefix(prefix, anyContext) {
		start = ""
	}
	return func(yield func(*Version) bool) {
		for v := range s.withPrefix(start) {
			if hasPrefix(v.Subject, prefix) && !yield(v) {
				return
			}
		}
	}
}

// hasPrefix reports whether subject is in the same context as prefix and starts with it. A prefix
// that starts with :*: matches all contexts.
func hasPrefix(subject, prefix string) bool {
	if inAny, ok := strings.CutPrefix(prefix, anyContext); ok {
		return strings.HasPrefix(ParseSubject(subject).Name, inAny)
	}
	at, from := ParseSubject(subject), ParseSubject(prefix)
	return at.Context == from.Context && strings.HasPrefix(at.Name, from.Name)
}

// Has reports whether a subject has versions.
func (s *State) Has(subject string, filter Filter) bool {
	return firstOf(s.newestFirst(subject), filter.passes) != nil
}

// Versions returns the versions of a subject in ascending order.
func (s *State) Versions(subject string, filter Filter) ([]*Version, error) {
	if !s.Has(subject, filter) {
		return nil, subjectNotFound(subject)
	}
	return slices.DeleteFunc(slices.Collect(s.oldestFirst(subject)), func(v *Version) bool { return !filter.includes(v.Deleted) }), nil
}

// Latest returns the newest version of a subject that is not deleted, or nil.
func (s *State) Latest(subject string) *Version {
	return firstOf(s.newestFirst(subject), Active.passes)
}

// findInAnyContext calls find with subject. If that returns nil and the subject is in the default
// context, it tries the subjects of the same name in the other contexts, and returns the first
// result. This lets clients that specify no context find schemas that were copied from another
// registry. All these subjects belong to the same topic, so the same ACLs apply.
func findInAnyContext[T any](s *State, subject string, find func(subject string) *T) *T {
	found := find(subject)
	at := ParseSubject(subject)
	if found != nil || at.Context != DefaultContext || at.Name == "" {
		return found
	}
	for name := range s.contexts.Scan {
		other := Subject{name, at.Name}
		if text := other.String(); name != DefaultContext && ParseSubject(text) == other && s.Has(text, WithDeleted) {
			if found = find(text); found != nil {
				break
			}
		}
	}
	return found
}

// Version returns the version with the given number. The number -1 selects the newest version that
// is not deleted.
func (s *State) Version(subject string, number int, filter Filter) (*Version, error) {
	found := findInAnyContext(s, subject, func(subject string) *Version {
		if number == latest {
			return s.Latest(subject)
		}
		if v := s.version(subject, number); v != nil && filter.includes(v.Deleted) {
			return v
		}
		return nil
	})
	switch {
	case found != nil:
		return found, nil
	case s.Has(subject, filter):
		return nil, versionNotFound(number)
	}
	return nil, subjectNotFound(subject)
}

// All returns the versions of all subjects that start with prefix. If onlyLatest is set, it returns
// only the newest version of each subject.
func (s *State) All(prefix string, filter Filter, onlyLatest bool) []*Version {
	return appendVersions(nil, s.matching(prefix), filter, onlyLatest)
}

// WithSubjects adds the versions of further subjects to a result of All.
func (s *State) WithSubjects(all []*Version, subjects []string, filter Filter, onlyLatest bool) []*Version {
	for _, subject := range subjects {
		all = appendVersions(all, s.oldestFirst(subject), filter, onlyLatest)
	}
	slices.SortFunc(all, compareVersions)
	return slices.Compact(all)
}

func appendVersions(all []*Version, versions iter.Seq[*Version], filter Filter, onlyLatest bool) []*Version {
	for v := range versions {
		switch last := len(all) - 1; {
		case !filter.passes(v):
		case onlyLatest && last >= 0 && all[last].Subject == v.Subject:
			all[last] = v
		default:
			all = append(all, v)
		}
	}
	return all
}

// ByID returns the versions that have a schema ID in subject's context, including deleted ones. If
// subject names a subject and not just a context, that subject's version comes first.
func (s *State) ByID(id int, subject string) ([]*Version, error) {
	found := findInAnyContext(s, subject, func(subject string) *[]*Version {
		at := ParseSubject(subject)
		all := slices.Collect(s.withID(at.Context, id))
		if len(all) == 0 {
			return nil
		}
		if own := slices.IndexFunc(all, func(v *Version) bool { return v.Subject == subject }); own > 0 {
			all = slices.Concat(all[own:own+1], all[:own], all[own+1:])
		}
		if at.Name != "" && all[0].Subject != subject {
			return nil
		}
		return &all
	})
	if at := ParseSubject(subject); found == nil && at.Name != "" && at.Context == DefaultContext {
		return s.ByID(id, "")
	}
	if found == nil {
		return nil, &Error{CodeSchemaNotFound, fmt.Sprintf("Schema %d not found", id)}
	}
	return *found, nil
}

// ByGUID returns the versions with a GUID, including deleted ones, ordered by context and age.
func (s *State) ByGUID(guid uuid.UUID) []*Version { return slices.Collect(s.withGUID(guid)) }

// Contexts returns the sorted names of all contexts.
func (s *State) Contexts() []string {
	names := []string{DefaultContext}
	for name, c := range s.contexts.Scan {
		if c.isKnown && name != DefaultContext {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// DeleteContext deletes a context that has no subjects.
func (s *State) DeleteContext(name string) ([]Record, error) {
	context := Subject{Context: name}
	if firstOf(s.matching(context.String()), nil) != nil {
		return nil, &Error{CodeContextNotEmpty, fmt.Sprintf("The specified context '%s' is not empty.", context)}
	}
	return s.records(key{Kind: kindContext, Context: name}, nil), nil
}

// ReferencedBy returns the versions that refer to v.
func (s *State) ReferencedBy(v *Version, filter Filter) []*Version {
	return slices.Collect(s.referrers(v, filter))
}

// WithProperties returns the newest version of a subject whose metadata has all the given
// properties.
func (s *State) WithProperties(subject string, properties map[string]string, filter Filter) (*Version, error) {
	for v := range s.newestFirst(subject) {
		if !filter.includes(v.Deleted) || v.Metadata == nil {
			continue
		}
		has := true
		for name, value := range properties {
			own, ok := v.Metadata.Properties[name]
			has = has && ok && own == value
		}
		if has {
			return v, nil
		}
	}
	if !s.Has(subject, filter) {
		return nil, subjectNotFound(subject)
	}
	return nil, schemaNotFound
}

// Format returns a version's text in the requested format. Unknown formats are ignored, so that
// newer clients keep working.
func (s *State) Format(v *Version, form string) (string, error) {
	if form == "" {
		return v.Text, nil
	}
	read, err := s.parse(v)
	if err != nil {
		return "", err
	}
	return cmp.Or(read.Format(form), v.Text), nil
}

// Aliased returns the target of subject if it is an alias, and otherwise subject itself.
func (s *State) Aliased(subject string) string {
	if own, _ := s.configs.Get(subject); own != nil && own.Alias != "" {
		return AliasTarget(subject, own.Alias)
	}
	return subject
}
