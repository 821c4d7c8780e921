package cmdutil

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// Deref returns *s, or "" if s is nil.
func Deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// FormatUUID formats a topic or directory ID as Kafka's tools do.
func FormatUUID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ListOf returns a slice that contains name, or nil if name is empty.
func ListOf(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}

// JoinIDs formats node or partition IDs as 1,2,3.
func JoinIDs(nodes []int32) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(nodes), " ", ","), "[]")
}
