// Package errorresponse builds the response that rejects a request of any type, and prepares the
// errors of any response for sending.
package errorresponse

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// To returns a response to req that reports err for every topic, partition, group or resource in the
// request. If the request names none, err is the top-level error.
func To(req kmsg.Request, err *kerr.Error) kmsg.Response {
	resp := req.ResponseKind()
	from, to := reflect.ValueOf(req).Elem(), reflect.ValueOf(resp).Elem()
	if !mirror(from, to, err.Code) && !setCode(to, err.Code) {
		addErrorElement(to, err.Code)
	}
	return resp
}

// SetTopLevel sets the error code of the entire response, if it has one.
func SetTopLevel(resp kmsg.Response, err *kerr.Error) {
	setCode(reflect.ValueOf(resp).Elem(), err.Code)
}

// requestListNames maps the name of a list field in a response to the names of the corresponding
// list fields in requests, where the names differ.
var requestListNames = map[string][]string{
	"Topics":            {"TopicNames"},
	"Coordinators":      {"CoordinatorKeys"},
	"TransactionStates": {"TransactionalIDs"},
	"Results":           {"Groups", "Creations", "Filters", "Upsertions", "Deletions"},
	"Responses":         {"Topics", "Resources"},
}

// mirror adds an element with the error code to resp's lists for each element of req's lists. It
// reports whether it set any error code.
func mirror(req, resp reflect.Value, code int16) (hasError bool) {
	for i := range resp.NumField() {
		field := resp.Type().Field(i)
		if !isList(field.Type) {
			continue
		}
		for _, name := range append([]string{field.Name}, requestListNames[field.Name]...) {
			list := req.FieldByName(name)
			if list.IsValid() && list.Kind() == reflect.Slice && list.Len() > 0 {
				hasError = mirrorList(list, resp.Field(i), code) || hasError
			}
		}
	}
	return hasError
}

// isList reports whether a field is a slice of structs.
func isList(field reflect.Type) bool {
	return field.Kind() == reflect.Slice && field.Elem().Kind() == reflect.Struct
}

func mirrorList(req, resp reflect.Value, code int16) (hasError bool) {
	for i := range req.Len() {
		element := newElement(resp.Type())
		requested := req.Index(i)
		if requested.Kind() == reflect.Struct {
			copyNames(requested, element)
			hasError = mirror(requested, element, code) || hasError
		} else {
			setFirst(element, requested)
		}
		hasError = setCode(element, code) || hasError
		resp.Set(reflect.Append(resp, element))
	}
	return hasError
}

// newElement returns a new element for a list type, with default values.
func newElement(list reflect.Type) reflect.Value {
	element := reflect.New(list.Elem())
	if e, ok := element.Interface().(interface{ Default() }); ok {
		e.Default()
	}
	return element.Elem()
}

// addErrorElement adds one element with the error code to a list in resp. It is used if a response
// has error codes only in lists that have no counterpart in the request. It reports whether it set
// an error code.
func addErrorElement(resp reflect.Value, code int16) (hasError bool) {
	for i := range resp.NumField() {
		field := resp.Type().Field(i)
		if hasError || !isList(field.Type) {
			continue
		}
		element := newElement(field.Type)
		if hasError = setCode(element, code) || addErrorElement(element, code); hasError {
			resp.Field(i).Set(reflect.Append(resp.Field(i), element))
		}
	}
	return hasError
}

// copyNames copies the fields that the request and the response have in common, such as the topic
// name and the partition index.
func copyNames(req, resp reflect.Value) {
	for i := range resp.NumField() {
		field := resp.Type().Field(i)
		if field.Type.Kind() == reflect.Slice {
			continue
		}
		if from := req.FieldByName(field.Name); from.IsValid() && from.Type() == field.Type {
			resp.Field(i).Set(from)
		}
	}
}

// setFirst stores a requested name or ID in a response element. It uses the first field of a
// matching type, which is the one that identifies the element.
func setFirst(resp, value reflect.Value) {
	for i := range resp.NumField() {
		field := resp.Field(i)
		switch {
		case resp.Type().Field(i).Name == "ErrorCode":
		case field.Type() == value.Type():
			field.Set(value)
			return
		case field.Kind() == reflect.Pointer && field.Type().Elem() == value.Type():
			pointer := reflect.New(value.Type())
			pointer.Elem().Set(value)
			field.Set(pointer)
			return
		}
	}
}

func setCode(resp reflect.Value, code int16) (hasError bool) {
	field := resp.FieldByName("ErrorCode")
	if !field.IsValid() || field.Kind() != reflect.Int16 {
		return false
	}
	field.SetInt(int64(code))
	return true
}
