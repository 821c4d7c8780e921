package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	// Notes name what was left alone on purpose.
	Notes []string `json:"notes,omitempty"`
	// Versions is the number of versions at the source.
	Versions int `json:"versions"`
}

// Copy copies all subjects from one registry to another, with their version numbers, schema IDs,
// configuration and modes. It includes soft-deleted versions, because records may still refer to them. It
// replaces no version at the target, changes nothing for subjects that only the target has, and can be
// repeated after any failure.
func Copy(ctx context.Context, source, target *Subjects, dryRun bool) (CopyResult, error) {
	c := &copier{source: source, target: target, dryRun: dryRun, modes: map[string]string{}, CopyResult: CopyResult{Changes: []string{}, Problems: []string{}}}
	theirs, err := source.allVersions(ctx)
	if err != nil {
		return c.CopyResult, fmt.Errorf("source: %w", err)
	}
	c.Versions = len(theirs)
	ours, err := target.allVersions(ctx)
	if err != nil {
		return c.CopyResult, fmt.Errorf("target: %w", err)
	}
	c.findExtras(theirs, ours)
	err = c.copyVersions(ctx, theirs, ours)
	if err == nil {
		err = c.copySettings(ctx, theirs)
	}
	if err == nil && len(c.Problems) == 0 && (!dryRun || len(c.Changes) == 0) {
		err = c.verifyIDs(ctx, theirs)
	}
	return c.CopyResult, err
}

// storedVersion is a version of a subject, which may be soft-deleted.
type storedVersion struct {
	Registered
	GUID    string `json:"guid"` // empty if the registry shows none
	deleted bool
	aliased bool // its subject is an alias, so requests for the subject reach another one
}

func (v storedVersion) String() string {
	return fmt.Sprintf("version %d of %s (ID %d)", v.Version, v.Subject, v.ID)
}

func (v storedVersion) path() string { return versionPath(v.Subject, v.Version) }

func versionPath(subject string, number int) string {
	return fmt.Sprintf("%s/%d", versionsPath(subject), number)
}

// qualifiedID returns the ID with its context, because each context has its own IDs.
func (v storedVersion) qualifiedID() string { return fmt.Sprint(contextOf(v.Subject), v.ID) }

func (s *Subjects) stored(ctx context.Context, subject string, number int) (v storedVersion, err error) {
	err = s.call(ctx, http.MethodGet, versionPath(subject, number)+withDeleted, "", &v)
	v.Subject, v.Type = subject, cmp.Or(v.Type, "AVRO")
	return v, err
}

const withDeleted = "?deleted=true"

// allVersions returns the versions of all subjects in the order of their IDs, in which a schema
// normally follows those that it refers to.
func (s *Subjects) allVersions(ctx context.Context) (all []storedVersion, err error) {
	var names []string
	if err := s.call(ctx, http.MethodGet, "/subjects"+withDeleted, "", &names); err != nil {
		return nil, err
	}
	for _, name := range names {
		list := s.versionsOf
		if alias, err := s.isAlias(ctx, name); err != nil {
			return nil, fmt.Errorf("subject %s: %w", name, err)
		} else if alias {
			list = s.versionsOfAlias
		}
		versions, err := list(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("subject %s: %w", name, err)
		}
		all = append(all, versions...)
	}
	slices.SortStableFunc(all, func(a, b storedVersion) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

func (s *Subjects) versionsOf(ctx context.Context, subject string) (all []storedVersion, err error) {
	var numbers []int
	active, err := s.Versions(ctx, subject)
	if err == nil || IsNotFound(err) {
		err = s.call(ctx, http.MethodGet, versionsPath(subject)+withDeleted, "", &numbers)
	}
	if err != nil {
		return nil, err
	}
	for _, number := range numbers {
		v, err := s.stored(ctx, subject, number)
		if err != nil {
			return nil, fmt.Errorf("version %d: %w", number, err)
		}
		v.deleted = !slices.Contains(active, number)
		all = append(all, v)
	}
	return all, nil
}

// versionsOfAlias returns the versions that a subject had before it became an alias. Records still
// refer to their IDs, but only the list of schemas shows them.
func (s *Subjects) versionsOfAlias(ctx context.Context, subject string) ([]storedVersion, error) {
	active, err := s.listSchemas(ctx, subject, false)
	if err != nil {
		return nil, err
	}
	all, err := s.listSchemas(ctx, subject, true)
	for i, v := range all {
		all[i].Type, all[i].aliased = cmp.Or(v.Type, "AVRO"), true
		all[i].deleted = !slices.ContainsFunc(active, func(other storedVersion) bool { return other.Version == v.Version })
	}
	return all, err
}

func (s *Subjects) listSchemas(ctx context.Context, subject string, deleted bool) (all []storedVersion, err error) {
	for listed := map[string]bool{}; ; {
		var page []storedVersion
		offset := len(listed)
		path := fmt.Sprintf("/schemas?subjectPrefix=%s&deleted=%t&offset=%d&limit=%d", url.QueryEscape(subject), deleted, offset, pageSize)
		if err := s.call(ctx, http.MethodGet, path, "", &page); err != nil {
			return nil, err
		}
		for _, v := range page {
			if v.Subject == subject && !listed[v.path()] {
				all = append(all, v)
			}
			listed[v.path()] = true
		}
		if len(listed) < offset+pageSize {
			return all, nil
		}
	}
}

// pageSize is the number of schemas that are listed per request.
const pageSize = 100

// copier holds the state of one Copy.
type copier struct {
	CopyResult
	source, target *Subjects
	dryRun         bool
	// modes holds the earlier mode of each subject that this copy has put into the mode IMPORT.
	modes map[string]string
	// foreign holds the subjects that only the target has.
	foreign map[string]bool
	// perSubject means that the settings which subjects inherit are left alone. Each copied subject
	// gets those that are in effect for it instead.
	perSubject bool
}

// findExtras finds the foreign subjects, and reports the active versions of other subjects that only
// the target has.
func (c *copier) findExtras(theirs, ours []storedVersion) {
	subjects, paths := map[string]bool{}, map[string]bool{}
	for _, v := range theirs {
		subjects[v.Subject], paths[v.path()] = true, true
	}
	c.foreign = map[string]bool{}
	for _, v := range ours {
		if !subjects[v.Subject] {
			c.foreign[v.Subject] = true
		} else if !paths[v.path()] && !v.deleted {
			c.Problems = append(c.Problems, fmt.Sprintf("%v: only the target has it", v))
		}
	}
}

// tolerate records a registry's rejection of one item as a problem. It returns any other error.
func (c *copier) tolerate(item any, err error) error {
	if _, ok := errors.AsType[*RegistryError](err); !ok && !errors.Is(err, errAlias) {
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

func (c *copier) copyVersions(ctx context.Context, theirs, ours []storedVersion) error {
	existing, byID := map[string]storedVersion{}, map[string]storedVersion{}
	for _, v := range ours {
		existing[v.path()], byID[v.qualifiedID()] = v, v
	}
	var missing, stale []storedVersion
	different := map[string]bool{} // by path
	for _, v := range theirs {
		own, exists := existing[v.path()]
		if !exists {
			var taken bool
			if own, taken = byID[v.qualifiedID()]; !taken {
				missing = append(missing, v)
				continue
			}
		}
		switch same, err := c.isSame(ctx, v, own); {
		case err != nil:
			return fmt.Errorf("target: %v: %w", v, err)
		case !same:
			different[v.path()] = true
			c.Problems = append(c.Problems, fmt.Sprintf("%v: the target has another schema or ID as %v", v, own))
		case !exists:
			missing = append(missing, v)
		case own.deleted && !v.deleted:
			c.Problems = append(c.Problems, fmt.Sprintf("%v: it is deleted at the target", v))
		case v.deleted && !own.deleted:
			stale = append(stale, v)
		}
		if exists && !different[v.path()] {
			c.compareGUIDs(v, own)
		}
	}
	c.addReferrers(different, theirs)
	missing = slices.DeleteFunc(missing, func(v storedVersion) bool { return different[v.path()] })
	imported, err := c.applyAll(missing, func(v storedVersion) error { return c.importVersion(ctx, v) })
	if err != nil {
		return err
	}
	for _, v := range imported {
		if c.dryRun {
			break
		}
		own, err := c.target.stored(ctx, v.Subject, v.Version)
		if err := c.tolerate(v, err); err != nil {
			return fmt.Errorf("target: %v: %w", v, err)
		}
		c.compareGUIDs(v, own)
	}
	stale = append(stale, slices.DeleteFunc(imported, func(v storedVersion) bool { return !v.deleted })...)
	_, err = c.applyAll(stale, func(v storedVersion) error {
		if err := c.startImport(ctx, v.Subject); err != nil {
			return err
		}
		return c.change(ctx, fmt.Sprint("soft-delete ", v), http.MethodDelete, v.path(), "")
	})
	return err
}

// verifyIDs reports the versions that the target does not return for their ID, which is how
// consumers request them.
func (c *copier) verifyIDs(ctx context.Context, versions []storedVersion) error {
	for _, v := range versions {
		path := fmt.Sprintf("/schemas/ids/%d?subject=%s", v.ID, url.QueryEscape(cmp.Or(contextOf(v.Subject), ":.:")))
		if err := c.tolerate(v, c.target.call(ctx, http.MethodGet, path, "", new(any))); err != nil {
			return fmt.Errorf("target: %v: %w", v, err)
		}
	}
	return nil
}

// compareGUIDs reports a copy that has another GUID, because records may name their schema by it.
func (c *copier) compareGUIDs(theirs, ours storedVersion) {
	if theirs.GUID != "" && ours.GUID != "" && theirs.GUID != ours.GUID {
		c.Problems = append(c.Problems, fmt.Sprintf("%v: its GUID is %s at the source, but %s at the target", theirs, theirs.GUID, ours.GUID))
	}
}

// addReferrers adds to different, and reports, the versions that refer to one in it, directly or not.
// They would have another meaning at the target.
func (c *copier) addReferrers(different map[string]bool, all []storedVersion) {
	for known := 0; known < len(different); {
		known = len(different)
		for _, v := range all {
			for _, r := range v.References {
				if subject := r.SubjectFrom(v.Subject); different[versionPath(subject, r.Version)] && !different[v.path()] {
					different[v.path()] = true
					c.Problems = append(c.Problems, fmt.Sprintf("%v: it refers to version %d of %s, which differs at the target", v, r.Version, subject))
				}
			}
		}
	}
}

// isSame reports whether the target's version has the source's ID and schema. Registries format
// schemas differently, so the target decides about texts that differ.
func (c *copier) isSame(ctx context.Context, theirs, ours storedVersion) (bool, error) {
	query := Registered{Definition: theirs.Definition, Metadata: theirs.Metadata, RuleSet: theirs.RuleSet}
	if theirs.ID != ours.ID || reflect.DeepEqual(query, Registered{Definition: ours.Definition, Metadata: ours.Metadata, RuleSet: ours.RuleSet}) {
		return theirs.ID == ours.ID, nil
	}
	if ours.aliased {
		return theirs.GUID != "" && theirs.GUID == ours.GUID, nil
	}
	found, err := c.target.fetch(ctx, http.MethodPost, "/subjects/"+url.PathEscape(ours.Subject)+withDeleted, requestBody(query))
	if _, ok := errors.AsType[*RegistryError](err); ok {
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

// errAlias keeps a change from being redirected to another subject.
var errAlias = errors.New("its subject is an alias at the target: delete the subject's configuration there, and repeat the command, which restores it")

// startImport puts a subject into the mode IMPORT, in which even a read-only target accepts changes.
// copyMode ends it.
func (c *copier) startImport(ctx context.Context, subject string) error {
	if _, started := c.modes[subject]; started {
		return nil
	}
	if alias, err := c.target.isAlias(ctx, subject); err != nil {
		return err
	} else if alias {
		return errAlias
	}
	earlier, err := c.target.mode(ctx, settingPath("mode", subject))
	if err == nil {
		err = c.setMode(ctx, subject, importMode)
	}
	if err == nil {
		c.modes[subject] = strings.TrimSuffix(earlier, importMode)
	}
	return err
}

func (c *copier) importVersion(ctx context.Context, v storedVersion) error {
	if err := c.startImport(ctx, v.Subject); err != nil {
		return err
	}
	body := v.Registered
	body.Subject = ""
	return c.change(ctx, fmt.Sprint("import ", v), http.MethodPost, versionsPath(v.Subject), requestBody(body))
}
