package metadata

// ProbeQuorumTag is a tagged field of DescribeQuorum, for diagnosing a broken cluster.
//
// In a request, the field is empty. It asks the receiving node to probe the voters, and to respond
// within seconds. If the active controller does not respond in time, the node describes the members
// that it knows, with leader -1.
//
// In the response, the field holds the 16-byte directory IDs of the voters that the node can reach.
const ProbeQuorumTag = 1 << 20
