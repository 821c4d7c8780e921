// Package model checks that each partition behaved as a single log. It uses porcupine, a
// linearizability checker, to search for an order of all appends and reads that is consistent with
// real time and with what every client saw.
//
// # What is modelled
//
// An append is linearizable: it takes effect at one instant between its invocation and its
// acknowledgement, at the end of the log, and offsets follow the order of these instants.
//
// A read is not linearizable. A poll returns committed records, but it may lag behind, because a
// new leader learns the high watermark late and responses wait in buffers. The guarantee is weaker:
// a poll returns records from the log as it was at some time before the poll returned. The model
// therefore treats a poll of offsets [a,b) as taking effect at the instant when the log ended at b.
// That instant may be any time before the poll returned, and everything up to b must match the log.
//
// # The state
//
// The model's state is the log's end offset and a hash of its records, so it has a constant size.
// The hash is a polynomial of the hashes of the records' values (tokens). The records that a poll
// returned can therefore be appended to the hash of the log before them. Offsets without a known
// record (control batches, compacted records, records that no client saw) count as zero.
//
// To keep the search small, everything that is certain is resolved before porcupine runs:
//   - Sends that are known to have failed are left out. So are acknowledged records that are
//     missing from the log, if the promises allow their loss.
//   - A send may have an unknown outcome (type info, no completion, or acks=0). If a reader saw its
//     record, it was appended at that offset, before any later record was known to be in the log.
//     If no reader saw it, and the partition was read to its end, it was not appended.
//   - A poll that ends no further than an earlier completed poll is only compared with the log's
//     hash.
//   - Beyond the last offset that was read, a send with an unknown outcome makes the search branch,
//     and is called a fork. It either took one of the offsets without an acknowledged record, or
//     was not appended. These offsets are not checked if producers may have duplicated records, if
//     acks=1 records may be lost, if the topic was deleted, or if there are more than
//     Limits.MaybesMax forks. The report then has a note.
//
// # Windows and cost
//
// Porcupine's time is linear in the length of a history and exponential in the number of guesses.
// Its memory grows with the square of the length. The offset of nearly every operation is known, so
// a history can be split by offset into windows of Limits.OpsMax operations. The split loses
// nothing: a history is linearizable if and only if each window is, and no operation of an earlier
// window began after an operation of a later window had ended. One pass over the windows checks the
// second condition.
//
// The end of a log with forks stays in one window. It has at most MaybesMax! orders, of which far
// fewer are feasible. A window of 256 operations takes about a millisecond. A window that exceeds
// Limits.Timeout is reported as unknown.
package model
