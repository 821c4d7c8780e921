package main

// A label is a model's judgement of whether --why named the true cause.
type label struct{ verdict, reason string }

// The verdicts of a label.
const (
	right  = "yes"
	partly = "partly"
	wrong  = "no"
)

// labels holds the judgements by the hash of the failing run, so that none is shown for another run.
var labels = map[string]label{
	"a9c1796c1448c4b2": {right, "An assertion sees the first early acknowledgement at 0.2s, before any fault."},
	"32e2b2786fa18f8b": {right, "The damage is the last ACL change, at 10.3s. It is a part of the workload and needs no fault, but --why does not name it."},
	"d243f629f24b4086": {right, "An assertion sees a stale commit of the workload at 2.8s, a second before the first fault."},
	"5ce5929745ad4c21": {right, "An assertion sees the follower's incomplete producer state at 1.6s, before any fault. The expected change of leader is not needed for this violation."},
	"d97c39674ed36ff9": {right, "An assertion sees the first early confirmation at 0.5s, before any fault. The expected change of leader is not needed for this violation."},
	"b57cbe4bd837bbd1": {right, "The reset closes node 2's connections while it refuses new ones, from 6.5s to 15s. Requests between nodes fail in that time, and the damage at 8.4s lies within it."},
	"6a1a3f17665e7785": {partly, "The interval ends with the crash of a node, which is of the expected kind and is listed. But --why singles out no event, omits the disk error at 4.354s after which most branches already fail, and does not account for the damage at 28.4s."},
	"39f39d0948556491": {partly, "Node 2 is stopped and node 3 is isolated, so the power loss takes away the last reachable in-sync replica, as expected. But this run's unclean election comes at 15.8s, after five more faults that --why does not name."},
	"3222ea9eccf1811d": {partly, "The isolation of node 3 moves its leaderships, which is of the expected kind. But --why shows neither the transaction nor its coordinator, and does not account for the damage at 25.5s."},
	"4e2cc6c03dc58baa": {right, "The fault stops node 2 and plants the unknown log. The node starts again at 12.3s, and deletes it."},
}
