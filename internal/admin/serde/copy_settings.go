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

// A scope is what can have a configuration and a mode: a subject, a context, globalContext, or "" for
// the registry's default context.
const globalContext = ":.__GLOBAL:"

const (
	importMode = "IMPORT"
	// inEffect asks for the setting that applies to a scope, which may be inherited.
	inEffect = "?defaultToGlobal=true"
)

func settingPath(kind, scope string) string {
	return strings.TrimSuffix("/"+kind+"/"+url.PathEscape(scope), "/")
}

// isInherited reports whether a scope is one from which subjects inherit.
func isInherited(scope string) bool { return scope == contextOf(scope) }

// copiedPath returns the path that shows what to copy for a scope. For "", a registry shows a
// default that can't be told from a stored value, so the setting in effect is used.
func (c *copier) copiedPath(kind, scope string) string {
	if scope == "" || c.perSubject {
		return settingPath(kind, scope) + inEffect
	}
	return settingPath(kind, scope)
}

// setting returns a configuration or mode, or nil if there is none.
func (s *Subjects) setting(ctx context.Context, path string) (values map[string]any, err error) {
	if err = s.call(ctx, http.MethodGet, path, "", &values); IsNotFound(err) {
		return nil, nil
	}
	return values, err
}

func (s *Subjects) mode(ctx context.Context, path string) (string, error) {
	values, err := s.setting(ctx, path)
	mode, _ := values["mode"].(string)
	return mode, err
}

// isAlias reports whether requests for a subject are redirected. It ignores a registry's rejection,
// which copyConfig reports.
func (s *Subjects) isAlias(ctx context.Context, subject string) (bool, error) {
	values, err := s.setting(ctx, settingPath("config", subject))
	if _, rejected := errors.AsType[*RegistryError](err); rejected {
		return false, nil
	}
	alias, _ := values["alias"].(string)
	return alias != "", err
}

// addContexts adds the registry's contexts to scopes.
func (s *Subjects) addContexts(ctx context.Context, scopes map[string]bool) error {
	var names []string
	if err := s.call(ctx, http.MethodGet, "/contexts", "", &names); err != nil && !IsNotFound(err) {
		return err
	}
	for _, name := range names {
		if name != "." {
			scopes[":"+name+":"] = true
		}
	}
	return nil
}

// addAliases adds the aliases of the registry's subjects to scopes.
func (s *Subjects) addAliases(ctx context.Context, scopes map[string]bool) error {
	for listed := map[string]bool{}; ; {
		var page []struct {
			Subject string
			Aliases []string
		}
		offset := len(listed)
		path := fmt.Sprintf("/schemas?subjectPrefix=:*:&aliases=true&latestOnly=true&offset=%d&limit=%d", offset, pageSize)
		if err := s.call(ctx, http.MethodGet, path, "", &page); err != nil && !IsNotFound(err) {
			return err
		}
		for _, entry := range page {
			listed[entry.Subject] = true
			for _, alias := range entry.Aliases {
				scopes[alias] = true
			}
		}
		if len(listed) < offset+pageSize {
			return nil
		}
	}
}

// copySettings copies the configuration and the mode of every scope that the source can list, and then
// compares those that are in effect.
func (c *copier) copySettings(ctx context.Context, versions []storedVersion) error {
	found := map[string]bool{"": true}
	for _, v := range versions {
		found[v.Subject], found[contextOf(v.Subject)] = true, true
	}
	if err := cmp.Or(c.tolerate("the source's contexts", c.source.addContexts(ctx, found)), c.tolerate("the source's aliases", c.source.addAliases(ctx, found))); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	delete(found, globalContext)
	scopes := slices.Sorted(maps.Keys(found))
	scopes = slices.DeleteFunc(scopes, func(scope string) bool {
		if c.foreign[scope] {
			c.Problems = append(c.Problems, scope+": it is an alias at the source, but a subject at the target")
		}
		return c.foreign[scope]
	})
	all := append([]string{globalContext}, scopes...) // the others inherit from it
	if reason := c.reasonToKeepInherited(ctx); reason != "" {
		c.Notes = append(c.Notes, "global settings and those of contexts are not copied, and each subject gets its own instead, because "+reason)
		c.perSubject, scopes = true, slices.DeleteFunc(scopes, isInherited)
		all = scopes
	}
	// Modes follow the configuration, because a read-only scope accepts none.
	if err := c.forEach(ctx, all, "the configuration", c.copyConfig); err != nil {
		return err
	}
	if err := c.forEach(ctx, all, "the mode", c.copyMode); err != nil || c.dryRun && len(c.Changes) > 0 {
		return err
	}
	return c.forEach(ctx, scopes, "the settings", c.compareSettings)
}

// reasonToKeepInherited returns why the settings that subjects inherit can't be copied, or "".
func (c *copier) reasonToKeepInherited(ctx context.Context) string {
	if len(c.foreign) > 0 {
		return "the target has subjects that the source does not show, such as " + slices.Min(slices.Collect(maps.Keys(c.foreign)))
	}
	_, _, err := c.settings(ctx, settingPath("config", globalContext)) // copyConfig reports other errors
	if failure, ok := errors.AsType[*RegistryError](err); ok && failure.Status == http.StatusForbidden {
		return fmt.Sprintf("reading them needs a permission, which in odradek is DESCRIBE on the cluster (%v)", err)
	}
	return ""
}

func (c *copier) forEach(ctx context.Context, scopes []string, what string, do func(context.Context, string) error) error {
	for _, scope := range scopes {
		if err := c.tolerate(what+" of "+scopeName(scope), do(ctx, scope)); err != nil {
			return err
		}
	}
	return nil
}

func scopeName(scope string) string { return cmp.Or(scope, "the registry") }

// settings returns the source's and the target's setting at a path.
func (c *copier) settings(ctx context.Context, path string) (theirs, ours map[string]any, err error) {
	if theirs, err = c.source.setting(ctx, path); err != nil {
		return nil, nil, fmt.Errorf("source: %w", err)
	}
	if ours, err = c.target.setting(ctx, path); err != nil {
		return nil, nil, fmt.Errorf("target: %w", err)
	}
	return theirs, ours, nil
}

// copyConfig sets the keys of a scope's configuration that differ at the target.
func (c *copier) copyConfig(ctx context.Context, scope string) error {
	theirs, ours, err := c.settings(ctx, c.copiedPath("config", scope))
	maps.DeleteFunc(theirs, func(key string, value any) bool { return reflect.DeepEqual(ours[key], value) })
	if len(theirs) == 0 {
		return err
	}
	if level, found := theirs["compatibilityLevel"]; found { // requests name it differently
		delete(theirs, "compatibilityLevel")
		theirs["compatibility"] = level
	}
	body := requestBody(theirs)
	return c.change(ctx, fmt.Sprintf("configure %s with %s", scopeName(scope), body), http.MethodPut, settingPath("config", scope), body)
}

// copyMode ends the mode IMPORT, also after an earlier copy was interrupted, and gives a scope the
// source's mode.
func (c *copier) copyMode(ctx context.Context, scope string) error {
	path := c.copiedPath("mode", scope)
	theirs, unread := c.source.mode(ctx, path)
	ours, err := c.target.mode(ctx, settingPath("mode", scope))
	if err == nil && ours == importMode && (theirs == "" || c.perSubject && theirs != importMode) {
		err = c.setMode(ctx, scope, c.modes[scope])
	}
	if err == nil {
		ours, err = c.target.mode(ctx, path)
	}
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if theirs != "" && theirs != ours {
		if err = c.setMode(ctx, scope, theirs); err == nil {
			c.Changes = append(c.Changes, fmt.Sprintf("set the mode of %s to %s", scopeName(scope), theirs))
		}
	}
	if err == nil && unread != nil {
		return fmt.Errorf("source: %w", unread)
	}
	return err
}

func (c *copier) setMode(ctx context.Context, scope, mode string) error {
	if mode == "" {
		return c.send(ctx, http.MethodDelete, settingPath("mode", scope), "")
	}
	// Without force, IMPORT needs an empty subject, and erases its soft-deleted versions.
	return c.send(ctx, http.MethodPut, settingPath("mode", scope)+"?force=true", requestBody(map[string]string{"mode": mode}))
}

// compareSettings reports a scope to which the target applies another configuration or mode.
func (c *copier) compareSettings(ctx context.Context, scope string) error {
	for _, kind := range []string{"config", "mode"} {
		theirs, ours, err := c.settings(ctx, settingPath(kind, scope)+inEffect)
		if err != nil {
			return err
		}
		if theirs != nil && !reflect.DeepEqual(theirs, ours) {
			c.Problems = append(c.Problems, fmt.Sprintf("%s: the source applies %s, but the target %s", scopeName(scope), requestBody(theirs), requestBody(ours)))
		}
	}
	return nil
}
