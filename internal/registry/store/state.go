package store

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"uuid"

	"github.com/tidwall/btree"

	"odradek/internal/registry/schema"
)

// Version is one version of a subject. It is immutable: a soft deletion replaces it with a copy.
type Version struct {
	Subject     string
	Number      int
	ID          int
	Deleted     bool
	TimestampMs int64 // when its record was written
	*Content
	GUID uuid.UUID

	context string      // the context of Subject
	serial  int64       // position of its record among all SCHEMA records
	cache   *parseCache // shared with the Version that replaces it when its subject is deleted
}

// State is the result of applying records. It may be queried concurrently, but not during Apply or
// Snapshot. To query while records are being applied, use a snapshot.
type State struct {
	languages map[string]schema.Language
	index
	serial   int64 // serial of the newest version
	contexts *btree.Map[string, context]
	highIDs  *btree.BTreeG[ContextID]    // all IDs above countedIDMax that were ever used
	configs  *btree.Map[string, *Config] // "" is the global configuration
	modes    *btree.Map[string, string]
	// keyEncodings maps a record key, as this registry encodes it, to the other JSON encodings of
	// the same key that the topic contains. Compaction compares key bytes, so each of those
	// encodings needs a tombstone when the key is overwritten or deleted.
	keyEncodings *btree.Map[string, []string]
}

// context holds the state that the subjects of one context share.
type context struct {
	isKnown    bool // whether the context has a CONTEXT record
	maxID      int  // the highest ID up to countedIDMax that was ever used
	recordedID int  // the highest such ID in a record that outlives schemas
}

// New returns an empty state. languages is keyed by schema type, such as AVRO.
func New(languages map[string]schema.Language) *State {
	return &State{
		languages: languages, index: newIndex(), highIDs: newTree(compareIDs),
		contexts: new(btree.Map[string, context]), configs: new(btree.Map[string, *Config]),
		modes: new(btree.Map[string, string]), keyEncodings: new(btree.Map[string, []string]),
	}
}

// Snapshot returns, in constant time, a copy that later calls of Apply do not affect.
func (s *State) Snapshot() *State {
	return &State{
		languages: s.languages, index: s.index.copy(), serial: s.serial, highIDs: s.highIDs.Copy(),
		contexts: s.contexts.Copy(), configs: s.configs.Copy(), modes: s.modes.Copy(), keyEncodings: s.keyEncodings.Copy(),
	}
}

// Languages returns the sorted names of the supported schema types.
func (s *State) Languages() []string { return slices.Sorted(maps.Keys(s.languages)) }

// Apply applies a record. If the record is malformed or conflicts with an earlier one, Apply skips
// it, as other registries do, and returns an error.
func (s *State) Apply(keyText, value []byte, timestampMs int64) error {
	k, err := decodeKey(keyText)
	if err != nil {
		return err
	}
	if len(value) == 0 { // Karapace writes its tombstones with an empty value instead of null.
		value = nil
	}
	if own := string(k.encode()); own != string(keyText) {
		s.trackKeyEncoding(own, string(keyText), value != nil)
	}
	switch k.Kind {
	case kindSchema:
		return s.applySchema(k, value, timestampMs)
	case kindDeleteSubject, kindClearSubject:
		return s.applyRemoval(k, value)
	case kindConfig:
		return applySetting(s.configs, k, value, func(c *Config) *Config { return c })
	case kindMode:
		return applySetting(s.modes, k, value, func(m modeValue) string { return m.Mode })
	case kindContext:
		c, _ := s.contexts.Get(k.Context)
		c.isKnown = value != nil
		s.contexts.Set(k.Context, c)
	case kindNoop:
		return s.applyIDs(k, value)
	}
	return nil // Ignore other key types, which newer registries may write.
}

// trackKeyEncoding updates s.keyEncodings for a record whose key bytes, form, differ from this
// registry's encoding of the same key, own. hasValue is false for a tombstone.
func (s *State) trackKeyEncoding(own, form string, hasValue bool) {
	forms, _ := s.keyEncodings.Get(own)
	forms = slices.DeleteFunc(slices.Clone(forms), func(each string) bool { return each == form })
	if hasValue {
		forms = append(forms, form)
	}
	if len(forms) == 0 {
		s.keyEncodings.Delete(own)
	} else {
		s.keyEncodings.Set(own, forms)
	}
}

// applySetting stores a configuration or mode, or deletes it if value is nil.
func applySetting[V, T any](into *btree.Map[string, T], k key, value []byte, convert func(V) T) error {
	if value == nil {
		into.Delete(k.subject())
		return nil
	}
	var v V
	if err := json.Unmarshal(value, &v); err != nil {
		return fmt.Errorf("%s of subject %q: %w", k.Kind, k.subject(), err)
	}
	into.Set(k.subject(), convert(v))
	return nil
}

func (s *State) applySchema(k key, value []byte, timestampMs int64) error {
	subject := k.subject()
	if value == nil {
		s.remove(subject, k.Version)
		return nil
	}
	var v schemaValue
	if err := json.Unmarshal(value, &v); err != nil {
		return fmt.Errorf("version %d of subject %q: %w", k.Version, subject, err)
	}
	if v.Type == "" {
		v.Type = defaultType
	}
	next := &Version{
		Subject: subject, Number: k.Version, ID: v.ID, Deleted: v.Deleted, TimestampMs: timestampMs,
		context: ParseSubject(subject).Context, serial: s.serial + 1, cache: new(parseCache),
		Content: &Content{Type: v.Type, Text: v.Schema, References: v.References, Metadata: v.Metadata, RuleSet: v.RuleSet},
	}
	// Compute the GUID from the unrepaired text, because produced records may already refer to it.
	next.GUID = next.Content.GUID()
	next.Text = s.repaired(next.Content)
	// All versions with an ID have the same text, so comparing with one of them is enough.
	other := firstOf(s.withID(next.context, v.ID), func(o *Version) bool { return compareVersions(o, next) != 0 })
	if other != nil && other.Text != next.Text {
		return fmt.Errorf("version %d of subject %q: id %d already belongs to another schema, in version %d of %q", k.Version, subject, v.ID, other.Number, other.Subject)
	}
	s.serial++
	s.put(next)
	s.markUsed(next.context, next.ID, false)
	return nil
}

// defaultType is the type of schemas that do not specify one.
const defaultType = "AVRO"

func (s *State) applyRemoval(k key, value []byte) error {
	if value == nil {
		return nil
	}
	var r subjectValue
	if err := json.Unmarshal(value, &r); err != nil {
		return fmt.Errorf("%s of subject %q: %w", k.Kind, k.subject(), err)
	}
	if k.Kind == kindClearSubject {
		for _, v := range s.versionsInScope(r.Subject) {
			if v.Deleted {
				s.remove(v.Subject, v.Number)
			}
		}
		return nil
	}
	for _, v := range slices.Collect(s.oldestFirst(r.Subject)) {
		if v.Number <= r.Version && !v.Deleted {
			deleted := *v
			deleted.Deleted = true
			s.put(&deleted)
		}
	}
	return nil
}

// versionsInScope returns the versions that a setting on subject applies to. For a subject, these
// are its own versions. For a context, they are the versions of all its subjects. For "" and the
// global context, they are all versions.
func (s *State) versionsInScope(subject string) []*Version {
	switch at := ParseSubject(subject); {
	case at.Name != "":
		return slices.Collect(s.oldestFirst(subject))
	case subject == "" || at.Context == globalContext:
		return slices.Collect(s.withPrefix(""))
	default:
		return slices.Collect(s.matching(subject))
	}
}

// records returns the records that set a key to value, or delete it if value is nil. They include
// tombstones for the key's other encodings.
func (s *State) records(k key, value any) (all []Record) {
	own := k.encode()
	forms, _ := s.keyEncodings.Get(string(own))
	for _, form := range forms {
		all = append(all, Record{Key: []byte(form)})
	}
	if value == nil {
		return append(all, Record{Key: own})
	}
	return append(all, Record{own, mustMarshal(value)})
}

func (v *Version) value() schemaValue {
	value := schemaValue{
		Subject: v.Subject, Version: v.Number, ID: v.ID, Type: v.Type, References: v.References, Metadata: v.Metadata, RuleSet: v.RuleSet, Schema: v.Text, Deleted: v.Deleted,
	}
	if value.Type == defaultType {
		value.Type = ""
	}
	return value
}

// removalRecords returns the records that delete versions permanently, newest first, and that
// prevent their schema IDs from being assigned again.
func (s *State) removalRecords(versions []*Version) (all []Record) {
	for _, v := range slices.Backward(versions) {
		all = append(all, s.records(schemaKey(v.Subject, v.Number), nil)...)
	}
	return append(all, s.retireIDs(versions...)...)
}
