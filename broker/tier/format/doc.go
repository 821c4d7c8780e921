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
// and reject unknown versions. A later version must compute its checksum differently, because another
// VERSION with this checksum counts as damage.
//
// KIND is the suffix, and VERSION is 1. Times are Unix milliseconds, binary values are base64, and
// next and end are exclusive. Fields marked with ? may be absent.
//
//	index     owner?      the partition, as TOPIC-ID/PARTITION
//	          stem?       the object's name without its suffix
//	          chunks      ranges of whole batches, in which the segment is downloaded:
//	                      next, position, size, crc (CRC-32C), max_timestamp
//	          aborted     transactions that overlap the segment: producer, first, last (the marker)
//	manifest  topic, version, leader_epoch, created_ms
//	          owner?      as in an index
//	          series?     the cluster's backup series
//	          partitions? the number of the topic's partitions
//	          retention?  the topic's ms and bytes, which are negative if they delete nothing
//	          start, end, last_epoch
//	          epochs      the start of each leader epoch
//	          producers   the producer snapshot at end, as in a local .snapshot file
//	          aborted     transactions that a restore has aborted, which the indexes may lack
//	          restored?   the start and end of each range of offsets that a restore has provided
//	          pages       older segments: the elements from up to to of the page with that name
//	          segments    newer segments: stem (the name without a suffix), base, next, size,
//	                      max_timestamp, created_ms
//	page      an array of segments
//	backup    topics      id, name, replication_factor, settings, deleted_at_ms, purge_at_ms?,
//	                      partitions (committed start, end and manifest), the groups' offsets
//	          topic_defaults, settings
//	          omitted     the names of secret settings
//	          interval_ms?
//	          acls, users, quotas, next_producer_id, with the numeric codes of Kafka's protocol
//	          schemas     the latest value and timestamp of each key in _schemas
//	          gaps        parts that could not be read, with as_of_ms, the time of the copy that
//	                      replaces each; or with left_out, an item that did not fit
//	          packed_groups  the id (base64) and offsets of each group whose ID is not UTF-8, or
//	                      has more than 512 bytes in JSON and several offsets. A gap with partition
//	                      -1 makes releases without this field report them as missing.
//
// A partition's newest manifest has the highest epoch, and then the highest version. The partition
// starts at the greater of its manifest's and its backup's start. Package backup describes the keys
// of backups. The tests verify and restore a store of version 1 in broker/tier/restore/testdata.
//
// # Other objects
//
//	CLUSTER/removals/SERIES.RANDOM.challenge                        a series and topic IDs, one per line
//	CLUSTER/removals/SERIES.RANDOM.challenge.NODE-RANDOM.objection  a running broker's response
//	CLUSTER/TOPIC-ID/PARTITION/OBJECT.RANDOM.damaged                marks a corrupt object
//	CLUSTER/TOPIC-ID/PARTITION/MILLISECONDS.abandoned               lists the objects of lost records
//	CLUSTER/TOPIC-ID/PARTITION/MILLISECONDS.discarded               the same, renamed by an operator
//	CLUSTER/RANDOM.probe                                            tests a restore's target store
//
// The list of objects is a document of the kind abandoned, with own, shared and shared_end ([Abandoned]).
// Of the others, except for a challenge, only the names matter. A probe that is left can be deleted.
package format
