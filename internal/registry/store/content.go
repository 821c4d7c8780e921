package store

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"uuid"
)

// Reference identifies a schema that another schema uses.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"` // -1 means the latest; resolved on registration
}

// Metadata holds user annotations of a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"` // property names
}

// RuleSet holds the rules that clients apply to data.
type RuleSet struct {
	MigrationRules []Rule `json:"migrationRules,omitempty"`
	DomainRules    []Rule `json:"domainRules,omitempty"`
	EncodingRules  []Rule `json:"encodingRules,omitempty"`
	EnableAt       string `json:"enableAt,omitempty"`
}

// Rule is a condition or transformation that clients apply to data.
type Rule struct {
	Name      string            `json:"name,omitempty"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind,omitempty"`
	Mode      string            `json:"mode,omitempty"`
	Type      string            `json:"type,omitempty"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// UnmarshalJSON decodes metadata, and sorts and deduplicates the fields that are sets.
func (m *Metadata) UnmarshalJSON(text []byte) error {
	type plain Metadata
	if err := json.Unmarshal(text, (*plain)(m)); err != nil {
		return err
	}
	for name, tags := range m.Tags {
		m.Tags[name] = sorted(tags)
	}
	m.Sensitive = sorted(m.Sensitive)
	return nil
}

// UnmarshalJSON decodes a rule and fills in the default kind and mode.
func (r *Rule) UnmarshalJSON(text []byte) error {
	type plain Rule
	if err := json.Unmarshal(text, (*plain)(r)); err != nil {
		return err
	}
	if r.Kind == "" {
		r.Kind = "TRANSFORM"
	}
	if r.Mode == "" {
		r.Mode = "WRITEREAD"
	}
	r.Tags = sorted(r.Tags)
	return nil
}

func sorted(set []string) []string {
	set = slices.Clone(set)
	slices.Sort(set)
	return slices.Compact(set)
}

func (s *RuleSet) all() []Rule {
	return slices.Concat(s.MigrationRules, s.DomainRules, s.EncodingRules)
}

// HasType reports whether there is a rule of a type, such as ENCRYPT.
func (s *RuleSet) HasType(name string) bool {
	return s != nil && slices.ContainsFunc(s.all(), func(r Rule) bool { return r.Type == name })
}

// without returns the rules other than those with the given names.
func (s *RuleSet) without(names []string) *RuleSet {
	if s == nil {
		return nil
	}
	names = sorted(names)
	keep := func(rules []Rule) []Rule {
		return slices.DeleteFunc(slices.Clone(rules), func(r Rule) bool {
			_, found := slices.BinarySearch(names, r.Name)
			return found
		})
	}
	return &RuleSet{keep(s.MigrationRules), keep(s.DomainRules), keep(s.EncodingRules), s.EnableAt}
}

// check returns an error for the first invalid rule.
func (s *RuleSet) check() error {
	if s == nil {
		return nil
	}
	seen := map[string]bool{}
	for i, r := range s.all() {
		modes := []string{"WRITE", "READ", "WRITEREAD"}
		if i < len(s.MigrationRules) {
			modes = []string{"UPGRADE", "DOWNGRADE", "UPDOWN"}
		}
		reason := r.invalidReason(modes)
		if reason == "" && seen[r.Name] {
			reason = "Found rule with duplicate name"
		}
		if reason != "" {
			return &Error{CodeInvalidRules, fmt.Sprintf("%s: %q", reason, r.Name)}
		}
		seen[r.Name] = true
	}
	return nil
}

// ruleNameMax is the maximum length of a rule name.
const ruleNameMax = 256

// invalidReason returns why a rule is invalid in a list that allows the given modes, or "" if it is
// valid.
func (r *Rule) invalidReason(modes []string) string {
	switch {
	case r.Name == "":
		return "Missing rule name"
	case len(r.Name) > ruleNameMax:
		return "Rule name too long"
	case r.Type == "":
		return "Missing rule type"
	case !slices.Contains([]string{"TRANSFORM", "CONDITION"}, r.Kind):
		return "Unknown kind of rule " + r.Kind
	case !slices.Contains(modes, r.Mode):
		return "Mode " + r.Mode + " is not one of " + strings.Join(modes, ", ") + " in rule"
	}
	for i, c := range r.Name {
		if !unicode.IsLetter(c) && c != '_' && (i == 0 || !unicode.IsDigit(c) && c != '-') {
			return "Illegal character in rule name"
		}
	}
	return ""
}

// confluentVersion is the metadata property in which some clients store a schema's version number.
const confluentVersion = "confluent:version"

func (m *Metadata) property(name string) string {
	if m == nil {
		return ""
	}
	return m.Properties[name]
}

func (m *Metadata) versionProperty() string { return m.property(confluentVersion) }

// withVersion returns a copy of m with the confluentVersion property set to version, or removed if
// version is 0.
func (m *Metadata) withVersion(version int) *Metadata {
	next := Metadata{}
	if m != nil {
		next = *m
	}
	next.Properties = maps.Clone(next.Properties)
	if version == 0 {
		delete(next.Properties, confluentVersion)
		return &next
	}
	if next.Properties == nil {
		next.Properties = map[string]string{}
	}
	next.Properties[confluentVersion] = strconv.Itoa(version)
	return &next
}

// mergeOver returns the union of m and below. If both have an entry with the same key, m takes
// precedence.
func (m *Metadata) mergeOver(below *Metadata) *Metadata {
	if m == nil || below == nil {
		if m == nil {
			return below
		}
		return m
	}
	merged := Metadata{Tags: maps.Clone(below.Tags), Properties: maps.Clone(below.Properties), Sensitive: sorted(append(slices.Clone(below.Sensitive), m.Sensitive...))}
	if merged.Tags == nil {
		merged.Tags = map[string][]string{}
	}
	if merged.Properties == nil {
		merged.Properties = map[string]string{}
	}
	maps.Copy(merged.Tags, m.Tags)
	maps.Copy(merged.Properties, m.Properties)
	return &merged
}

// mergeOver returns the union of s and below. If both have a rule with the same name, s takes
// precedence.
func (s *RuleSet) mergeOver(below *RuleSet) *RuleSet {
	if s == nil || below == nil {
		if s == nil {
			return below
		}
		return s
	}
	merge := func(own, others []Rule) []Rule {
		replaced := map[string]bool{}
		for _, r := range own {
			replaced[r.Name] = true
		}
		kept := slices.DeleteFunc(slices.Clone(others), func(r Rule) bool { return replaced[r.Name] })
		return append(kept, own...)
	}
	merged := &RuleSet{merge(s.MigrationRules, below.MigrationRules), merge(s.DomainRules, below.DomainRules), merge(s.EncodingRules, below.EncodingRules), s.EnableAt}
	if merged.EnableAt == "" {
		merged.EnableAt = below.EnableAt
	}
	return merged
}

// Content holds everything that identifies a schema. Versions with equal Content share a schema ID.
type Content struct {
	Type       string // AVRO, JSON or PROTOBUF
	Text       string
	References []Reference
	Metadata   *Metadata
	RuleSet    *RuleSet
}

// GUID returns the content's global identifier, the MD5 hash of its parts as other registry
// implementations compute it.
func (c *Content) GUID() uuid.UUID {
	h := md5.New()
	hashStrings(h, c.Text)
	for _, r := range c.References {
		hashStrings(h, r.Name, r.Subject)
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(r.Version)))
	}
	if m := c.Metadata; m != nil {
		h.Write([]byte{1}) // distinguishes empty metadata from nil
		for _, name := range slices.Sorted(maps.Keys(m.Tags)) {
			hashStrings(h, name)
			hashStrings(h, m.Tags[name]...)
		}
		hashMap(h, m.Properties)
		hashStrings(h, m.Sensitive...)
	}
	if s := c.RuleSet; s != nil {
		h.Write([]byte{1})
		for _, r := range s.all() {
			hashStrings(h, r.Name, r.Doc, r.Kind, r.Mode, r.Type)
			hashStrings(h, r.Tags...)
			hashMap(h, r.Params)
			hashStrings(h, r.Expr, r.OnSuccess, r.OnFailure)
			if r.Disabled {
				h.Write([]byte{1})
			}
		}
		hashStrings(h, s.EnableAt)
	}
	return uuid.UUID(h.Sum(nil))
}

func hashStrings(h hash.Hash, texts ...string) {
	for _, text := range texts {
		h.Write([]byte(text))
	}
}

func hashMap(h hash.Hash, pairs map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		hashStrings(h, name, pairs[name])
	}
}

// equal reports whether two contents are the same. Comparing GUIDs is not enough, because the hash
// omits the type and the boundaries between strings. A user could craft different content with the
// GUID of another user's schema, and so control the rules that clients receive for that schema's
// ID.
func (c *Content) equal(other *Content) bool {
	return c.Type == other.Type && c.Text == other.Text && slices.Equal(c.References, other.References) && sameMetadataAndRules(c, other)
}

// sameMetadataAndRules reports whether two contents have the same metadata and rules.
func sameMetadataAndRules(a, b *Content) bool {
	return bytes.Equal(mustMarshal(a.Metadata), mustMarshal(b.Metadata)) && bytes.Equal(mustMarshal(a.RuleSet), mustMarshal(b.RuleSet))
}

// mustMarshal encodes value as JSON without HTML escaping. It panics if value cannot be encoded.
func mustMarshal(value any) []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		panic(err)
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}
