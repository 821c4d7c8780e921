package extreme

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// Names identifies resources of a tenant.
type Names struct {
	Topic                  string
	TopicID                [16]byte
	Group, TransactionalID string
}

// Tenant describes the sender of the requests.
type Tenant struct {
	// Own has the resources that the tenant uses. The topic must exist, and the tenant's permissions
	// should also cover longer names with these prefixes.
	Own Names
	// Other has resources that the tenant may not use. If its transactional ID is a prefix of the
	// tenant's own, some requests have an ID that a 16-bit length would truncate to it.
	Other Names
	// Elements is the length of long arrays.
	Elements int
}

// Case describes a request.
type Case struct {
	key      kmsg.Key
	version  int16
	sequence int // index in the result of sequences
	edits    []edit
}

// Cases returns the valid requests of an API version, and those that differ from one in one field.
func Cases(key kmsg.Key, version int16) (cases []Case) {
	edits := editsIn(key, version)
	for i := range sequences(key, version, Names{}) {
		cases = append(cases, Case{key, version, i, nil})
		for _, e := range edits {
			cases = append(cases, Case{key, version, i, []edit{e}})
		}
	}
	return cases
}

// Products returns the requests that combine a long array with a long string, a large number or
// another long array.
func Products(key kmsg.Key, version int16) (cases []Case) {
	edits := editsIn(key, version)
	for i := range sequences(key, version, Names{}) {
		for _, array := range edits {
			for _, e := range edits {
				if e.multiplies(array) {
					cases = append(cases, Case{key, version, i, []edit{e, array}})
				}
			}
		}
	}
	return cases
}

// editsIn returns the edits that change the encoding of a request in the given version.
func editsIn(key kmsg.Key, version int16) (edits []edit) {
	t := &Tenant{Own: Names{"own", [16]byte{1}, "own", "own"}, Other: Names{"other", [16]byte{2}, "other", "other"}, Elements: 2}
	v := typicalValues(t.Own)
	for _, e := range editsOf(reflect.TypeOf(key.Request()).Elem(), nil) {
		req := v.request(key, version)
		before := req.AppendTo(nil)
		if v.edit(req, e, t); !bytes.Equal(before, req.AppendTo(nil)) {
			edits = append(edits, e)
		}
	}
	return edits
}

// edit applies e to a request, after adding the elements on the way to its field, and returns the
// field.
func (v values) edit(req kmsg.Request, e edit, t *Tenant) reflect.Value {
	field, parent, name := reflect.ValueOf(req).Elem(), "", ""
	for _, next := range e.path {
		if next == "" {
			field = v.element(field, parent, name)
		} else {
			field, parent, name = field.FieldByName(next), name, next
		}
	}
	if e.repeats() {
		v.element(field, parent, name)
	}
	e.apply(field, t)
	return field
}

// IsValid reports whether no field of the request is changed.
func (c Case) IsValid() bool { return len(c.edits) == 0 }

// String names the API, the version and the changed fields.
func (c Case) String() string {
	text := fmt.Sprintf("%s v%d, sequence %d", c.key.Name(), c.version, c.sequence)
	for _, e := range c.edits {
		text += fmt.Sprintf(", %s: %s", strings.Join(fieldNames(e.path), "."), e.description)
	}
	return text
}

// Prepare sends the requests that the case depends on, and returns the case's own request.
func (c Case) Prepare(t *Tenant, send func(kmsg.Request) (kmsg.Response, error)) (kmsg.Request, error) {
	known := typicalValues(t.Own)
	request := func(s step) kmsg.Request {
		v := maps.Clone(known)
		maps.Copy(v, s.values)
		return v.request(s.key, s.version)
	}
	steps := sequences(c.key, c.version, t.Own)[c.sequence]
	for _, s := range steps[:len(steps)-1] {
		resp, err := send(request(s))
		if err != nil {
			return nil, fmt.Errorf("%s before %s: %w", s.key.Name(), c, err)
		}
		known.learn(resp)
	}
	req := request(steps[len(steps)-1])
	for _, e := range c.edits {
		// An edit that exceeds the limit is never combined with another.
		if field := known.edit(req, e, t); field.Kind() == reflect.String && field.Len() > wire.StringBytesMax {
			value := field.String()
			field.SetString(value[:wire.StringBytesMax])
			return overlong{req, value}, nil
		}
	}
	return req, nil
}
