package web

import (
	"fmt"
	"math"
	"net/http"
)

const (
	// NameBytesMax is the length of the longest string in Kafka's protocol. A longer name could be
	// authorized as one name, and then be truncated to another. Names in paths and queries are
	// shorter because of urlBytesMax.
	NameBytesMax = math.MaxInt16
	// elementsMax limits the array elements and object members of a body, in total. An element of
	// three bytes can decode to a struct of hundreds.
	elementsMax = 250_000
)

// CheckName returns an [Error] if a name is longer than [NameBytesMax].
func CheckName(name string) error {
	if len(name) > NameBytesMax {
		return &Error{http.StatusBadRequest, fmt.Sprintf("%.40q… has %d bytes; the limit is %d.", name, len(name), NameBytesMax)}
	}
	return nil
}

// CheckElements returns an [Error] if a JSON body has too many elements to be decoded. An empty
// array or object counts as if it had one. It does not validate the syntax.
func CheckElements(body []byte) error {
	elements, inString := 0, false
	for i := 0; i < len(body); i++ {
		switch b := body[i]; {
		case b == '"':
			inString = !inString
		case b == '\\':
			i++
		case !inString && (b == ',' || b == '[' || b == '{'):
			elements++
		}
	}
	if elements > elementsMax {
		return &Error{http.StatusRequestEntityTooLarge, fmt.Sprintf("The request has %d JSON elements; the limit is %d.", elements, elementsMax)}
	}
	return nil
}
