// Package released holds data directories written by earlier releases, and checks that the current
// broker opens them with all data intact.
//
//	release   format  data
//	061cb47   1       one node: topics with each codec, several segments, a compacted topic, committed and aborted transactions,
//	                  deleted records, offsets of three groups, a share group's position, quotas, a SCRAM user, configurations
//	bb256b8   2       the same, and ACLs, schemas of all three types, and a mirror topic
//	2eaa27a2  3       the same, and an object store with a backup and two tiered topics, one of them partly deleted from disk
//	302f8e01  4       the same, with checksums in checkpoints, digests of segments, and the marks of a clean stop
//	d28ddae3  5       the same, and a share group whose rejected records wait for their dead-letter topic
//	f35f1b53  6       the same, and the history of changes, a protected topic, and a deleted topic that is kept
//	e7b7b3a2  7       the same, and a checkpoint within an active segment, and a topic that `undo --replace` has renamed
//	fbe21066  8       the same, and topic IDs in committed offsets, the neutral name of a renamed topic, and a recorded append
//
// Each release has a directory in testdata: clean.tar.zst has the files of a node that was stopped, killed.tar.zst of one that was
// killed, and expected.zst has a line for everything that a client could read from them ([Print]). These files never change.
//
// A change of an on-disk format adds a row: build the release that writes it, and run
//
//	go test ./compat/released -run TestStore -store NAME
//
// in its source, then add NAME to the table above and to releases in the test.
package released
