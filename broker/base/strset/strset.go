// Package strset provides an immutable set of strings that can be compared with ==. A struct with such
// a field therefore stays usable as the key of a cache.
package strset

import (
	"encoding/binary"
	"slices"
	"strings"
)

// Set is a set of strings. The zero value is empty.
type Set struct {
	// encoded holds the members in order, each after its length as four bytes.
	encoded string
}

// Of returns the set of the given strings.
func Of(members ...string) Set {
	var encoded []byte
	for _, member := range slices.Compact(slices.Sorted(slices.Values(members))) {
		encoded = append(binary.BigEndian.AppendUint32(encoded, uint32(len(member))), member...)
	}
	return Set{string(encoded)}
}

// Joined returns a member that stands for a comma-separated list whose elements may contain commas
// themselves. If the list may include an element, its Joined contains the element's Joined.
func Joined(list string) string {
	parts := strings.Split(list, ",")
	for i, part := range parts {
		parts[i] = strings.TrimSpace(part)
	}
	return "," + strings.Join(parts, ",") + ","
}

// IsJoined reports whether a member has the form that Joined returns.
func IsJoined(member string) bool { return strings.HasPrefix(member, ",") }

// IsEmpty reports whether the set has no members.
func (s Set) IsEmpty() bool { return s.encoded == "" }

// All yields the members in order. It does not allocate.
func (s Set) All(yield func(string) bool) {
	for rest := s.encoded; rest != ""; {
		end := 4 + binary.BigEndian.Uint32([]byte(rest[:4]))
		if !yield(rest[4:end]) {
			return
		}
		rest = rest[end:]
	}
}
