package metadata

import (
	"encoding/base64"
	"uuid"
)

// FormatID formats an ID as Kafka does: 22 characters of URL-safe base64.
func FormatID(id UUID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ParseID parses the output of FormatID, or the standard form of a UUID.
func ParseID(text string) (id UUID, err error) {
	if raw, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(raw) == len(id) {
		return UUID(raw), nil
	}
	return uuid.Parse(text)
}
