package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"odradek/internal/registry/schema"
)

// Config is the configuration of a subject or context, or the global one. See [State.ConfigInScope]
// for how unset fields are inherited.
type Config struct {
	Alias               string       `json:"alias,omitempty"` // the subject to which requests are redirected
	Normalize           *bool        `json:"normalize,omitempty"`
	ValidateFields      *bool        `json:"validateFields,omitempty"`
	ValidateNewSchemas  *bool        `json:"validateNewSchemas,omitempty"`
	ValidateRules       *bool        `json:"validateRules,omitempty"`
	Level               schema.Level `json:"compatibilityLevel,omitempty"`
	CompatibilityPolicy string       `json:"compatibilityPolicy,omitempty"`
	// CompatibilityGroup names a metadata property. Only versions with the same value for it are
	// compared.
	CompatibilityGroup string    `json:"compatibilityGroup,omitempty"`
	DefaultMetadata    *Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata   *Metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet     *RuleSet  `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet    *RuleSet  `json:"overrideRuleSet,omitempty"`
}

// defaultLevel applies if no configuration sets a compatibility level.
const defaultLevel = schema.Backward

func (c *Config) addsMetadataOrRules() bool {
	return c.DefaultMetadata != nil || c.OverrideMetadata != nil || c.DefaultRuleSet != nil || c.OverrideRuleSet != nil
}

func (c *Config) isStrict() bool { return c.ValidateNewSchemas == nil || *c.ValidateNewSchemas }

func isSet(option *bool) bool { return option != nil && *option }

// scopes returns where a subject's settings may be, the most specific first: at the subject, at its
// context, and at the global context.
func scopes(subject string) [3]string {
	return [3]string{subject, ParseSubject(subject).contextPrefix(), Subject{Context: globalContext}.contextPrefix()}
}

// inScope returns the most specific setting for a subject. ok is false if there is none.
func inScope[T any](settings *btree.Map[string, T], subject string) (value T, ok bool) {
	for _, place := range scopes(subject) {
		if value, ok = settings.Get(place); ok {
			return value, true
		}
	}
	return value, false
}

// Config returns a subject's own configuration with its effective level, and false if it has none. For
// "" it returns the global configuration, which always exists.
func (s *State) Config(subject string) (config Config, exists bool) {
	own, _ := s.configs.Get(subject)
	if own != nil {
		config = *own
	}
	config.Level = s.ConfigInScope(subject).Level
	return config, own != nil || subject == "" || ParseSubject(subject) == Subject{Context: globalContext}
}

// ConfigInScope returns the effective configuration of a subject. Each setting, apart from an alias,
// comes from the most specific scope that has it.
func (s *State) ConfigInScope(subject string) (merged Config) {
	for _, scope := range scopes(subject) {
		if c, _ := s.configs.Get(scope); c != nil {
			merged.inherit(c)
			if scope == subject {
				merged.Alias = c.Alias
			}
		}
	}
	merged.Level = cmp.Or(merged.Level, defaultLevel)
	return merged
}

// inherit takes the settings that c lacks from a wider scope.
func (c *Config) inherit(from *Config) {
	c.Normalize = cmp.Or(c.Normalize, from.Normalize)
	c.ValidateFields = cmp.Or(c.ValidateFields, from.ValidateFields)
	c.ValidateNewSchemas = cmp.Or(c.ValidateNewSchemas, from.ValidateNewSchemas)
	c.ValidateRules = cmp.Or(c.ValidateRules, from.ValidateRules)
	c.Level = cmp.Or(c.Level, from.Level)
	c.CompatibilityPolicy = cmp.Or(c.CompatibilityPolicy, from.CompatibilityPolicy)
	c.CompatibilityGroup = cmp.Or(c.CompatibilityGroup, from.CompatibilityGroup)
	c.DefaultMetadata = cmp.Or(c.DefaultMetadata, from.DefaultMetadata)
	c.OverrideMetadata = cmp.Or(c.OverrideMetadata, from.OverrideMetadata)
	c.DefaultRuleSet = cmp.Or(c.DefaultRuleSet, from.DefaultRuleSet)
	c.OverrideRuleSet = cmp.Or(c.OverrideRuleSet, from.OverrideRuleSet)
}

// SetConfig updates a configuration from a request in JSON. Settings that the request omits keep
// their values, and null removes a setting.
func (s *State) SetConfig(subject string, request []byte) (Config, []Record, error) {
	own, _ := s.configs.Get(subject)
	next, err := UpdatedConfig(own, request)
	if err != nil {
		return Config{}, nil, err
	}
	if err := s.checkSetting(subject); err != nil {
		return Config{}, nil, err
	}
	if err := s.checkWritable(subject); err != nil {
		return Config{}, nil, err
	}
	return next, s.records(settingKey(kindConfig, subject), struct {
		Subject string `json:"subject,omitempty"`
		Config
	}{subject, next}), nil
}

// AliasTarget returns the qualified name of the subject that an alias points to. from is the
// subject on which the alias is configured, and supplies the default context.
func AliasTarget(from, alias string) string { return ParseSubject(from).resolve(alias).String() }

// Aliases returns the aliases whose names start with prefix, keyed by target.
func (s *State) Aliases(prefix string) map[string][]string {
	all := map[string][]string{}
	for name, config := range s.configs.Scan {
		if config != nil && config.Alias != "" && hasPrefix(name, prefix) {
			target := AliasTarget(name, config.Alias)
			all[target] = append(all[target], name)
		}
	}
	return all
}

// DeleteConfig deletes a configuration and returns it.
func (s *State) DeleteConfig(subject string) (Config, []Record, error) {
	own, ok := s.Config(subject)
	if !ok {
		return own, nil, subjectNotFound(subject)
	}
	if err := s.checkWritable(subject); err != nil {
		return own, nil, err
	}
	return own, s.records(settingKey(kindConfig, subject), nil), nil
}

func (s *State) checkSetting(subject string) error {
	if !ParseSubject(subject).isValid(true) {
		return invalidSubject(subject)
	}
	return nil
}

func invalidSubject(subject string) error {
	return &Error{CodeInvalidSubject, fmt.Sprintf("The specified subject '%s' is not a valid.", subject)}
}

// Subject modes.
const (
	ReadWrite        = "READWRITE"
	ReadOnly         = "READONLY"
	ReadOnlyOverride = "READONLY_OVERRIDE"
	Import           = "IMPORT" // schemas keep the IDs and versions from their source registry
)

// Mode returns a subject's own mode, and false if it has none. For "" it returns the global mode,
// which always exists.
func (s *State) Mode(subject string) (string, bool) {
	mode, ok := s.modes.Get(subject)
	if !ok && (subject == "" || ParseSubject(subject) == Subject{Context: globalContext}) {
		return ReadWrite, true
	}
	return mode, ok
}

// ModeInScope returns the effective mode of a subject.
func (s *State) ModeInScope(subject string) string {
	if mode, ok := inScope(s.modes, subject); ok {
		return mode
	}
	return ReadWrite
}

// checkWritable returns an error if the subject is read-only.
func (s *State) checkWritable(subject string) error {
	if mode := s.ModeInScope(subject); mode == ReadOnly || mode == ReadOnlyOverride {
		return notInMode(subject, "is in read-only mode")
	}
	return nil
}

func notInMode(subject, reason string) error {
	return &Error{CodeNotPermitted, fmt.Sprintf("Subject %s in context %s %s", subject, ParseSubject(subject).contextPrefix(), reason)}
}

// SetMode sets a mode, or removes it if mode is "". Switching to IMPORT requires that there are no
// active versions in scope, unless force is set.
func (s *State) SetMode(subject, mode string, force bool) ([]Record, error) {
	if err := s.checkSetting(subject); err != nil {
		return nil, err
	}
	if mode == "" {
		return s.records(settingKey(kindMode, subject), nil), nil
	}
	mode = strings.ToUpper(mode)
	if !slices.Contains([]string{ReadWrite, ReadOnly, ReadOnlyOverride, Import}, mode) {
		return nil, &Error{CodeInvalidMode, "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT."}
	}
	var records []Record
	if s.importRequiresEmpty(subject, mode, force) {
		all := s.versionsInScope(subject)
		for _, v := range all {
			if !v.Deleted {
				return nil, &Error{CodeNotPermitted, "Cannot import since found existing subjects"}
			}
			if s.isReferenced(v, WithDeleted) {
				return nil, referenceExists(v)
			}
		}
		records = append(s.removalRecords(all), s.records(settingKey(kindClearSubject, subject), subjectValue{Subject: subject})...)
	}
	return append(records, s.records(settingKey(kindMode, subject), modeValue{subject, mode})...), nil
}

// importRequiresEmpty reports whether a mode change is an unforced switch to IMPORT, which requires
// that there are no active versions in scope.
func (s *State) importRequiresEmpty(subject, mode string, force bool) bool {
	return strings.ToUpper(mode) == Import && s.ModeInScope(subject) != Import && !force
}

// ModeDeletesVersions reports whether SetMode would permanently delete versions.
func (s *State) ModeDeletesVersions(subject, mode string, force bool) bool {
	if !s.importRequiresEmpty(subject, mode, force) {
		return false
	}
	all := s.versionsInScope(subject)
	return len(all) > 0 && !slices.ContainsFunc(all, Active.passes)
}

// DeleteMode deletes a mode and returns it. For a context, recursive also deletes the modes of all
// its subjects.
func (s *State) DeleteMode(subject string, recursive bool) (mode string, records []Record, err error) {
	mode, ok := s.Mode(subject)
	if !ok && !recursive {
		return "", nil, subjectNotFound(subject)
	}
	records = s.records(settingKey(kindMode, subject), nil)
	if at := ParseSubject(subject); recursive && at.Name == "" {
		for other := range s.modes.Scan {
			if o := ParseSubject(other); o.Context == at.Context && other != subject {
				records = append(records, s.records(settingKey(kindMode, other), nil)...)
			}
		}
	}
	return mode, records, nil
}
