package store

import (
	"cmp"
	"slices"

	"odradek/internal/registry/schema/tags"
)

// Tags returns the entities of a version that have any of the wanted tags. "*" stands for all tags.
func (s *State) Tags(v *Version, wanted []string) ([]tags.Tagged, error) {
	all, err := s.listTags(v)
	if err != nil || slices.Contains(wanted, "*") {
		return all, err
	}
	return slices.DeleteFunc(all, func(t tags.Tagged) bool {
		return !slices.ContainsFunc(t.Tags, func(tag string) bool { return slices.Contains(wanted, tag) })
	}), nil
}

func (s *State) listTags(v *Version) ([]tags.Tagged, error) {
	parsed, err := s.parse(v)
	if err != nil {
		return nil, err
	}
	all, err := tags.List(v.Type, parsed.Canonical())
	if err != nil {
		return nil, invalidSchema(v.Content, err)
	}
	return all, nil
}

func (r *Registration) changesTags() bool { return len(r.TagsToAdd)+len(r.TagsToRemove) > 0 }

// EditsSchema reports whether the stored schema may have different tags than the schema that was
// sent.
func (r *Registration) EditsSchema() bool { return r.changesTags() || r.PropagateTags }

// withTags returns r with the requested tag changes applied to its schema.
func (s *State) withTags(subject string, r Registration) (Registration, error) {
	if !r.EditsSchema() {
		return r, nil
	}
	add, before := r.TagsToAdd, s.Latest(subject)
	r.inheritSchema(before)
	if !r.hasSchema() {
		return r, errEmptySchema
	}
	if r.PropagateTags && before != nil {
		inherited, err := s.listTags(before)
		if err != nil {
			return r, r.conceal(before, err)
		}
		add = slices.Concat(add, inherited)
	}
	c := r.content()
	parsed, err := s.parseContent(subject, c, parseRequest)
	if err != nil {
		return r, err
	}
	if r.Schema, err = tags.Change(c.Type, parsed.Canonical(), add, r.TagsToRemove); err != nil {
		return r, invalidSchema(c, err)
	}
	return r, nil
}

// TagChange is a request for a new version that differs from an existing one only in its tags,
// metadata and rules.
type TagChange struct {
	NewVersion    int           `json:"newVersion"` // 0 means the next version
	TagsToAdd     []tags.Tagged `json:"tagsToAdd"`
	TagsToRemove  []tags.Tagged `json:"tagsToRemove"`
	Metadata      *Metadata     `json:"metadata"`
	RuleSet       *RuleSet      `json:"ruleSet"`
	RulesToMerge  *RuleSet      `json:"rulesToMerge"`
	RulesToRemove []string      `json:"rulesToRemove"`
}

// Retagged returns the registration that applies a change to version v of a subject.
func (s *State) Retagged(subject string, v *Version, change TagChange) (Registration, error) {
	r := Registration{
		Version: cmp.Or(change.NewVersion, latest), Type: v.Type, Schema: v.Text, References: v.References,
		Metadata: cmp.Or(change.Metadata, v.Metadata, &Metadata{}), RuleSet: change.RuleSet,
		TagsToAdd: change.TagsToAdd, TagsToRemove: change.TagsToRemove, alwaysNew: true,
		sentBytes: jsonBytes(change.Metadata, cmp.Or(change.RuleSet, change.RulesToMerge)),
	}
	if change.RulesToMerge == nil && change.RulesToRemove == nil {
		return r, nil
	}
	if change.RuleSet != nil {
		return r, &Error{CodeInvalidRules, "ruleSet should be omitted if specifying rulesToMerge or rulesToRemove"}
	}
	if err := change.RulesToMerge.check(); err != nil {
		return r, err
	}
	previous := s.Latest(subject)
	if change.NewVersion > 0 {
		previous = s.active(subject, change.NewVersion-1)
	}
	if previous != nil {
		r.RuleSet = previous.RuleSet
	}
	r.RuleSet = change.RulesToMerge.mergeOver(r.RuleSet).without(change.RulesToRemove)
	return r, nil
}
