package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// CopyResult lists what Copy has changed at the target, or would change in a dry run.
type CopyResult struct {
	Changes []string `json:"changes"`
	// Problems name what the target still lacks. They don't keep other subjects from being copied.
	Problems []string `json:"problems"`
	// Versions is the number of versions at the source.
	Versions int `json:"versions"`
}

// Copy copies all subjects from one registry to another, with their version numbers, schema IDs and
// configuration. It includes soft-deleted versions, because records may still refer to them. It
// replaces no version at the target, and can be repeated after any failure.
func Copy(ctx context.Context, source, target *Subjects, dryRun bool) (CopyResult, error) {
	c := &copier{source: source, target: target, dryRun: dryRun, modes: map[string]string{}, CopyResult: CopyResult{Changes: []string{}, Problems: []string{}}}
	theirs, err := source.allVersions(ctx)
	if err != nil {
		return c.CopyResult, fmt.Errorf("source: %w", err)
	}
	c.Versions = len(theirs)
	err = c.copyVersions(ctx, theirs)
	subjects := map[string]bool{}
	for _, v := range theirs {
		subjects[v.Subject] = true
	}
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		if err == nil {
			err = c.tolerate("the mode of "+subject, c.endImport(ctx, subject))
		}
		if err == nil {
			err = c.tolerate("the configuration of "+subject, c.copyConfig(ctx, subject))
		}
	}
	if err == nil {
		err = c.tolerate("the global configuration", c.copyConfig(ctx, ""))
	}
	return c.CopyResult, err
}

// storedVersion is a version of a subject, which may be soft-deleted.
type storedVersion struct {
	Registered
	deleted bool
}

func (v storedVersion) String() string {
	return fmt.Sprintf("version %d of %s (ID %d)", v.Version, v.Subject, v.ID)
}

func (v storedVersion) path() string { return fmt.Sprintf("%s/%d", versionsPath(v.Subject), v.Version) }

const withDeleted = "?deleted=true"

// allVersions returns the versions of all subjects in the order of their IDs, in which a schema
// normally follows those that it refers to.
func (s *Subjects) allVersions(ctx context.Context) (all []storedVersion, err error) {
	var names []string
	if err := s.call(ctx, http.MethodGet, "/subjects"+withDeleted, "", &names); err != nil {
		return nil, err
	}
	for _, name := range names {
		var numbers []int
		active, err := s.Versions(ctx, name)
		if err == nil || IsNotFound(err) {
			err = s.call(ctx, http.MethodGet, versionsPath(name)+withDeleted, "", &numbers)
		}
		if err != nil {
			return nil, fmt.Errorf("subject %s: %w", name, err)
		}
		for _, number := range numbers {
			v := storedVersion{Registered{Subject: name, Version: number}, !slices.Contains(active, number)}
			if v.Registered, err = s.fetch(ctx, http.MethodGet, v.path()+withDeleted, ""); err != nil {
				return nil, fmt.Errorf("version %d of %s: %w", number, name, err)
			}
			v.Subject = name
			all = append(all, v)
		}
	}
	slices.SortStableFunc(all, func(a, b storedVersion) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

// copier holds the state of one Copy.
type copier struct {
	CopyResult
	source, target *Subjects
	dryRun         bool
	// modes holds the earlier mode of each subject that this copy has put into the mode IMPORT.
	modes map[string]string
}

// tolerate records a registry's rejection of one item as a problem. It returns any other error.
func (c *copier) tolerate(item any, err error) error {
	if !errors.As(err, new(*RegistryError)) {
		return err
	}
	c.Problems = append(c.Problems, fmt.Sprintf("%v: %v", item, err))
	return nil
}

// send sends a request that changes the target, unless this is a dry run.
func (c *copier) send(ctx context.Context, method, path, body string) error {
	if c.dryRun {
		return nil
	}
	return c.target.call(ctx, method, path, body, new(any))
}

// change is like send, and records the change.
func (c *copier) change(ctx context.Context, description, method, path, body string) error {
	err := c.send(ctx, method, path, body)
	if err == nil {
		c.Changes = append(c.Changes, description)
	}
	return err
}

func (c *copier) copyVersions(ctx context.Context, theirs []storedVersion) error {
	ours, err := c.target.allVersions(ctx)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	existing := map[string]storedVersion{}
	for _, v := range ours {
		existing[v.path()] = v
	}
	var missing, stale []storedVersion
	for _, v := range theirs {
		own, exists := existing[v.path()]
		if !exists {
			missing = append(missing, v)
			continue
		}
		switch same, err := c.isSame(ctx, v, own); {
		case err != nil:
			return fmt.Errorf("target: %v: %w", v, err)
		case !same:
			c.Problems = append(c.Problems, fmt.Sprintf("%v: the target has another schema or ID (%d) as this version", v, own.ID))
		case own.deleted && !v.deleted:
			c.Problems = append(c.Problems, fmt.Sprintf("%v: it is deleted at the target", v))
		case v.deleted && !own.deleted:
			stale = append(stale, v)
		}
	}
	imported, err := c.applyAll(missing, func(v storedVersion) error { return c.importVersion(ctx, v) })
	if err != nil {
		return err
	}
	stale = append(stale, slices.DeleteFunc(imported, func(v storedVersion) bool { return !v.deleted })...)
	_, err = c.applyAll(stale, func(v storedVersion) error {
		return c.change(ctx, fmt.Sprint("soft-delete ", v), http.MethodDelete, v.path(), "")
	})
	return err
}

// isSame reports whether the target's version has the source's ID and schema. Registries format
// schemas differently, so the target decides about texts that differ.
func (c *copier) isSame(ctx context.Context, theirs, ours storedVersion) (bool, error) {
	if theirs.ID != ours.ID || reflect.DeepEqual(theirs.Definition, ours.Definition) {
		return theirs.ID == ours.ID, nil
	}
	query := Registered{Definition: theirs.Definition, Metadata: theirs.Metadata, RuleSet: theirs.RuleSet}
	found, err := c.target.fetch(ctx, http.MethodPost, "/subjects/"+url.PathEscape(theirs.Subject)+withDeleted, requestBody(query))
	if errors.As(err, new(*RegistryError)) {
		return false, nil
	}
	return found.ID == theirs.ID, err
}

// applyAll calls apply for each version, and returns those for which it succeeded. References impose an
// order, so it repeats the rejected ones for as long as others succeed.
func (c *copier) applyAll(pending []storedVersion, apply func(storedVersion) error) (done []storedVersion, err error) {
	for known := len(c.Problems); ; c.Problems = c.Problems[:known] {
		var rejected []storedVersion
		for _, v := range pending {
			err := apply(v)
			if err == nil {
				done = append(done, v)
				continue
			}
			if err := c.tolerate(v, err); err != nil {
				return done, fmt.Errorf("target: %v: %w", v, err)
			}
			rejected = append(rejected, v)
		}
		if len(rejected) == len(pending) {
			return done, nil
		}
		pending = rejected
	}
}

const importMode = "IMPORT"

func modePath(subject string) string { return "/mode/" + url.PathEscape(subject) }

// mode returns a subject's own mode, or "" if it inherits one.
func (s *Subjects) mode(ctx context.Context, subject string) (string, error) {
	var own struct{ Mode string }
	if err := s.call(ctx, http.MethodGet, modePath(subject), "", &own); !IsNotFound(err) {
		return own.Mode, err
	}
	return "", nil
}

func (c *copier) setMode(ctx context.Context, subject, mode string) error {
	if mode == "" {
		return c.send(ctx, http.MethodDelete, modePath(subject), "")
	}
	// Without force, IMPORT needs an empty subject, and erases its soft-deleted versions.
	return c.send(ctx, http.MethodPut, modePath(subject)+"?force=true", requestBody(map[string]string{"mode": mode}))
}

func (c *copier) importVersion(ctx context.Context, v storedVersion) error {
	if _, started := c.modes[v.Subject]; !started {
		earlier, err := c.target.mode(ctx, v.Subject)
		if err == nil {
			err = c.setMode(ctx, v.Subject, importMode)
		}
		if err != nil {
			return err
		}
		c.modes[v.Subject] = strings.TrimSuffix(earlier, importMode)
	}
	body := v.Registered
	body.Subject = ""
	return c.change(ctx, fmt.Sprint("import ", v), http.MethodPost, versionsPath(v.Subject), requestBody(body))
}

// endImport lets a subject accept new schemas again, also after an earlier copy was interrupted.
func (c *copier) endImport(ctx context.Context, subject string) error {
	if mode, err := c.target.mode(ctx, subject); mode != importMode {
		return err
	}
	return c.setMode(ctx, subject, c.modes[subject])
}

// copyConfig sets the keys of a subject's configuration that differ at the target. The empty subject
// stands for the global configuration.
func (c *copier) copyConfig(ctx context.Context, subject string) error {
	path := strings.TrimSuffix("/config/"+url.PathEscape(subject), "/")
	var theirs, ours map[string]any
	if err := c.source.call(ctx, http.MethodGet, path, "", &theirs); err != nil && !IsNotFound(err) {
		return fmt.Errorf("source: %w", err)
	}
	if err := c.target.call(ctx, http.MethodGet, path, "", &ours); err != nil && !IsNotFound(err) {
		return fmt.Errorf("target: %w", err)
	}
	maps.DeleteFunc(theirs, func(key string, value any) bool { return reflect.DeepEqual(ours[key], value) })
	if len(theirs) == 0 {
		return nil
	}
	if level, found := theirs["compatibilityLevel"]; found { // requests name it differently
		delete(theirs, "compatibilityLevel")
		theirs["compatibility"] = level
	}
	body := requestBody(theirs)
	return c.change(ctx, fmt.Sprintf("configure %s with %s", cmp.Or(subject, "the registry"), body), http.MethodPut, path, body)
}
