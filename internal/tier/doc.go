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
//     does not depend on any clock.
//   - The metadata proves only that an object once existed. A replica deletes local records after
//     it, or the leader just before, has read them back from the store ([Confirmer]).
//
// # Structure
//
// [Node] holds what a node's partitions share: the store, limits, and caches (cache.go). A Leader
// has no goroutine while it is idle. When it is woken, it runs the steps in maintain.go, which
// upload (upload.go), apply retention (retention.go), commit (commit.go), compare the store with
// the manifest and delete garbage (sweep.go), and upload again what the store has lost (damage.go,
// repair.go) or derive it from the remaining objects (scan.go). Reads (read.go, search.go) and
// confirmations (confirm.go, inspect.go) run independently of those steps.
//
// Package format defines the objects, and package store the interface to the object store.
package tier
