package jsonschema

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/ordered"
)

// defaultBase is the base URL of a schema without an ID. Relative references are resolved against
// it.
var defaultBase = &url.URL{Scheme: "registry", Path: "/"}

// defaultDraft applies to a document without $schema, or with one that is not in drafts.
const defaultDraft = 7

var drafts = map[string]int{
	"json-schema.org/schema":               4, // as in Confluent's registry
	"json-schema.org/draft/2020-12/schema": 2020,
	"json-schema.org/draft/2019-09/schema": 2019,
	"json-schema.org/draft-07/schema":      7,
	"json-schema.org/draft-06/schema":      6,
	"json-schema.org/draft-04/schema":      4,
}

// resource is a schema resource in JSON Schema's sense: a document, or a subschema with its own ID.
// URL fragments are resolved relative to it.
type resource struct {
	root    any
	base    *url.URL
	length  int // the length of base as a string
	draft   int
	isMain  bool // whether it is in the main schema and not in a reference
	anchors map[string]any
	// document has all resources of the same document, by URL.
	document map[string]*resource
}

// location is a JSON value and the resource that contains it.
type location struct {
	value any
	in    *resource
}

// objectID identifies an object by the address of its first member. It is nil for other values and
// for empty objects.
type objectID *ordered.Member

func idOf(value any) objectID {
	if o, _ := value.(ordered.Object); len(o) > 0 {
		return &o[0]
	}
	return nil
}

// documents resolves $ref in a schema and its references. It never reads files or the network.
type documents struct {
	references []schema.Reference
	limits     schema.Limits

	byName    map[string]int    // indexes into references
	byFile    map[string][]int  // the same, by the last segment of the name
	loaded    map[int]*resource // by index into references
	roots     []*resource       // in the order of loading
	byURL     map[string]*resource
	resources map[objectID]*resource
	members   map[objectID]map[string]any // an index for the objects that JSON pointers have traversed
}

func newDocuments(references []schema.Reference, limits schema.Limits) *documents {
	d := &documents{
		references: references, limits: limits,
		byName: map[string]int{}, byFile: map[string][]int{}, loaded: map[int]*resource{},
		byURL: map[string]*resource{}, resources: map[objectID]*resource{}, members: map[objectID]map[string]any{},
	}
	for i, r := range references {
		name, _, _ := strings.Cut(r.Name, "#")
		d.byName[name] = i
		d.byFile[lastSegment(name)] = append(d.byFile[lastSegment(name)], i)
	}
	return d
}

func lastSegment(address string) string {
	return unescape(address[strings.LastIndexByte(address, '/')+1:])
}

// urlBytesMin is the overhead, in bytes, that each resolved URL is charged to the names budget in
// addition to its length.
const urlBytesMin = 200

// join resolves an address without a fragment against the base of a resource.
func (d *documents) join(in *resource, address string) (*url.URL, error) {
	if !d.limits.Names.Spend(urlBytesMin + in.length + len(address)) {
		return nil, d.limits.Err()
	}
	joined, err := in.base.Parse(address)
	if err == nil && in.base.Opaque != "" && joined.Scheme == in.base.Scheme && joined.Opaque == "" {
		joined = &url.URL{Scheme: joined.Scheme, Opaque: in.base.Opaque + joined.Path} // such as a URN
	}
	return joined, err
}

// load reads a document that was found at a URL.
func (d *documents) load(text string, at *url.URL) (location, error) {
	value, err := decode(text, d.limits)
	if err != nil {
		return location{}, err
	}
	outer := &resource{
		root: value, base: at, length: len(at.String()), draft: defaultDraft, isMain: len(d.roots) == 0,
		document: map[string]*resource{},
	}
	if o, ok := value.(ordered.Object); ok {
		outer.draft = draftOf(o, defaultDraft)
		// In every draft, the root's ID is accepted under either keyword, even alongside $ref.
		id, ok := o.Text("$id")
		if !ok {
			id, _ = o.Text("id")
		}
		id, _, _ = strings.Cut(id, "#")
		if base, err := d.join(outer, id); err == nil {
			outer.base, outer.length = base, len(base.String())
		}
	}
	outer.document[at.String()], outer.document[outer.base.String()] = outer, outer
	if id := idOf(value); id != nil {
		d.resources[id] = outer
	}
	d.roots = append(d.roots, outer)
	d.index(value, outer)
	return location{value, outer}, d.limits.Err()
}

func draftOf(o ordered.Object, otherwise int) int {
	name, _ := o.Text("$schema")
	_, name, _ = strings.Cut(strings.TrimSuffix(name, "#"), "://")
	if draft, ok := drafts[name]; ok {
		return draft
	}
	return otherwise
}

// index finds the resources and anchors in a value that may be or contain schemas.
func (d *documents) index(value any, in *resource) {
	list, _ := value.([]any)
	for _, each := range list {
		d.index(each, in)
	}
	o, _ := value.(ordered.Object)
	if len(o) == 0 {
		return
	}
	in = d.identify(o, in)
	for _, m := range o {
		switch m.Name {
		case "const", "default", "enum", "examples": // These hold data.
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
			named, _ := m.Value.(ordered.Object)
			for _, each := range named {
				d.index(each.Value, in)
			}
		default:
			d.index(m.Value, in)
		}
	}
}

// identify records the ID and the anchors of a schema, and returns the resource that it belongs to.
// If two schemas have the same ID or anchor, the first wins.
func (d *documents) identify(o ordered.Object, in *resource) *resource {
	draft, keyword := draftOf(o, in.draft), "$id"
	if draft == 4 {
		keyword = "id"
	}
	id, _ := o.Text(keyword)
	if _, isRef := o.Text("$ref"); isRef && draft < 2019 {
		id = ""
	}
	address, fragment, _ := strings.Cut(id, "#")
	if address != "" && idOf(o) != idOf(in.root) {
		if base, err := d.join(in, address); err == nil && in.document[base.String()] == nil {
			in = &resource{root: o, base: base, length: len(base.String()), draft: draft, isMain: in.isMain, document: in.document}
			in.document[base.String()], d.resources[idOf(o)] = in, in
		}
	}
	anchor, _ := o.Text("$anchor")
	dynamic, _ := o.Text("$dynamicAnchor")
	legacyID, _ := o.Text("id") // Confluent's registry finds such an anchor in any draft.
	_, legacy, _ := strings.Cut(legacyID, "#")
	for _, name := range []string{unescape(fragment), anchor, dynamic, legacy} {
		if name != "" && in.anchors[name] == nil {
			if in.anchors == nil {
				in.anchors = map[string]any{}
			}
			in.anchors[name] = o
		}
	}
	return in
}

func unescape(fragment string) string {
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		return unescaped
	}
	return fragment
}

// enter returns the location of a value nested in the resource in. If the value has its own ID, the
// location refers to the value's own resource instead.
func (d *documents) enter(value any, in *resource) location {
	if own := d.resources[idOf(value)]; own != nil {
		in = own
	}
	return location{value, in}
}

// resolve returns the target of a $ref.
func (d *documents) resolve(ref string, in *resource) (location, error) {
	address, fragment, _ := strings.Cut(ref, "#")
	if address != "" {
		target, err := d.join(in, address)
		if err != nil {
			return location{}, fmt.Errorf("$ref %q: %w", ref, err)
		}
		in, err = d.find(address, target, in)
		if errors.Is(err, errNoDocument) && target.Host == "json-schema.org" {
			return opaque(target.Host + target.Path + "#" + fragment), nil // a metaschema
		}
		if err != nil {
			return location{}, fmt.Errorf("$ref %q: %w", ref, err)
		}
	}
	target, ok := d.follow(unescape(fragment), in)
	if !ok || !isSchema(target.value) {
		return location{}, fmt.Errorf("$ref %q does not point to a schema", ref)
	}
	return target, nil
}

// opaque returns a placeholder for a schema whose text is not available. It is compatible only with
// itself.
func opaque(address string) location {
	return location{ordered.Object{{Name: "const", Value: address}}, &resource{draft: defaultDraft}}
}

var errNoDocument = errors.New("no reference of the schema has this name, and nothing is fetched from elsewhere")

// find returns the resource at the URL target. address is the same URL before resolution, as
// written in a $ref of the resource from.
func (d *documents) find(address string, target *url.URL, from *resource) (*resource, error) {
	key := target.String()
	if found := from.document[key]; found != nil {
		return found, nil
	}
	if i, ok := d.byName[address]; ok {
		return d.reference(i, target)
	}
	if found := d.byURL[key]; found != nil {
		return found, nil
	}
	// A reference's name may be relative to the URL of any loaded document, so try each one as the
	// base.
	for _, i := range slices.Backward(d.byFile[lastSegment(key)]) {
		name, _, _ := strings.Cut(d.references[i].Name, "#")
		for _, root := range d.roots {
			joined, err := d.join(root, name)
			if errors.Is(err, schema.ErrLimit) {
				return nil, err
			}
			if err == nil && joined.String() == key {
				return d.reference(i, target)
			}
		}
	}
	return nil, errNoDocument
}

// reference returns the root resource of the i-th reference, and loads its document on first use.
func (d *documents) reference(i int, at *url.URL) (*resource, error) {
	if d.loaded[i] == nil {
		root, err := d.load(d.references[i].Text, at)
		if err != nil {
			return nil, err
		}
		d.loaded[i], d.byURL[root.in.base.String()] = root.in, root.in
	}
	d.byURL[at.String()] = d.loaded[i]
	return d.loaded[i], nil
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// follow finds an anchor or the target of a JSON pointer.
func (d *documents) follow(fragment string, in *resource) (location, bool) {
	if fragment == "" {
		return location{in.root, in}, true
	}
	pointer, ok := strings.CutPrefix(fragment, "/")
	if !ok {
		return d.enter(in.anchors[fragment], in), in.anchors[fragment] != nil
	}
	at, ok := d.descend(location{in.root, in}, pointer)
	if rest, isDefs := strings.CutPrefix(pointer, "$defs/"); !ok && isDefs {
		return d.descend(location{in.root, in}, "definitions/"+rest) // as in Confluent's registry
	}
	if !ok && pointer == "" { // "#/" is a common way to write "#".
		return location{in.root, in}, true
	}
	return at, ok
}

func (d *documents) descend(at location, pointer string) (location, bool) {
	for step := range strings.SplitSeq(pointer, "/") {
		var next any
		switch v := at.value.(type) {
		case ordered.Object:
			next = d.member(v, pointerEscapes.Replace(step))
		case []any:
			if i, err := strconv.Atoi(step); err == nil && 0 <= i && i < len(v) {
				next = v[i]
			}
		}
		if next == nil {
			return location{}, false
		}
		at = d.enter(next, at.in)
	}
	return at, true
}

// member returns the value of an object's member, or nil. It builds an index for large objects,
// which may hold thousands of definitions.
func (d *documents) member(o ordered.Object, name string) any {
	const scannedMax = 16
	if len(o) <= scannedMax {
		value, _ := o.Get(name)
		return value
	}
	members := d.members[idOf(o)]
	if members == nil {
		members = make(map[string]any, len(o))
		for _, m := range o {
			members[m.Name] = m.Value
		}
		d.members[idOf(o)] = members
	}
	return members[name]
}
