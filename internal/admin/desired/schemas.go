package desired

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"odradek/internal/admin/serde"
)

// subject is the current schema of a subject. A reference with the version 0 follows the other
// subject, so that a file does not depend on the version numbers of one registry.
type subject struct {
	serde.Definition
	compatibility string // "" if it is inherited, or not managed
	hasContract   bool   // the registry has metadata or rules for the schema
}

func (c Cluster) readSubjects(ctx context.Context) (map[string]subject, error) {
	names, err := c.Registry.Names(ctx)
	if err != nil {
		return nil, err
	}
	subjects, versions := map[string]subject{}, map[string]int{}
	for _, name := range names {
		latest, err := c.Registry.Get(ctx, name, serde.Latest)
		s := subject{Definition: latest.Definition, hasContract: len(latest.Metadata)+len(latest.RuleSet) > 0}
		if err == nil {
			s.compatibility, err = c.Registry.Compatibility(ctx, name)
		}
		if err != nil {
			return nil, fmt.Errorf("subject %s: %w", name, err)
		}
		subjects[name], versions[name] = s, latest.Version
	}
	for name, s := range subjects {
		for i, ref := range s.References {
			if ref.Version == versions[ref.SubjectFrom(name)] {
				s.References[i].Version = 0
			}
		}
	}
	return subjects, nil
}

// dependencyOrder returns the names of subjects, each after those that it refers to.
func dependencyOrder(subjects map[string]subject) (order []string) {
	seen := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if s, ok := subjects[name]; ok && !seen[name] {
			seen[name] = true
			for _, ref := range s.References {
				visit(ref.SubjectFrom(name))
			}
			order = append(order, name)
		}
	}
	for _, name := range sortedKeys(subjects) {
		visit(name)
	}
	return order
}

// schemaVersions maps a subject to the version that has the file's schema, or to 0 until that is
// registered.
type schemaVersions map[string]int

func (p *planner) planSchemas(ctx context.Context) error {
	versions := schemaVersions{}
	for _, name := range dependencyOrder(p.want.schemas) {
		o := object{"schema", name}
		if err := p.planSubject(ctx, o, versions); errors.As(err, new(*serde.RegistryError)) {
			p.problem(o, "%v", err)
		} else if err != nil {
			return fmt.Errorf("subject %s: %w", name, err)
		}
	}
	if p.prunes(Schemas) {
		return p.pruneSubjects(ctx)
	}
	return nil
}

// resolve returns a subject's schema with a version for each reference. pending is set if it refers
// to a version that the plan has yet to register.
func (p *planner) resolve(ctx context.Context, name string, versions schemaVersions) (d serde.Definition, pending bool, err error) {
	d = p.want.schemas[name].Definition
	d.References = slices.Clone(d.References)
	for i, ref := range d.References {
		version, isListed := versions[ref.SubjectFrom(name)]
		if !isListed || ref.Version != 0 {
			found, err := p.Registry.Get(ctx, ref.SubjectFrom(name), cmp.Or(ref.Version, serde.Latest))
			if awaited := isListed && version == 0 && serde.IsNotFound(err); err != nil && !awaited {
				return d, false, fmt.Errorf("reference %s: %w", ref.Name, err)
			}
			version = found.Version
		}
		d.References[i].Version, pending = version, pending || version == 0
	}
	return d, pending, nil
}

func (p *planner) planSubject(ctx context.Context, o object, versions schemaVersions) error {
	oldLevel, levelChanges, err := p.planCompatibility(ctx, o)
	if err != nil {
		return err
	}
	latest, err := p.Registry.Get(ctx, o.name, serde.Latest)
	if err != nil && !serde.IsNotFound(err) {
		return err
	}
	d, pending, err := p.resolve(ctx, o.name, versions)
	if err != nil {
		return err
	}
	if pending {
		p.note(o, "not validated until its references are registered")
		p.register(o, latest.Version, versions, oldLevel)
		return nil
	}
	found, err := p.Registry.LookUp(ctx, o.name, d)
	if err != nil && !serde.IsNotFound(err) {
		return err
	}
	// A lookup in the default context falls back to the subjects of that name in other contexts.
	if isForeign := strings.HasSuffix(found.Subject, ":"+o.name); found.Version > 0 && !isForeign {
		if versions[o.name] = found.Version; found.Version != latest.Version && !reflect.DeepEqual(found.Definition, latest.Definition) {
			p.reportSuperseded(o, found.Version, latest.Version)
		}
		return nil
	}
	reasons, err := p.Registry.Check(ctx, o.name, d)
	switch {
	case err != nil:
		return err
	case levelChanges && latest.Version > 0:
		p.note(o, "not validated until its compatibility level is changed")
	case len(reasons) > 0:
		p.problem(o, "the registry would reject it: %s", strings.Join(reasons, "; "))
	}
	p.register(o, latest.Version, versions, oldLevel)
	return nil
}

// reportSuperseded reports drift that a plan can't remove: registering an old version again does not
// make it the latest, and producers may depend on the later ones.
func (p *planner) reportSuperseded(o object, version, latest int) {
	err := fmt.Errorf("the file has version %d, but the latest is %d, which apply does not undo: put the latest in the file (odradek schema get), "+
		"or delete the later versions in the registry (DELETE /subjects/SUBJECT/versions/%[2]d)", version, latest)
	p.add("update", o, []string{err.Error()}, func(context.Context) error { return err })
	if !p.DryRun {
		p.problem(o, "%v", err)
	}
}

// register plans a new version. If that fails, it restores oldLevel, the compatibility level that
// the preceding step has replaced. An inherited level can't be restored without deleting the rest of
// the subject's configuration.
func (p *planner) register(o object, latest int, versions schemaVersions, oldLevel string) {
	action, detail := "create", "type: "+p.want.schemas[o.name].Type
	if latest > 0 {
		action, detail = "update", fmt.Sprint("a new version after version ", latest)
	}
	versions[o.name] = 0
	p.add(action, o, []string{detail}, func(ctx context.Context) error {
		d, _, err := p.resolve(ctx, o.name, versions)
		if err != nil {
			return err
		}
		registered, err := p.Registry.Register(ctx, o.name, d)
		versions[o.name] = registered.Version
		return err
	})
	if oldLevel != "" {
		p.plan.steps[len(p.plan.steps)-1].undoPrevious = func(ctx context.Context) error { return p.Registry.SetCompatibility(ctx, o.name, oldLevel) }
	}
}

func (p *planner) planCompatibility(ctx context.Context, o object) (replaced string, changes bool, err error) {
	want := p.want.schemas[o.name].compatibility
	if want == "" {
		return "", false, nil
	}
	have, err := p.Registry.Compatibility(ctx, o.name)
	if err != nil || have == want {
		return "", false, err
	}
	p.add("update", o, []string{"compatibility: " + cmp.Or(have, "(default)") + " -> " + want}, func(ctx context.Context) error {
		return p.Registry.SetCompatibility(ctx, o.name, want)
	})
	return have, true, nil
}

// pruneSubjects deletes each unlisted subject before those that it refers to, and keeps those that a
// remaining subject refers to.
func (p *planner) pruneSubjects(ctx context.Context) error {
	all, err := p.readSubjects(ctx)
	if err != nil {
		return err
	}
	for name, s := range p.want.schemas {
		s.References = slices.Concat(s.References, all[name].References)
		all[name] = s
	}
	referrers := map[string]string{}
	for _, name := range slices.Backward(dependencyOrder(all)) {
		switch _, isListed := p.want.schemas[name]; {
		case isListed, !p.covers(name):
		case referrers[name] != "":
			p.note(object{"schema", name}, "not deleted, because %s refers to it", referrers[name])
		default:
			p.add("delete", object{"schema", name}, nil, func(ctx context.Context) error { return p.Registry.Delete(ctx, name) })
			continue
		}
		for _, ref := range all[name].References {
			referrers[ref.SubjectFrom(name)] = name
		}
	}
	return nil
}
