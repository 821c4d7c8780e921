package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"

	"odradek/internal/node/web"
)

// decode parses the JSON body of the request.
func (c *call) decode(into any) error {
	if err := web.CheckElements(c.body); err != nil {
		return err
	}
	if err := json.Unmarshal(c.body, into); err != nil {
		return httpError(http.StatusBadRequest, "The request can't be read: "+err.Error())
	}
	return checkNames(reflect.ValueOf(into))
}

// checkNames applies web.CheckName to all strings in v, except in fields with the tag
// console:"long". It checks decoded values, because decoding triples each byte of invalid UTF-8.
func checkNames(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.String:
		return web.CheckName(v.String())
	case reflect.Pointer, reflect.Interface:
		return checkNames(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			err = cmp.Or(err, checkNames(v.Index(i)))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			err = cmp.Or(err, checkNames(entry.Key()), checkNames(entry.Value()))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("console") != "long" {
				err = cmp.Or(err, checkNames(v.Field(i)))
			}
		}
	}
	return err
}
