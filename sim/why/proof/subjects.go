package main

// A subject is a known mutant, with the cause that its source code implies. Mutants and causes were
// chosen by a model before they were measured, one from each of ten subsystems. Two replace mutants
// that no seed up to seedsMax found; the page names them.
type subject struct{ mutant, cause string }

var subjects = []subject{
	{"ack-before-isr", "a fault that replaces a leader which has unreplicated records; none, if a check sees the early acknowledgement itself"},
	{"truncate-to-high-watermark", "a fault or operation that changes a leader or restarts a follower"},
	{"unclean-leader-elected", "the fault that takes away the last in-sync replica"},
	{"follower-forgets-producers", "a fault that changes a leader while a batch is unacknowledged"},
	{"prepared-forgotten-on-election", "a fault or operation that replaces a transaction coordinator between a decision and its markers"},
	{"fenced-member-commits", "none: the workload has members that commit late; or a fault that delays a commit"},
	{"share-acknowledged-before-remembered", "a fault that replaces a share-partition's leader while it has unwritten acknowledgements"},
	{"unknown-logs-deleted", "the start of a node that has logs which the metadata does not list"},
	{"acl-outlives-removal", "none: the workload removes an ACL"},
	{"route-closed-by-one-failure", "a fault that makes a transaction request between two nodes fail"},
}
