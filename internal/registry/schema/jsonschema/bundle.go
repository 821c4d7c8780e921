package jsonschema

import (
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/ordered"
)

// Bundle returns a schema and its references as one valid document of draft 2020-12, in the types of
// encoding/json. A validator that compiles it reads the schema as the registry does, whatever its draft
// and its harmless flaws. The keyword format remains only where the original draft asserts it, and a
// dynamic reference is resolved like a static one.
func Bundle(text string, references []schema.Reference) (any, error) {
	b := bundler{documents: newDocuments(references, schema.NewLimits(text, references)), pointers: map[objectID]string{}}
	root, err := b.load(text, defaultBase)
	if err != nil {
		return nil, err
	}
	definitions := map[string]any{"root": b.translate(root, "#/$defs/root")}
	for i := 0; i < len(b.links); i++ { // translate adds links
		link := b.links[i]
		target, err := b.resolve(link.ref, link.in)
		if err != nil {
			return nil, err
		}
		if target.in.base == nil { // a metaschema, whose text is not available
			continue
		}
		pointer, known := b.pointers[idOf(target.value)]
		if !known {
			name := strconv.Itoa(i)
			pointer = "#/$defs/" + name
			definitions[name] = b.translate(target, pointer)
		}
		link.from["$ref"] = pointer
	}
	return map[string]any{"$schema": "https://json-schema.org/draft/2020-12/schema", "$ref": "#/$defs/root", "$defs": definitions}, nil
}

type bundler struct {
	*documents
	pointers map[objectID]string // of the subschemas that are in the bundle
	links    []link
}

// link is a reference that has yet to be resolved.
type link struct {
	from map[string]any
	ref  string
	in   *resource
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// translate returns the subschema at a location, which will be at pointer in the bundle.
func (b *bundler) translate(at location, pointer string) any {
	id := idOf(at.value)
	if id == nil {
		return at.value != false
	}
	if known, ok := b.pointers[id]; ok {
		return map[string]any{"$ref": known}
	}
	b.pointers[id] = pointer
	out, o := map[string]any{}, at.value.(ordered.Object)
	for _, name := range []string{"$ref", "$dynamicRef", "$recursiveRef"} {
		if ref, ok := o.Text(name); ok && (name == "$ref" || at.in.draft >= 2019) {
			b.links = append(b.links, link{out, ref, at.in})
			if at.in.draft < 2019 {
				return out // These drafts ignore the other keywords.
			}
			break
		}
	}
	s, _ := readKeywords(at) // Invalid keywords are left out.
	for _, m := range s.keywords {
		if name, value := modernize(s, m); name != "" {
			out[name] = b.translateKeyword(s, name, value, pointer+"/"+name)
		}
	}
	return out
}

// modernize returns the name and the value that a keyword has in draft 2020-12. The name is empty if
// the keyword has no effect, or a value that this draft forbids.
func modernize(s subschema, m ordered.Member) (name string, value any) {
	list, isList := m.Value.([]any)
	n, isNumber := m.Value.(json.Number)
	size, _ := n.Float64()
	isCount := isNumber && keywords[m.Name].kind != number
	switch {
	case m.Name == "const" || m.Name == "enum":
	case m.Name == "$ref", m.Name == "default", isList && len(list) == 0,
		m.Name == "format" && (s.in.draft >= 2019 || !is[string](m.Value)),
		m.Name == "multipleOf" && size <= 0,
		isCount && (size < 0 || size != float64(int64(size))):
		return "", nil
	case m.Name == "items" && isList:
		return "prefixItems", m.Value
	case m.Name == "additionalItems" && is[[]any](get[any](s, "items")):
		return "items", m.Value
	case m.Name == "additionalItems":
		return "", nil
	case strings.HasPrefix(m.Name, "exclusive") && !isNumber: // a flag for the bound, as in draft 4
		if bound := get[any](s, "m"+strings.TrimPrefix(m.Name, "exclusiveM")); m.Value == true && bound != nil {
			return m.Name, bound
		}
		return "", nil
	}
	return m.Name, m.Value
}

// translateKeyword translates the subschemas in a keyword's value.
func (b *bundler) translateKeyword(s subschema, name string, value any, pointer string) any {
	// translate converts a subschema, a list of subschemas or a list of names.
	var translate func(value any, pointer string) any
	translate = func(value any, pointer string) any {
		list, isList := value.([]any)
		switch {
		case isSchema(value):
			return b.translate(b.enter(value, s.in), pointer)
		case !isList:
			return value
		case len(list) > 0 && is[string](list[0]):
			names := slices.Clone(list)
			slices.SortFunc(names, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
			return slices.Compact(names)
		}
		all := make([]any, len(list))
		for i, each := range list {
			all[i] = translate(each, pointer+"/"+strconv.Itoa(i))
		}
		return all
	}
	switch name {
	case "const", "enum":
		return plain(value)
	case "properties", "patternProperties", "dependencies", "dependentRequired", "dependentSchemas":
		members := map[string]any{}
		for _, m := range value.(ordered.Object) {
			members[m.Name] = translate(m.Value, pointer+"/"+url.PathEscape(pointerEscaper.Replace(m.Name)))
		}
		return members
	}
	return translate(value, pointer)
}

// plain converts the objects in a value to maps.
func plain(value any) any {
	switch v := value.(type) {
	case ordered.Object:
		members := make(map[string]any, len(v))
		for _, m := range v {
			members[m.Name] = plain(m.Value)
		}
		return members
	case []any:
		items := make([]any, len(v))
		for i, each := range v {
			items[i] = plain(each)
		}
		return items
	}
	return value
}
