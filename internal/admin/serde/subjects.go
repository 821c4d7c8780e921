package serde

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Subjects manages the subjects of a schema registry.
type Subjects struct{ registry }

// NewSubjects returns a client that sends its requests through send.
func NewSubjects(send Transport) *Subjects { return &Subjects{registry{send}} }

// Registered is a schema in a registry. If it was fetched by ID, it may lack a subject and version.
type Registered struct {
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	ID      int    `json:"id"`
	Definition
	Metadata map[string]any `json:"metadata,omitzero"`
	RuleSet  map[string]any `json:"ruleSet,omitzero"`
}

// Latest is the version number that selects a subject's latest version.
const Latest = -1

// ParseVersion parses a version number, or "latest".
func ParseVersion(text string) (int, error) {
	if text == "latest" {
		return Latest, nil
	}
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 {
		return 0, fmt.Errorf("a version must be a positive number or latest, got %q", text)
	}
	return number, nil
}

// ParseReference parses NAME=SUBJECT:VERSION. Its error starts with "must be".
func ParseReference(text string) (Reference, error) {
	name, target, _ := strings.Cut(text, "=")
	colon := strings.LastIndexByte(target, ':')
	version, err := ParseVersion(target[colon+1:])
	if name == "" || colon < 1 || err != nil {
		return Reference{}, fmt.Errorf("must be NAME=SUBJECT:VERSION, such as money.proto=money:1, got %q", text)
	}
	return Reference{Name: name, Subject: target[:colon], Version: version}, nil
}

// Names returns the subjects that the user may see, sorted.
func (s *Subjects) Names(ctx context.Context) (names []string, err error) {
	err = s.call(ctx, http.MethodGet, "/subjects", "", &names)
	slices.Sort(names)
	return names, err
}

// Versions returns the numbers of a subject's versions.
func (s *Subjects) Versions(ctx context.Context, subject string) (numbers []int, err error) {
	err = s.call(ctx, http.MethodGet, versionsPath(subject), "", &numbers)
	return numbers, err
}

// Get fetches a version of a subject.
func (s *Subjects) Get(ctx context.Context, subject string, number int) (Registered, error) {
	return s.fetch(ctx, http.MethodGet, fmt.Sprintf("%s/%d", versionsPath(subject), number), "")
}

// GetByID fetches the schema that has an ID.
func (s *Subjects) GetByID(ctx context.Context, id int) (Registered, error) {
	found, err := s.fetch(ctx, http.MethodGet, fmt.Sprint("/schemas/ids/", id), "")
	found.ID = id
	return found, err
}

// LookUp fetches the version of a subject that the registry considers equal to d.
func (s *Subjects) LookUp(ctx context.Context, subject string, d Definition) (Registered, error) {
	return s.fetch(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject), requestBody(d))
}

func (s *Subjects) fetch(ctx context.Context, method, path, body string) (found Registered, err error) {
	err = s.call(ctx, method, path, body, &found)
	found.Type = cmp.Or(found.Type, "AVRO")
	return found, err
}

// Register adds a schema to a subject unless it is there already, and returns its version.
func (s *Subjects) Register(ctx context.Context, subject string, d Definition) (Registered, error) {
	if _, err := s.register(ctx, subject, d); err != nil {
		return Registered{}, err
	}
	// Older registries respond to a registration with only the ID.
	return s.LookUp(ctx, subject, d)
}

// Check returns the reasons why the subject would not accept d as a new version, if there are any.
func (s *Subjects) Check(ctx context.Context, subject string, d Definition) ([]string, error) {
	var verdict struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	err := s.call(ctx, http.MethodPost, "/compatibility"+versionsPath(subject)+"?verbose=true", requestBody(d), &verdict)
	if err != nil || verdict.Compatible {
		return nil, err
	}
	// One of the messages quotes the entire earlier schema, which would bury the reasons.
	reasons := slices.DeleteFunc(verdict.Messages, func(m string) bool { return strings.HasPrefix(m, "{oldSchema:") })
	if len(reasons) == 0 {
		reasons = []string{"the registry gave no reason"}
	}
	return reasons, nil
}

// Compatibility returns a subject's own compatibility level, or "" if it inherits one.
func (s *Subjects) Compatibility(ctx context.Context, subject string) (string, error) {
	var settings struct{ CompatibilityLevel string }
	err := s.call(ctx, http.MethodGet, "/config/"+url.PathEscape(subject), "", &settings)
	if IsNotFound(err) {
		return "", nil
	}
	return settings.CompatibilityLevel, err
}

// SetCompatibility sets a subject's compatibility level.
func (s *Subjects) SetCompatibility(ctx context.Context, subject, level string) error {
	return s.call(ctx, http.MethodPut, "/config/"+url.PathEscape(subject), requestBody(map[string]string{"compatibility": level}), new(any))
}

// Delete soft-deletes a subject. Its schemas stay available by ID, so records can still be decoded.
func (s *Subjects) Delete(ctx context.Context, subject string) error {
	return s.call(ctx, http.MethodDelete, "/subjects/"+url.PathEscape(subject), "", new(any))
}

func requestBody(value any) string {
	body, _ := json.Marshal(value) // Requests consist of strings and integers, so this cannot fail.
	return string(body)
}
