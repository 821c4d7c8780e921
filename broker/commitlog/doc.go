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
//	00000000000000000000.*.first    empty; its name has the partition and the first batch's CRC (firstbatch.go)
//	00000000000000000042.snapshot   producers as of offset 42; format in producersnapshot.go, scheduled in snapshots.go
//	leader-epoch-checkpoint         Kafka's text: version 0, number of entries, lines "epoch start-offset"
//	leader-epoch-checkpoint.*.crc   empty; its name has the partition and that file's CRC-32C (epochchecksum.go)
//	leader-epoch-7-from-42          empty; the epoch of the last batches, while the log is open (epochnote.go)
//	segment-digest-checkpoint       text: sums of the batch headers of compacted segments (digestfile.go),
//	                                  checksums of the transaction indexes (abortedchecksum.go),
//	                                  and the valid part of the active segment's indexes (indexmark.go)
//	gap-checkpoint                  text: version 1, segment, CRC-32C; see gaps.go
//	purged-offset-checkpoint        text: version 1, offset, CRC-32C; see Log.PurgedOffset
//	purged-before-42                empty; that offset again, which exposes an older copy of the file (purged.go)
//	log-start-offset-checkpoint     text: version 1, offset, CRC-32C of the lines before in hex
//	log-start-42.*                  empty; its name has that offset and the partition (startnote.go)
//	recovery-point-checkpoint       text: version 2, "offset segment position clean no-producers", CRC-32C likewise
//	light-checkpoint                the state after more records, while the log is open (lightcheckpoint.go)
//
// Three suffixes mark temporary states. A cleaned segment that replaces others has .cleaned while
// it is written and .swap once it is complete (see Replacement); a file with .deleted is removed
// after file.delete.delay.ms. Compaction leaves gaps between the offsets of batches, but never
// between segments: each segment begins where the previous one ends.
//
// The index files of the active segment are extended at each full checkpoint, and when it is sealed
// or the log is closed. Only the entries since then are in memory: about 20 bytes for every
// index.interval.bytes (4 KiB). The others are searched in their files (indexsearch.go). Of a sealed
// segment's aborted transactions, memory holds a summary of 24 bytes per 64 transactions.
//
// The active segment's file is always open, so that an fsync reports every write that failed. The
// files of sealed segments are closed when they are not being read and the node has more than
// open.files.max of them ([Files]), and opened again by name.
//
// # The recovery point
//
// Everything before the recovery point is durable, in all files: records, index files, epochs,
// producer snapshots, and directory entries. Nothing after it is trusted before it was read and
// checked, unless a light checkpoint covers it.
//
// So a new segment can be started without waiting for the disk: a background task makes the old one
// durable and then moves the recovery point. The segment is then called settled. Only if that falls
// far behind does a roll wait (seal.go). A truncation first moves the point back and then changes
// the files. Close moves it to the end of the log, which marks a clean stop: Open then reads no
// records.
//
// In between, checkpoints move the point along within the active segment (activecheckpoint.go), or
// only spare the next Open the records after it (lightcheckpoint.go). A [Background] paces this work.
//
// After an unclean stop, Open reads from the last checkpoint, batch by batch, for as long as CRC,
// offsets and leader epochs continue the log. It truncates the file there, deletes later segments,
// and makes the rest durable before anything relies on it. recovery.go describes the steps. A
// missing file does not end the log, unless a power loss can explain it (missing.go).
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
// read (inherited.go), and a read or a search by timestamp checks its batches, unless they were just
// written (readcheck.go).
//
// A batch is intact if its CRC is valid, its base offset fits between its neighbours, and its
// leader epoch matches the epoch history. The CRC covers neither of the last two. Damage counts
// only if repeated reads agree on it. On Linux the scrub reads with O_DIRECT, so it tests the
// medium, and leaves the page cache as it is.
//
// Index files have no checksums. A lookup uses an entry only if its batch agrees with it. The scrub
// compares the files with the batches of each intact segment, and replaces those that are wrong
// (indexcheck.go); an active segment is rolled first. It derives aborted transactions from the
// nearest earlier producer snapshot. In a log with transactions, the first read_committed fetch
// that depends on a .txnindex from before the start waits for the same comparison, unless the
// index matches a checksum that the log has stored separately (abortedchecksum.go). Open rebuilds
// only what is evidently wrong, such as a missing .index.
//
// A repair recreates the transaction markers that its copy lacks, because a replica that copies the
// log later needs them (markers.go). Abort markers come from the transaction index, and a finished
// transaction that is not in it was committed. The repair waits if a transaction that was open at
// the gap still is, or if more markers are missing than offsets. If the producer state was itself
// replayed from the damage, an aborted transaction that spans the gap may include a committed one.
// Its commit marker is recreated if the damaged bytes still show it, and the repair is rejected if
// they may have been a marker.
//
// Detection has these limits:
//
//   - Two changes after the recovery point of a log that was not closed cleanly are never detected:
//     of a base offset within a gap that a follower or mirror has copied, and of a leader epoch to
//     that of a neighbouring batch, except in the last batch (epochnote.go).
//   - A compacted segment of release 0.3.0 or earlier has no digest (digest.go) until it is
//     scrubbed or compacted again. Until then, the first read of one of release 0.6.0 or earlier
//     compares the entire segment.
//   - Another log's segment file is recognized by its first batch (foreignsegment.go). That is not
//     possible if it replaces a file of release 0.3.0 or earlier, and not certain if the batch was
//     compacted.
//   - A pass that resumes within a segment leaves its index files to the next pass. Index files are
//     read through the page cache, and one that only lacks entries that speed up lookups is
//     accepted.
//   - A .txnindex can't be verified while its batches are damaged. If an abort marker is discarded
//     and its entry is lost too, its transaction counts as committed.
//   - A leader-epoch-checkpoint of release 0.3.0 or earlier has no checksum until its next epoch is
//     written.
//
// # Producer snapshots
//
// Producer state is recovered from the newest snapshot and the batches after it. A snapshot is
// written at a clean stop, at a full checkpoint and at a segment's end. With more than about 100 producers,
// the last two get one only once the log has grown by 151 bytes per producer, so that snapshots are
// never much larger than the log.
//
// Compaction first writes the snapshot at the end of the segments that it rewrites, so a replay
// never crosses compacted records. Retention first writes one for the new first segment, while
// appends wait. On a full disk it deletes the segments anyway, and a crash may then lose the state
// of producers whose records are all deleted.
//
// State that was replayed from a damaged segment is not written to snapshots, and compaction waits
// until the repair has derived it again. If retention deletes that segment first, the snapshot
// keeps the producers that could be read, without open transactions.
//
// The order of locks is described at [Log].
package commitlog
