package store

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"odradek/internal/registry/schema/tags"
)

// Registration is a schema as a client sends it.
type Registration struct {
	// Version is the requested version number. With 0, an already registered schema keeps its
	// version, and a new schema gets the next number. With -1, the schema gets the next number,
	// which is also stored in its metadata.
	Version    int         `json:"version"`
	ID         *int        `json:"id"` // only in IMPORT mode
	Type       string      `json:"schemaType"`
	References []Reference `json:"references"`
	Metadata   *Metadata   `json:"metadata"`
	RuleSet    *RuleSet    `json:"ruleSet"`
	Schema     string      `json:"schema"`

	TagsToAdd     []tags.Tagged `json:"schemaTagsToAdd"`
	TagsToRemove  []tags.Tagged `json:"schemaTagsToRemove"`
	PropagateTags bool          `json:"propagateSchemaTags"` // adds the tags of the latest version
	alwaysNew     bool          // create a version even if the subject has an equivalent one
	sentBytes     int           // size of the request's metadata and rules, if r already has inherited ones

	// ConcealReasons omits the reasons for an incompatibility, which can quote the schemas that
	// earlier versions refer to.
	ConcealReasons bool `json:"-"`
	// Work lets the caller cancel the evaluation, and caches its result. It may be nil.
	Work *Work `json:"-"`
}

// Work holds the per-request state for parsing and comparing schemas: a cancellation check and a
// cached result.
type Work struct {
	// Interrupted is called before each further schema is parsed or compared. If it returns an
	// error, the request fails with that error.
	Interrupted func() error
	// verdict caches the last evaluation. A registration is evaluated again after every write
	// conflict, and other writers are blocked during that time.
	verdict *verdict
}

func (w *Work) interrupted() error {
	if w == nil || w.Interrupted == nil {
		return nil
	}
	return w.Interrupted()
}

// verdict is the result of parsing a registration's schema and checking its compatibility. It
// includes the inputs of that evaluation, so that cachedVerdict can tell whether it is still valid.
type verdict struct {
	subject, mode string
	config        Config
	versions      []*Version // the subject's versions, then the referenced ones

	version *Version // has no ID unless it already exists
	exists  bool
	err     error
}

func (r *Registration) content() *Content {
	return &Content{
		Type: cmp.Or(r.Type, defaultType), Text: r.Schema, References: slices.Clone(r.References), Metadata: r.Metadata, RuleSet: r.RuleSet,
	}
}

func (r *Registration) hasID() bool { return r.ID != nil && *r.ID >= 0 }

func (r *Registration) hasSchema() bool { return strings.TrimSpace(r.Schema) != "" }

// inheritSchema copies the schema text, type and references of the version from into r, if r has no
// schema. It does nothing if from is nil.
func (r *Registration) inheritSchema(from *Version) {
	if from != nil && !r.hasSchema() {
		r.Schema, r.Type, r.References = from.Text, from.Type, from.References
	}
}

// validate performs the checks that do not depend on the registry's state.
func (r *Registration) validate() error {
	if r.Version < latest || r.Version > math.MaxInt32 {
		return &Error{CodeInvalidVersion, fmt.Sprintf("version must be between -1 and %d, got %d", math.MaxInt32, r.Version)}
	}
	if r.hasID() && *r.ID > math.MaxInt32 {
		return &Error{CodeInvalidSchema, fmt.Sprintf("id must be at most %d, got %d", math.MaxInt32, *r.ID)}
	}
	return r.RuleSet.check()
}

// EffectiveReferences returns the references of a registration's schema. A registration without a
// schema uses the subject's latest one.
func (s *State) EffectiveReferences(subject string, r Registration) []Reference {
	r.inheritSchema(s.Latest(subject))
	return r.References
}

// Overwrites reports whether a registration imports a schema in place of an existing version.
func (s *State) Overwrites(subject string, r Registration) bool {
	old := s.version(subject, r.Version)
	return r.hasID() && old != nil && old.ID != *r.ID
}

// withDefaults returns r with the schema, metadata and rules that it inherits from the
// configuration and from the previous version, before. next is the number of the new version, or 0
// if that is irrelevant.
func withDefaults(r Registration, config Config, before *Version, next int) Registration {
	if before != nil {
		r.inheritSchema(before)
		r.Metadata = cmp.Or(r.Metadata, before.Metadata)
		r.RuleSet = cmp.Or(r.RuleSet, before.RuleSet)
	}
	r.Metadata = config.OverrideMetadata.mergeOver(r.Metadata.mergeOver(config.DefaultMetadata))
	r.RuleSet = config.OverrideRuleSet.mergeOver(r.RuleSet.mergeOver(config.DefaultRuleSet))
	if next > 0 && (r.Version != 0 || r.Metadata.versionProperty() != "") {
		r.Metadata = r.Metadata.withVersion(next)
	}
	return r
}

// inheritedBytesMax limits the metadata and rules that a new version has beyond those of its
// request. Each version stores its own copy of them.
const inheritedBytesMax = 64 << 10

// jsonBytes returns the encoded size of values that were decoded from JSON.
func jsonBytes(values ...any) int {
	encoded, _ := json.Marshal(values)
	return len(encoded)
}

// Register registers a schema under a subject, and returns its version. If the subject already has
// the schema, there are no records. force skips the compatibility check.
func (s *State) Register(subject string, r Registration, normalize, force bool) (*Version, []Record, error) {
	if !ParseSubject(subject).isValid(false) {
		return nil, nil, invalidSubject(subject)
	}
	if err := r.validate(); err != nil {
		return nil, nil, err
	}
	result := s.cachedVerdict(subject, r, normalize, force)
	if result.err != nil || result.exists {
		return result.version, nil, result.err
	}
	v := *result.version
	var err error
	if v.ID, err = s.assignID(&v, &r); err != nil {
		return nil, nil, err
	}
	if old := s.version(subject, v.Number); old != nil && !old.equal(v.Content) && s.isReferenced(old, WithDeleted) {
		return nil, nil, referenceExists(old) // An import must not change what other schemas mean.
	}
	return &v, s.registrationRecords(&v), nil
}

// cachedVerdict evaluates a registration, or reuses the request's earlier result if the inputs are
// unchanged.
func (s *State) cachedVerdict(subject string, r Registration, normalize, force bool) *verdict {
	v := &verdict{subject: subject, mode: s.ModeInScope(subject), config: s.ConfigInScope(subject)}
	v.versions = slices.AppendSeq(slices.Collect(s.oldestFirst(subject)), s.Dependencies(subject, r.References))
	if r.Work != nil {
		old := r.Work.verdict
		if old != nil && old.subject == subject && old.mode == v.mode && old.config == v.config && slices.Equal(old.versions, v.versions) {
			return old
		}
		if written := s.alreadyWritten(subject, old); written != nil && !r.hasID() {
			return &verdict{version: written, exists: true}
		}
		r.Work.verdict = v
	}
	if v.version, v.err = s.findExisting(subject, r, v.config, normalize); v.version != nil || v.err != nil {
		v.exists = v.err == nil
	} else if v.err = s.checkMode(subject, v.mode, r); v.err == nil {
		v.version, v.exists, v.err = s.evaluate(subject, r, v.config, normalize, force)
	}
	return v
}

// alreadyWritten returns the version that the request's earlier evaluation proposed, if that
// version now exists. This happens if the write succeeded but its response was lost. Without this
// check, a request that always creates a new version would create a second one.
func (s *State) alreadyWritten(subject string, old *verdict) *Version {
	if old == nil || old.version == nil || old.exists {
		return nil
	}
	if v := s.active(subject, old.version.Number); v != nil && v.equal(old.version.Content) {
		return v
	}
	return nil
}

// findExisting returns the version that already has the schema exactly as it was sent, or nil.
func (s *State) findExisting(subject string, r Registration, config Config, normalize bool) (*Version, error) {
	// A version number without an ID is a precondition: it must be the next number of the subject.
	if r.Version > 0 && !r.hasID() {
		return nil, nil
	}
	if !r.hasSchema() || config.addsMetadataOrRules() || r.EditsSchema() || r.alwaysNew {
		return nil, nil
	}
	next, err := s.prepare(subject, r, config, normalize, false)
	if err != nil {
		return nil, err
	}
	versions := s.newestFirst(subject)
	if r.Version != 0 {
		v := s.active(subject, r.Version)
		if v == nil {
			return nil, nil
		}
		versions = slices.Values([]*Version{v})
	}
	v, err := s.find(next, versions, Active, r.Work)
	if v == nil || r.hasID() && *r.ID != v.ID {
		return nil, err
	}
	return v, nil
}

func (s *State) checkMode(subject, mode string, r Registration) error {
	if err := s.checkWritable(subject); err != nil {
		return err
	}
	switch {
	case r.hasID() && mode != Import:
		return notInMode(subject, "is not in import mode")
	case !r.hasID() && mode != ReadWrite:
		return notInMode(subject, "is not in read-write mode")
	}
	return nil
}

// evaluate handles a registration for which findExisting found no version. It applies defaults,
// parses the schema and checks its compatibility. It returns either a new version without an ID, or
// an existing version that matches the schema once defaults are applied.
func (s *State) evaluate(subject string, r Registration, config Config, normalize, force bool) (v *Version, exists bool, err error) {
	isImport, number := r.hasID(), 1
	if newest := firstOf(s.newestFirst(subject), nil); newest != nil {
		number = newest.Number + 1
	}
	if r, err = s.withTags(subject, r); err != nil {
		return nil, false, err
	}
	if r.changesTags() && r.Version == 0 {
		r.Version = latest
	}
	sentBytes := cmp.Or(r.sentBytes, jsonBytes(r.Metadata, r.RuleSet))
	if !isImport {
		r = withDefaults(r, config, s.Latest(subject), number)
	}
	next, err := s.prepare(subject, r, config, normalize, !isImport && config.isStrict())
	if err != nil {
		return nil, false, err
	}
	if r.Version == 0 {
		known, err := s.find(next, s.newestFirst(subject), Active, r.Work)
		if err != nil || known != nil && (!isImport || *r.ID == known.ID) {
			return known, known != nil, err
		}
	}
	if inherited := jsonBytes(r.Metadata, r.RuleSet) - sentBytes; inherited > inheritedBytesMax {
		const format = "The version would inherit %d bytes of metadata and rules from the configuration and the previous version, and the limit is %d: reduce them, or send them in the request"
		return nil, false, &Error{CodeSchemaTooLarge, fmt.Sprintf(format, inherited, inheritedBytesMax)}
	}
	if next.Text != r.Schema { // Never store a text that cannot be parsed again.
		if _, err := s.parseContent(subject, next.Content, parseRequest); err != nil {
			return nil, false, err
		}
	}
	if !isImport && !force {
		active, _ := s.Versions(subject, Active)
		problems, err := s.compare(config, &r, next, active)
		if err != nil {
			return nil, false, err
		}
		if len(problems) > 0 {
			const format = `Schema being registered is incompatible with an earlier schema for subject "%s", details: [%s]`
			return nil, false, &Error{CodeIncompatible, fmt.Sprintf(format, subject, strings.Join(problems, ", "))}
		}
	}
	switch {
	case r.Version > 0 && isImport:
		number = r.Version
	case r.Version > 0 && r.Version != number:
		return nil, false, &Error{CodeInvalidSchema, "Version is not one more than previous version"}
	case number > math.MaxInt32 || number < 1:
		return nil, false, &Error{CodeInvalidVersion, fmt.Sprintf("Subject '%s' has no version numbers left: delete version %d permanently", subject, number-1)}
	}
	return &Version{
		Subject: subject, Number: number, Content: next.Content, GUID: next.GUID(), context: ParseSubject(subject).Context, cache: new(parseCache),
	}, false, nil
}

// registrationRecords returns the records that store a new version. They also remove the subject's
// older soft-deleted versions with the same schema ID, unless those are referenced.
func (s *State) registrationRecords(v *Version) (all []Record) {
	if c, _ := s.contexts.Get(v.context); v.context != DefaultContext && !c.isKnown {
		all = s.records(key{Kind: kindContext, Context: v.context}, contextValue{tenant, v.context})
	}
	for old := range s.oldestFirst(v.Subject) {
		if old.Deleted && old.ID == v.ID && old.Number < v.Number && !s.isReferenced(old, WithDeleted) {
			all = append(all, s.records(schemaKey(old.Subject, old.Number), nil)...)
		}
	}
	if old := s.version(v.Subject, v.Number); old != nil && old.ID != v.ID { // an import replaces it
		all = append(all, s.retireIDs(old)...)
	}
	return append(all, s.records(schemaKey(v.Subject, v.Number), v.value())...)
}
