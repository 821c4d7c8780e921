// Package commitlog stores a partition's records on an env.Disk. Records are appended at the end
// and read from any offset; the log can be truncated by leader epoch, and is recovered after any
// kind of stop.
//
// # Files
//
// A log is a directory. Files that Kafka has too have Kafka's names. The files of a segment are
// named after the offset of its first record, in 20 digits.
//
//	00000000000000000000.log        record batches in the format of package record, concatenated
//	00000000000000000000.index      offset index: entries of 8 bytes, big-endian
//	                                  relative offset int32 (last offset of a batch) | position of that batch int32
//	00000000000000000000.timeindex  time index: entries of 12 bytes, big-endian
//	                                  timestamp int64 | relative offset int32: no record before it is later
//	00000000000000000000.txnindex   aborted transactions, if there are any; format in aborted.go
//	00000000000000000042.snapshot   producers as of offset 42; format in producersnapshot.go, scheduled in snapshots.go
//	leader-epoch-checkpoint         Kafka's text: version 0, number of entries, lines "epoch start-offset"
//	leader-epoch-checkpoint.*.crc   empty; its name has the partition and that file's CRC-32C (epochchecksum.go)
//	gap-checkpoint                  text: version 1, segment, CRC-32C; see gaps.go
//	purged-offset-checkpoint        text: version 1, offset, CRC-32C; see Log.PurgedOffset
//	log-start-offset-checkpoint     text: version 1, offset, CRC-32C of the lines before in hex
//	recovery-point-checkpoint       text: version 2, "offset segment position clean no-producers", CRC-32C likewise
//
// Three suffixes mark temporary states. A cleaned segment that replaces others has .cleaned while
// it is written and .swap once it is complete (see Replacement); a file with .deleted is removed
// after file.delete.delay.ms. Compaction leaves gaps between the offsets of batches, but never
// between segments: each segment begins where the previous one ends.
//
// The index files of the active segment are written when it is sealed or the log is closed. Until
// then its index is in memory only: about 20 bytes for every index.interval.bytes (4 KiB), and 20
// MB at most. The indexes of sealed segments are searched in their files (indexsearch.go). Of their
// aborted transactions, memory holds a summary of 24 bytes per 64 transactions.
//
// The active segment's file is always open, so that an fsync reports every write that failed. The
// files of sealed segments are closed when they are not being read and the node has more than
// open.files.max of them ([Files]), and opened again by name.
//
// # The recovery point
//
// Everything before the recovery point is durable, in all files: records, index files, epochs,
// producer snapshots, and directory entries. Nothing after it is trusted before it was read and
// checked.
//
// So a new segment can be started without waiting for the disk: a background task makes the old one
// durable and then moves the recovery point. The segment is then called settled. Only if that falls
// far behind does a roll wait (seal.go). A truncation first moves the point back and then changes
// the files. Close moves it to the end of the log, which marks a clean stop: Open then reads no
// records.
//
// After an unclean stop, Open reads from the recovery point, batch by batch, for as long as CRC,
// offsets and leader epochs continue the log. It truncates the file there, deletes later segments,
// and makes the rest durable before anything relies on it. recovery.go describes the steps.
//
// # Durability
//
// An appended record is in the page cache, and survives the crash of the process. After Sync has
// returned, it also survives a power loss. The caller decides when to call Sync (flush.messages,
// flush.ms). After a failed fsync, the log is failed until it is opened again, because the kernel
// may have dropped the unwritten pages.
//
// # Damage
//
// Bytes before the recovery point can still change on the medium. [Log.Scrub] and [Log.Verify] find
// such damage and record it as ranges, which reads then reject, and [Log.Repair] rewrites a segment
// with copies that the caller supplies. What Open has trusted is also verified before it is first
// read (inherited.go).
//
// The order of locks is described at [Log].
package commitlog
