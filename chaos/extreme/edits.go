package extreme

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// edit changes one field of a request.
type edit struct {
	// path leads to the field. An empty name stands for an array's first element or a pointer's target.
	path        []string
	description string
	kind        editKind
	apply       func(field reflect.Value, t *Tenant)
}

// editKind distinguishes the edits whose costs can multiply.
type editKind int8

const (
	otherEdit editKind = iota
	longString
	largeNumber
	duplicateElements
	distinctElements
)

func (e edit) repeats() bool { return e.kind == duplicateElements || e.kind == distinctElements }

// contains reports whether inner changes the same field as e, or a part of it.
func (e edit) contains(inner edit) bool {
	return len(inner.path) >= len(e.path) && slices.Equal(inner.path[:len(e.path)], e.path)
}

// multiplies reports whether the cost of two edits could be their product, although the size of the
// request is only their sum. e is applied first.
func (e edit) multiplies(array edit) bool {
	switch {
	case !array.repeats():
		return false
	case e.kind == distinctElements:
		return array.kind == distinctElements && !e.contains(array) && slices.Compare(e.path, array.path) < 0
	}
	return e.kind == largeNumber || e.kind == longString && !array.contains(e)
}

// editsOf returns the edits of a field of type t, and of all fields in it.
func editsOf(t reflect.Type, path []string) (edits []edit) {
	add := func(kind editKind, description string, apply func(reflect.Value, *Tenant)) {
		edits = append(edits, edit{path, description, kind, apply})
	}
	set := func(kind editKind, description string, value any) {
		add(kind, description, func(f reflect.Value, _ *Tenant) { f.Set(reflect.ValueOf(value).Convert(t)) })
	}
	padded := func(kind editKind, size int, padding string) {
		add(kind, fmt.Sprintf("%d bytes of %q", size, padding), func(f reflect.Value, _ *Tenant) { pad(f, size, padding) })
	}
	inside := func(t reflect.Type, name string) {
		edits = append(edits, editsOf(t, append(slices.Clip(path), name))...)
	}

	if t.Kind() == reflect.Struct {
		for _, f := range fieldsOf(t) {
			inside(f.Type, f.Name)
		}
		return edits
	}
	zero := reflect.Zero(t)
	set(otherEdit, "zero", zero.Interface())
	names := fieldNames(path)
	if name := names[len(names)-1]; reflect.TypeOf(Names{}.values()[name]) == t {
		add(otherEdit, "another tenant's", func(f reflect.Value, t *Tenant) { f.Set(reflect.ValueOf(t.Other.values()[name])) })
	}
	switch {
	case t.Kind() == reflect.Pointer:
		inside(t.Elem(), "")
	case isArray(t):
		add(duplicateElements, "duplicates", repeat)
		add(distinctElements, "distinct elements", func(f reflect.Value, t *Tenant) {
			repeat(f, t)
			for i := 1; i < f.Len(); i++ {
				distinguish(f.Index(i), i)
			}
		})
		inside(t.Elem(), "")
	case t.Kind() == reflect.Slice:
		add(longString, "64 KiB", func(f reflect.Value, _ *Tenant) { f.SetBytes(slices.Concat(f.Bytes(), make([]byte, 64<<10))) })
	case t.Kind() == reflect.String:
		padded(otherEdit, 249, "x") // the longest topic name
		padded(otherEdit, 249, "\xff")
		padded(longString, math.MaxInt16, "x")
		padded(otherEdit, math.MaxInt16, "\x00") // grows when it is quoted
		padded(otherEdit, math.MaxInt16+1, "x")
		add(otherEdit, "a length that wraps around", func(f reflect.Value, t *Tenant) { pad(f, 1<<16+len(t.Other.TransactionalID), "x") })
	case t.Kind() == reflect.Bool:
		set(otherEdit, "true", true)
	case zero.CanInt():
		set(otherEdit, "1", 1)
		set(otherEdit, "-1", -1)
		set(otherEdit, "-2", -2)
		set(otherEdit, "minimum", int64(-1)<<(t.Bits()-1))
		set(largeNumber, "maximum", int64(math.MaxInt64)>>(64-t.Bits()))
	case zero.CanUint():
		set(otherEdit, "maximum", uint64(math.MaxUint64))
	case zero.CanFloat():
		set(otherEdit, "NaN", math.NaN())
		set(otherEdit, "infinity", math.Inf(1))
	}
	return edits
}

func fieldNames(path []string) []string {
	return slices.DeleteFunc(slices.Clone(path), func(name string) bool { return name == "" })
}

// pad extends a string. It keeps its prefix, and with it the tenant's permissions.
func pad(field reflect.Value, size int, padding string) {
	field.SetString(field.String() + strings.Repeat(padding, max(size-field.Len(), 0)))
}

func repeat(array reflect.Value, t *Tenant) {
	first := array.Index(0)
	array.Set(reflect.MakeSlice(array.Type(), t.Elements, t.Elements))
	for i := range t.Elements {
		array.Index(i).Set(first)
	}
}

// distinguish makes the i-th copy of an element differ from the others, in its leading fields. It
// reports whether it changed a name or a number, which unlike a topic ID all versions have.
func distinguish(v reflect.Value, i int) bool {
	switch v.Kind() {
	case reflect.String:
		v.SetString(v.String() + "-" + strconv.Itoa(i))
		return true
	case reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(v.Int() + int64(i))
		return true
	case reflect.Pointer:
		if !v.IsNil() {
			shared := v.Elem()
			v.Set(reflect.New(shared.Type()))
			v.Elem().Set(shared)
			return distinguish(v.Elem(), i)
		}
	case reflect.Struct:
		if id := v.FieldByName("TopicID"); id.IsValid() && !id.IsZero() {
			binary.BigEndian.PutUint32(id.Bytes(), uint32(i))
		}
		for f := range v.NumField() {
			if v.Field(f).CanSet() && distinguish(v.Field(f), i) {
				return true
			}
		}
	}
	return false
}
