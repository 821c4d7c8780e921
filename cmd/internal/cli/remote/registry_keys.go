package remote

import "strings"

// Confluent's client settings for the schema registry start with one of these prefixes. A key that
// starts with BasicPrefix or BearerPrefix may also be written with RegistryPrefix in front.
const (
	RegistryPrefix = "schema.registry."
	BasicPrefix    = "basic.auth."
	BearerPrefix   = "bearer.auth."
)

// IsRegistryKey reports whether a client key configures the schema registry.
func IsRegistryKey(key string) bool {
	return strings.HasPrefix(key, RegistryPrefix) || strings.HasPrefix(key, BasicPrefix) || strings.HasPrefix(key, BearerPrefix)
}
