package serde

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"uuid"

	"odradek/internal/registry/schema"
)

// Transport sends a request to a schema registry's REST API as the user, and returns the HTTP status
// and body of the response. The path is escaped and may have a query.
type Transport func(ctx context.Context, method, path, body string) (status int, content string, err error)

// RegistryError is a response of the registry with a status other than 200.
type RegistryError struct {
	Status  int
	Message string
}

// Error implements error.
func (e *RegistryError) Error() string {
	return fmt.Sprintf("the schema registry returned HTTP %d: %s", e.Status, e.Message)
}

// IsNotFound reports whether err means that the registry has no such schema.
func IsNotFound(err error) bool {
	failure, ok := errors.AsType[*RegistryError](err)
	return ok && failure.Status == http.StatusNotFound
}

// Limits on a schema together with everything that it references.
const (
	sourceBytesMax = 4 << 20
	referencesMax  = 1000
)

// registry is a client of the REST API.
type registry struct{ send Transport }

// Reference names a version of another subject that a schema uses.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// SubjectFrom returns the subject that the reference means in a schema of the subject referrer,
// whose context it inherits.
func (r Reference) SubjectFrom(referrer string) string {
	if contextOf(r.Subject) != "" {
		return r.Subject
	}
	return contextOf(referrer) + r.Subject
}

// Definition is a schema as the registry's API represents it.
type Definition struct {
	Type       string      `json:"schemaType,omitempty"` // AVRO if empty, PROTOBUF or JSON
	Schema     string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// version is the registry's description of a schema. The fields that are set depend on the request.
type version struct {
	Definition
	Subject string    `json:"subject"`
	ID      int       `json:"id"`
	GUID    uuid.UUID `json:"guid"`
	RuleSet struct {
		DomainRules   []rule `json:"domainRules"`
		EncodingRules []rule `json:"encodingRules"`
	} `json:"ruleSet"`
}

// rule is a rule of a data contract, which clients are expected to execute.
type rule struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Mode     string `json:"mode"`
	Disabled bool   `json:"disabled"`
}

// source is a schema with the text of all its direct and indirect references.
type source struct {
	version
	references []schema.Reference // in dependency order
	bytes      int
}

func (r registry) call(ctx context.Context, method, path, body string, into any) error {
	status, content, err := r.send(ctx, method, path, body)
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		var failure struct{ Message string }
		_ = json.Unmarshal([]byte(content), &failure) // a proxy's error page is not JSON
		return &RegistryError{status, cmp.Or(failure.Message, http.StatusText(status))}
	}
	if err := json.Unmarshal([]byte(content), into); err != nil {
		return fmt.Errorf("invalid response of the schema registry to %s %s: %w", method, path, err)
	}
	return nil
}

// byID fetches a schema. IDs are unique only within a context, so the subject, if known, tells the
// registry which context is meant.
func (r registry) byID(ctx context.Context, id SchemaID, subject string) (*source, error) {
	if id.ID == 0 {
		return r.byGUID(ctx, id.GUID)
	}
	var v version
	path := "/schemas/ids/" + id.String()
	if subject != "" {
		path += "?subject=" + url.QueryEscape(subject)
	}
	err := r.call(ctx, http.MethodGet, path, "", &v)
	if IsNotFound(err) && subject != "" && contextOf(subject) == "" {
		return r.byID(ctx, id, "") // The producer may use another strategy to name subjects.
	}
	if err != nil {
		return nil, err
	}
	v.ID = id.ID
	return r.resolve(ctx, v, contextOf(cmp.Or(v.Subject, subject)))
}

func (r registry) byGUID(ctx context.Context, guid uuid.UUID) (*source, error) {
	var v version
	path := "/schemas/guids/" + guid.String()
	if err := r.call(ctx, http.MethodGet, path, "", &v); err != nil {
		return nil, err
	}
	qualifier := ""
	if len(v.References) > 0 {
		var ids []struct{ Context string }
		if err := r.call(ctx, http.MethodGet, path+"/ids", "", &ids); err != nil {
			return nil, err
		}
		if len(ids) > 0 && ids[0].Context != "." {
			qualifier = ":" + ids[0].Context + ":"
		}
	}
	return r.resolve(ctx, v, qualifier)
}

// latest fetches the latest version of a subject.
func (r registry) latest(ctx context.Context, subject string) (*source, error) {
	var v version
	if err := r.call(ctx, http.MethodGet, versionsPath(subject)+"/latest", "", &v); err != nil {
		return nil, err
	}
	return r.resolve(ctx, v, contextOf(v.Subject))
}

// register adds a schema to a subject unless it is there already, and returns its ID.
func (r registry) register(ctx context.Context, subject string, d Definition) (SchemaID, error) {
	var v version
	err := r.call(ctx, http.MethodPost, versionsPath(subject), requestBody(d), &v)
	return SchemaID{ID: v.ID}, err
}

func versionsPath(subject string) string { return "/subjects/" + url.PathEscape(subject) + "/versions" }

// contextOf returns the ":.context:" at the start of a subject, or "" for the default context.
func contextOf(subject string) string {
	if !strings.HasPrefix(subject, ":.") {
		return ""
	}
	return subject[:strings.IndexByte(subject[1:], ':')+2]
}

// resolve returns root together with all the schemas that it references, directly or indirectly.
// qualifier is the context prefix for references that do not name a context.
func (r registry) resolve(ctx context.Context, root version, qualifier string) (*source, error) {
	s := &source{version: root, bytes: len(root.Schema)}
	seen := map[string]bool{}
	var visit func(references []Reference, qualifier string) error
	visit = func(references []Reference, qualifier string) error {
		if s.bytes > sourceBytesMax || len(seen) > referencesMax {
			return fmt.Errorf("%w: a schema may have at most %d references and a total size of %d MiB", ErrTooExpensive, referencesMax, sourceBytesMax>>20)
		}
		for _, ref := range references {
			if seen[ref.Name] {
				continue
			}
			seen[ref.Name] = true
			var v version
			path := fmt.Sprintf("%s/%d?deleted=true", versionsPath(ref.SubjectFrom(qualifier)), ref.Version)
			if err := r.call(ctx, http.MethodGet, path, "", &v); err != nil {
				return fmt.Errorf("reference %s: %w", ref.Name, err)
			}
			s.bytes += len(v.Schema)
			if err := visit(v.References, contextOf(v.Subject)); err != nil {
				return err
			}
			s.references = append(s.references, schema.Reference{Name: ref.Name, Text: v.Schema})
		}
		return nil
	}
	return s, visit(root.References, qualifier)
}
