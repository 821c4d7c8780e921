// Package format defines the objects that hold a tiered partition, and reads and writes them.
//
// # Keys
//
// A partition's objects are below CLUSTER/TOPIC-ID/PARTITION/, and are named NUMBER-EPOCH-RANDOM
// with a suffix. EPOCH is the leader epoch in which the object was written. Objects never change,
// and their names are never reused.
//
//	suffix     NUMBER            content
//	.log       first offset      record batches, concatenated, as in a local segment
//	.index     first offset      the chunks and aborted transactions of that .log ([Index])
//	.page      first offset      a part of a manifest's list of segments
//	.manifest  manifest version  everything that is needed to read the partition ([Manifest])
//
// # Documents
//
// Every object except a .log is a document: one header line, followed by JSON.
//
//	odradek KIND VERSION CHECKSUM\n
//
// CHECKSUM is the CRC-32C of the JSON in eight hexadecimal digits. Readers ignore unknown fields,
// and reject unknown versions.
package format
