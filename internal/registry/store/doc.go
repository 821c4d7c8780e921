// Package store is the registry's state machine. It applies the records of the topic _schemas in
// order, serves queries, and evaluates changes. A method that evaluates a change returns the
// records to write and does not modify the state: the records take effect when they are read back
// from the topic. The package does no I/O and reads no clock, so the same records always produce
// the same state.
//
// Records use the JSON format of Confluent's registry, so users can migrate in either direction by
// copying the topic:
//
//	key                                                          value
//	{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}     a version; soft-deleted if "deleted":true
//	{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}         {"subject":"s","version":3}: soft-deletes versions up to 3
//	{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}          {"subject":"s"}: removes soft-deleted versions
//	{"keytype":"CONFIG","subject":"s","magic":0}                 configuration; global if there is no subject
//	{"keytype":"MODE","subject":"s","magic":0}                   {"subject":"s","mode":"READONLY"}
//	{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}
//	{"keytype":"NOOP","magic":0}                                 none: marks a position in the log
//	{"keytype":"NOOP","context":".","magic":0,"note":"ids"}      {"maxIds":{".":7}}: IDs up to 7 have been assigned
//
// The last record type is specific to this registry; other implementations treat it as a no-op.
// Compaction removes deleted schemas, so without it the ID of a deleted latest schema would be
// assigned again.
//
// A schema ID is unique within its context. Schemas with the same type, text, references, metadata
// and rules have the same ID under all subjects of a context.
//
// # Settings
//
//	alias                redirects a subject; not inherited from a context or the global settings
//	normalize            normalizes schemas before they are registered or looked up
//	compatibilityPolicy  LENIENT lets a JSON Schema add and remove properties, and restrict
//	                     additionalProperties
//	compatibilityGroup   names a metadata property; only versions with equal values are compared
//	validateFields       rejects top-level fields that start with $$ or are in confluent:reserved,
//	                     and requires a new version to keep the reserved names
//	validateNewSchemas   false accepts schemas that fail the stricter checks
//	default*, override*  merged into each new version's metadata and rules; overrides win
//
// # Limits
//
// The subjects that a schema references have at most 256 KiB in total, and the metadata and rules
// that a version inherits at most 64 KiB. A comparison lists at most 100 reasons for each
// direction, of 2 KiB each. Imported IDs above 2,000,000,000 do not affect the IDs of new schemas.
//
// Apart from the schemas and records that it may read, a request to the registry or the console
// allocates at most 300 times its size plus 8 MiB. It returns and stores at most 16 times its size
// plus 128 KiB. Comparing JSON Schemas can take another 25 MiB in each direction, to compile their
// patternProperties.
package store
