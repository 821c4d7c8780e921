package config

import (
	"math"
	"reflect"
	"strings"
	"time"

	"odradek/broker/base/clamp"
)

// section is a pointer to a configuration struct, with the keys that fill its fields.
type section struct {
	fields any
	keys   []Key
}

func tablesOf(sections []section) (tables [][]Key) {
	for _, s := range sections {
		tables = append(tables, s.keys)
	}
	return tables
}

// table builds the key table for a struct type. rows receives a model struct and binds keys to its
// fields by pointer, as with package flag. fill can then set the same fields in any struct of that
// type. The table is built only once, because layers are resolved often.
func table[T any](rows func(*T) []Key) []Key {
	model := new(T)
	keys := rows(model)
	for i := range keys {
		k := &keys[i]
		if k.Field == nil {
			continue
		}
		if k.path = pathOf(reflect.ValueOf(model).Elem(), k.Field); k.path == nil {
			panic("config: " + k.Name + ": Field does not point into the table's struct")
		}
		if _, isTime := k.Field.(*time.Duration); isTime {
			k.unit = unitOf(k.Name)
		}
	}
	return keys
}

// pathOf returns the index path, for FieldByIndex, of the field that pointer points to, or nil if
// it is not in the struct.
func pathOf(in reflect.Value, pointer any) []int {
	for i := range in.NumField() {
		field := in.Field(i)
		if field.Addr().Interface() == pointer {
			return []int{i}
		}
		if field.Kind() == reflect.Struct {
			if path := pathOf(field, pointer); path != nil {
				return append([]int{i}, path...)
			}
		}
	}
	return nil
}

// unitOf returns the time unit at the end of a key's name.
func unitOf(name string) time.Duration {
	unit := map[string]time.Duration{"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour}[name[strings.LastIndexByte(name, '.')+1:]]
	if unit == 0 {
		panic("config: " + name + " has no unit, and its field is a time.Duration")
	}
	return unit
}

// fill sets each key's field, in the struct that fields points to, to the key's value. A null value
// leaves the field unchanged.
func fill(fields any, keys []Key, value func(*Key) any) {
	into := reflect.ValueOf(fields).Elem()
	for i := range keys {
		k := &keys[i]
		if k.path == nil {
			continue
		}
		field := into.FieldByIndex(k.path)
		switch v := value(k).(type) {
		case int64:
			switch {
			case k.unit != 0 && k.Never:
				v = int64(clamp.DurationOrNever(v, k.unit))
			case k.unit != 0:
				v = int64(clamp.Duration(v, k.unit))
			}
			// A field may be narrower than its key's type, and a limit must not wrap around.
			most := int64(math.MaxInt64) >> (64 - field.Type().Bits())
			field.SetInt(min(max(v, -most-1), most))
		case bool:
			field.SetBool(v)
		case float64:
			field.SetFloat(v)
		case string:
			field.SetString(v)
		case []string:
			field.Set(reflect.ValueOf(v))
		}
	}
}

// Defaults returns the configuration of a node without any settings.
func Defaults() Node {
	n, err := Layers{}.node()
	if err != nil {
		panic("config: the defaults are invalid: " + err.Error())
	}
	return n
}
