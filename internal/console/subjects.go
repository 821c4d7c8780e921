package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/base/pause"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/serde"
)

// startingPause is the interval between requests to a registry that is still starting.
const startingPause = 200 * time.Millisecond

var errNoRegistry = httpError(http.StatusNotFound, "This node has no schema registry. Start it with --schema-registry.")

// registry sends a request to the schema registry as the user, and decodes the response. If the
// registry rejects the request, the error has the registry's message.
func (c *call) registry(method, path string, body, into any) error {
	if c.schemas == nil {
		return errNoRegistry
	}
	content := []byte{}
	if body != nil {
		var err error
		if content, err = json.Marshal(body); err != nil {
			return err
		}
	}
	status, response := c.schemas.request(c.Context(), method, path, string(content))
	// Retry while the registry is starting.
	for start := time.Now(); status == http.StatusServiceUnavailable && time.Since(start) < retryTimeout; {
		if !pause.For(c.Context(), startingPause) {
			break
		}
		status, response = c.schemas.request(c.Context(), method, path, string(content))
	}
	if status != http.StatusOK {
		var rejection struct{ Message string }
		if json.Unmarshal([]byte(response), &rejection) != nil || rejection.Message == "" {
			rejection.Message = http.StatusText(status)
		}
		switch status {
		case http.StatusUnauthorized, http.StatusForbidden: // A 401 would end the session.
			return httpError(http.StatusForbidden, notAllowed+": "+rejection.Message+". The ACLs of a topic also govern its subjects, and Describe allows reading them.")
		case http.StatusNotFound:
			return httpError(status, "The subject does not exist, or was deleted.")
		}
		return httpError(status, rejection.Message)
	}
	return json.Unmarshal([]byte(response), into)
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

func listSubjects(c *call) (any, error) {
	var names []string
	if err := c.registry(http.MethodGet, "/subjects", nil, &names); err != nil {
		return nil, err
	}
	rows, search := []string{}, c.searched()
	for _, name := range names {
		if strings.Contains(strings.ToLower(name), search) {
			rows = append(rows, name)
		}
	}
	return paginate(c, rows, nil), nil
}

// schemaVersion is a version of a subject as the registry describes it.
type schemaVersion struct {
	Version    int             `json:"version"`
	ID         int             `json:"id"`
	Type       string          `json:"schemaType"`
	Schema     string          `json:"schema"`
	References json.RawMessage `json:"references,omitempty"`
}

// subjectView is a subject with all its versions, the newest first.
type subjectView struct {
	Name     string          `json:"name"`
	Level    string          `json:"level"` // compatibility level
	Versions []schemaVersion `json:"versions"`
}

const (
	// versionsMax is the maximum number of versions shown.
	versionsMax = 100
	// versionBytesMax is the total schema size after which older versions are omitted.
	versionBytesMax = 8 << 20
)

func describeSubject(c *call) (any, error) {
	view := subjectView{Name: c.text("name"), Versions: []schemaVersion{}}
	var numbers []int
	if err := c.registry(http.MethodGet, subjectPath(view.Name)+"/versions", nil, &numbers); err != nil {
		return nil, err
	}
	size := 0
	for i := len(numbers) - 1; i >= max(len(numbers)-versionsMax, 0) && size < versionBytesMax; i-- {
		var v schemaVersion
		if err := c.registry(http.MethodGet, fmt.Sprintf("%s/versions/%d", subjectPath(view.Name), numbers[i]), nil, &v); err != nil {
			return nil, err
		}
		v.Schema = string(browse.Indent([]byte(v.Schema), versionBytesMax/2)) // so that versions can be compared line by line
		size += len(v.Schema)
		view.Versions = append(view.Versions, v)
	}
	var level struct {
		Level string `json:"compatibilityLevel"`
	}
	if err := c.registry(http.MethodGet, "/config/"+url.PathEscape(view.Name)+"?defaultToGlobal=true", nil, &level); err == nil {
		view.Level = level.Level
	}
	return view, nil
}

// registerSchema adds a version to a subject. The preview checks its compatibility with the earlier
// versions.
func registerSchema(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Subject, Type string
		Schema        string `console:"long"`
		References    input
	}](c)
	if err != nil {
		return nil, err
	}
	if params.Subject == "" {
		return nil, fieldError("subject", "Enter a subject. The subject for the values of a topic is TOPIC-value.")
	}
	body := serde.Definition{Type: params.Type, Schema: params.Schema}
	for _, line := range params.References.lines() {
		reference, err := serde.ParseReference(line)
		if err != nil {
			return nil, fieldError("references", "Each line %s.", err)
		}
		body.References = append(body.References, reference)
	}
	if err := c.checkSchema(params.Subject, body); err != nil {
		return nil, err
	}
	var numbers []int
	before := ""
	if err := c.registry(http.MethodGet, subjectPath(params.Subject)+"/versions", nil, &numbers); err == nil && len(numbers) > 0 {
		before = fmt.Sprintf("version %d", numbers[len(numbers)-1])
	}
	effects := []effect{{"Newest version", before, "this schema, unless it is registered already"}}
	for _, r := range body.References {
		effects = append(effects, effect{What: "Reference " + r.Name, After: fmt.Sprintf("%s, version %d", r.Subject, r.Version)})
	}
	return &change{
		Title: "Register a schema for " + params.Subject, Confirm: "Register",
		Effects: effects,
		apply: func(c *call) error {
			return c.registry(http.MethodPost, subjectPath(params.Subject)+"/versions", body, new(struct{}))
		},
	}, nil
}

// reasonsMax is the number of incompatibilities that an error lists.
const reasonsMax = 5

// description matches the sentence in one of the registry's reasons, which are not JSON.
var description = regexp.MustCompile(`(?s)^\{errorType:.*?description:['"](.*?)(?:', additionalInfo:.*|"\})$`)

// checkSchema returns an error if a schema is invalid, or incompatible with the subject's versions.
func (c *call) checkSchema(subject string, schema serde.Definition) error {
	var verdict struct {
		Fits     bool     `json:"is_compatible"`
		Messages []string `json:"messages"`
	}
	// With verbose, the registry would report an invalid schema as incompatible.
	path := "/compatibility" + subjectPath(subject) + "/versions"
	err := c.registry(http.MethodPost, path, schema, &verdict)
	if err != nil && explain(err).status == http.StatusUnprocessableEntity {
		return fieldError("schema", "%.500s", err)
	}
	if err != nil || verdict.Fits {
		return err
	}
	if err := c.registry(http.MethodPost, path+"?verbose=true", schema, &verdict); err != nil {
		return err
	}
	reasons := slices.DeleteFunc(verdict.Messages, func(m string) bool {
		return strings.HasPrefix(m, "{") && !strings.HasPrefix(m, "{errorType:") // such as the whole old schema
	})
	text := "The schema is not compatible with the earlier versions. Change it, or the subject's compatibility level."
	for _, reason := range reasons[:min(len(reasons), reasonsMax)] {
		text += fmt.Sprintf("\n• %.300s.", description.ReplaceAllString(reason, "$1"))
	}
	if len(reasons) > reasonsMax {
		text += fmt.Sprintf("\n• and %d more.", len(reasons)-reasonsMax)
	}
	return &problem{status: http.StatusConflict, Field: "schema", Text: text}
}

// languages returns the language of the latest schema of a topic's keys and values, or "" for a part
// without a subject. It omits a part if the registry does not report that in time.
func (c *call) languages(topic string) map[serde.Part]string {
	ctx, cancel := context.WithTimeout(c.Context(), detailTimeout)
	defer cancel()
	all := map[serde.Part]string{}
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		status, response := http.StatusNotFound, ""
		if c.schemas != nil {
			status, response = c.schemas.request(ctx, http.MethodGet, subjectPath(part.Subject(topic))+"/versions/latest", "")
		}
		var latest schemaVersion
		if status == http.StatusNotFound {
			all[part] = ""
		} else if status == http.StatusOK && json.Unmarshal([]byte(response), &latest) == nil {
			all[part] = cmp.Or(latest.Type, "AVRO")
		}
	}
	return all
}

func setCompatibility(c *call) (*change, error) {
	params, err := decodeParams[struct{ Subject, Level string }](c)
	if err != nil {
		return nil, err
	}
	var current struct {
		Level string `json:"compatibilityLevel"`
	}
	path := "/config/" + url.PathEscape(params.Subject)
	if err := c.registry(http.MethodGet, path+"?defaultToGlobal=true", nil, &current); err != nil {
		return nil, err
	}
	return &change{
		Title: "Change the compatibility of " + params.Subject, Confirm: "Change", Effects: []effect{{"Level", current.Level, params.Level}},
		apply: func(c *call) error {
			return c.registry(http.MethodPut, path, map[string]string{"compatibility": params.Level}, new(struct{}))
		},
	}, nil
}

func deleteSubject(c *call) (*change, error) {
	params, err := decodeParams[struct{ Subject string }](c)
	if err != nil {
		return nil, err
	}
	var numbers []int
	if err := c.registry(http.MethodGet, subjectPath(params.Subject)+"/versions", nil, &numbers); err != nil {
		return nil, err
	}
	return &change{
		Title: "Delete subject " + params.Subject, Confirm: "Delete", Effects: []effect{{What: "Versions", Before: english.Plural(len(numbers), "version", "")}},
		Warnings: []string{"Records that were written with its schemas can still be read. The next schema need not be compatible."},
		apply: func(c *call) error {
			return c.registry(http.MethodDelete, subjectPath(params.Subject), nil, new([]int))
		},
	}, nil
}
