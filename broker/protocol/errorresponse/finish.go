package errorresponse

import (
	"reflect"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// errorFields records where a message type has error codes and messages.
type errorFields struct {
	code    int // the field index of ErrorCode, or -1 if there is none
	message int // the field index of ErrorMessage or StatusDetail, or -1
	lists   []errorList
}

// errorList is a slice field whose elements contain error codes.
type errorList struct {
	field  int
	within *errorFields
}

// errorFieldsByType caches the *errorFields of each response type, keyed by reflect.Type.
var errorFieldsByType sync.Map

// Finish shortens the error messages that are too long to be encoded, because they quote the request.
// It passes each error code to count, unless count is nil.
func Finish(resp kmsg.Response, count func(key, code int16)) {
	value := reflect.ValueOf(resp).Elem()
	fields, known := errorFieldsByType.Load(value.Type())
	if !known {
		fields, _ = errorFieldsByType.LoadOrStore(value.Type(), errorFieldsOf(value.Type()))
	}
	fields.(*errorFields).finish(value, resp.Key(), count)
}

func errorFieldsOf(message reflect.Type) *errorFields {
	fields := &errorFields{code: -1, message: -1}
	for i := range message.NumField() {
		field := message.Field(i)
		switch field.Name {
		case "ErrorCode":
			fields.code = i
		case "ErrorMessage", "StatusDetail":
			fields.message = i
		}
		if field.Type.Kind() != reflect.Slice || field.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		if within := errorFieldsOf(field.Type.Elem()); within.code >= 0 || within.message >= 0 || within.lists != nil {
			fields.lists = append(fields.lists, errorList{i, within})
		}
	}
	return fields
}

func (f *errorFields) finish(message reflect.Value, key int16, count func(key, code int16)) {
	if f.code >= 0 && count != nil {
		count(key, int16(message.Field(f.code).Int()))
	}
	if f.message >= 0 {
		if text := reflect.Indirect(message.Field(f.message)); text.IsValid() && text.Len() > wire.StringBytesMax {
			const ellipsis = "..."
			text.SetString(strings.ToValidUTF8(text.String()[:wire.StringBytesMax-len(ellipsis)], "") + ellipsis)
		}
	}
	for _, list := range f.lists {
		items := message.Field(list.field)
		for i := range items.Len() {
			list.within.finish(items.Index(i), key, count)
		}
	}
}
