// Package tier copies partitions to an object store, and reads them from there.
//
// A partition's [Leader] uploads its committed records as segments, writes a manifest that lists
// all segments, and commits the manifest's name to the metadata quorum (metadata.Tier). Only that
// commit makes an upload count: replicas delete local records only below the committed end, and
// readers use only the committed manifest.
//
// # Invariants
//
//   - The controller accepts a manifest only from the current leader epoch, and only in place of
//     the expected predecessor. The tier therefore has a single history, without conditional
//     writes.
//   - Only records below the last stable offset are uploaded. The outcome of each of their
//     transactions is known, and is stored in the segment's index.
//   - The log start offset is committed before a manifest omits a segment, and a manifest is
//     committed before the objects that it omits are deleted.
//   - A leader deletes only objects of its own or an earlier epoch, and only while none of its
//     proposals has an unknown outcome. No later manifest can refer to such an object, so deletion
//     does not depend on any clock. A leader that adopts such a manifest copies its segments.
//   - The metadata proves only that an object once existed. A replica deletes local records after
//     it, or the leader just before, has read them back from the store ([Confirmer]).
//
// # Structure
//
// [Node] holds what a node's partitions share: the store, limits, and caches (cache.go). A Leader
// has no goroutine while it is idle. When it is woken, it runs the steps in maintain.go, which
// upload (upload.go), apply retention (retention.go), commit (commit.go), compare the store with
// the manifest and delete garbage (sweep.go), and upload again what the store has lost (damage.go,
// marks.go, repair.go) or derive it from the remaining objects (scan.go). Reads (read.go, search.go),
// confirmations (confirm.go, inspect.go), repairs by other replicas (putback.go), repairs of logs
// (salvage.go) and slow deletions (deletion.go) run independently of those steps. All requests are
// counted, and reported if they keep failing (failures.go).
//
// Package format defines the objects, and package store the interface to the object store.
//
// # Reads and rates
//
// Reads download chunks, each with its own checksum, into a bounded cache, with read-ahead for
// sequential readers. A partly read chunk is protected from eviction while its reader returns
// within half a second. A fast consumer of more partitions than the cache has chunks therefore
// reads them in turns, instead of downloading a chunk for every fetch.
//
// A rate-limited upload waits before it opens its request, and then sends at least 256 KiB/s, so a
// lower limit holds on average. Meanwhile retention advances the start, but deletes objects only
// afterwards. An object that can't be deleted is retried in every round, and delays no other
// deletion. After a restart or an election, the upload lag continues from the timestamps of the
// waiting records.
//
// # S3
//
// Each object is one streamed PUT, without multipart uploads, and each downloaded range is one GET.
// Downloads are verified with this package's own checksums, whatever the service checks. With
// checksum=auto, the first upload of a process is preceded by probes, except on Amazon S3. With
// checksum=crc32c, an upload whose checksum the service does not confirm has its size checked.
//
// A deletion that gets no response delays an upload by at most a second, and is reported after
// remote.log.storage.timeout.ms.
//
// # Lost and damaged objects
//
// Records are read back before local retention deletes them, before a replica discards them, and
// before a reassignment removes replicas that have them. If a removed replica is down and the
// leader doesn't know where its log starts, the leader reads back all records that a remaining
// replica lacks; with a local limit, only those that it knows some replica to have. Replicas on a
// broker without a store are not checked.
//
// A replica that finds a corrupt object stores a mark next to it, so that the damage is known after
// a restart, and to the leader from its next sweep on. Until the store accepts the mark, the node
// keeps it on disk, reports it, and retries in every task interval (unstored.go). Its own sweeps
// treat it as stored, and a requested backup asks every node for such marks. Any replica that has exactly the batches
// of a segment puts its .log object back. The leader repairs each kind of object:
//
//   - A segment is uploaded again. If only an in-sync follower has its records, the leader asks the
//     controller for another leader, once.
//   - A segment whose damage is limited to deleted records is copied without them (trim.go). In the
//     damaged chunk, that requires live batches without gaps.
//   - An index is rebuilt from its segment and the later ones that have the markers of its
//     transactions. The segment is copied within the store, and the copy gets the new index.
//   - A manifest or page is written again from memory. A new leader uploads the whole partition
//     again if it has all records, and otherwise downloads all segments to derive the manifest.
//     Uploads and reads from the store stop meanwhile, and retention sees only the local log.
//
// A manifest can't be derived while a segment is lost, if compaction has left gaps at the ends of
// the remaining segments, or if a failed upload has left an overlapping one. No object is then
// deleted, and the attempt is repeated with each sweep. If the only in-sync replica lacks the tier's
// last record too, the producer state is lost, so a producer's retry may be stored twice.
//
// If the metadata was restored from an older copy, a leader adopts the store's newest manifest if that
// provably continues the log (adopt.go). Before its first upload, it compares all uncommitted manifests
// and segments with the partition (review.go), and lists those with other records in a mark
// (abandoned.go). No object of the partition is deleted until an operator has discarded that mark.
// Objects of a later epoch may be a successor's, so they are marked only after another commit.
//
// # Rolled-back disks
//
// A leader adopts a later manifest only if it provably continues the log. That fails if other
// records were written, if the manifest or a segment is lost, or if retention, compaction or a lost
// index prevents the comparison. The objects are then listed in a mark. If a mark is lost or corrupt,
// the leader writes a new one, and all existing backups count as older than it. Without a mark, a
// restore compares overlapping segments, and uses only those of the newest manifest if they differ.
//
// # Backups, removals and restores
//
// The live broker with the lowest ID makes the periodic backups. While nothing changes, it reads
// the newest one back at each sweep interval, and replaces a corrupt one. If the state exceeds 512
// MiB, the largest items are left out: a group's offsets or settings, a topic's setting, or a
// schema record.
//
// A verification ignores objects that no manifest refers to, except segments after the newest
// manifest's end: they are a problem unless a new manifest appears within 10 seconds. Damage to a
// deleted topic is a problem only until its purge is due.
//
// A removal writes a challenge. Every broker with a store looks for challenges every 30 seconds,
// even without a quorum, and objects if its cluster has that series or one of those topics. Nothing
// is deleted after an objection, after any other write of that cluster, or if the challenge
// disappears or the store fails. A topic that may belong to another cluster with the same ID is
// kept.
//
// A restore copies within one store on the server, or with hard links, and retries throttled
// requests for up to 10 minutes. It writes ACLs last, so that they can't lock it out. A repeated
// restore verifies the existing topics and its earlier copies, and uses those copies for segments
// that the source has lost since. From a damaged store, it drops a batch whose offset or leader
// epoch is corrupt, and in a compacted topic also the batches of that chunk whose offsets no
// neighbour confirms. If the index is lost too, it drops a batch whose offset contradicts the next
// batch, the next object or the end in the backup, and warns of all other gaps. Lost markers are
// written again at lost offsets. If there are too few, a transaction ends with its producer's next
// one, and both are aborted unless both are known to have committed.
//
// Release 0.3.0 differs in these points:
//
//   - It ignores challenges. A removal therefore also adds a backup to the series, to which such a
//     cluster reacts with one of its own.
//   - Its backups lack the interval and the time of a purge, so 5 minutes and one day are assumed.
//   - Its manifests lack the number of partitions. A topic that no backup lists is restored only up
//     to the last partition that has uploaded anything.
//   - It did not record which offsets it restored, so a repeated restore finds no gaps within such
//     a partition. The same holds after a manifest was rebuilt.
package tier
