// Package api handles Kafka's requests. Each API key has one numbered file, which starts with its
// supported versions and behaviour. A handler authorizes the request, calls the package that does
// the work (replica, controller, config), and translates the result to Kafka's fields and error
// codes. The rules of replication, storage and cluster management belong in the packages below this
// one.
//
// Handlers run on their connection's reader goroutine, so a connection's requests start in order.
// Produce returns before its records are replicated and responds later, which lets a connection
// pipeline produce requests. Fetch blocks while it waits for data, and requests to the controller
// block until it responds; both delay only their own connection.
//
// testdata/vectors holds Kafka's recorded response to each request in each version (see package
// vectors).
//
// # Limits
//
// A request may cost only in proportion to its size and to the state that it may read; package
// bench/counts has the bounds. docs/security.md lists the limits that affect applications. These
// apply too:
//
//   - A string has at most 32,767 bytes. A request has one array element or tagged field for each KiB
//     of queued.max.request.bytes, but may have 131,072 and never more than 1,048,576. More close the
//     connection.
//   - A configuration value has at most 32,767 bytes, and a decompressed record
//     max.decompressed.message.bytes.
//   - A request adds 100 denials to the audit log, and further ones at DEBUG.
//   - A request that describes groups, offsets, transactions or producers, or changes a share
//     group's offsets, may mention the same item 4 times. The response omits the others.
//   - JoinGroup may have 100 protocols, each with 4 MiB of metadata. DescribeConfigs may name
//     10,000 groups, and ListGroups and ListTransactions 1,000 filter values. More are an
//     INVALID_REQUEST.
//   - A topic name in Fetch has at most 249 bytes, and an error message is shortened to 32,767.
//   - A regular expression is measured with its repetitions expanded. It may have 4 more
//     instructions for each of its bytes, up to 100,000. If it ignores case, its ranges may span about
//     a million characters.
//   - A share session is closed if it has more than 1,000 partitions that don't exist or may not be
//     read.
//   - A streams group has at most 1,000 tasks more than its topics have partitions, and at most
//     100,000. They read at most 250,000 partitions. One heartbeat creates internal topics until they
//     have 1,000 partitions, and later ones create the others.
//   - Compaction and lookups by time fail on a stored batch of more than 256 MiB, decompressed.
//
// Work that needs much memory waits for a slot:
//
//   - A node decompresses one batch above 8 MiB at a time. Between 1 and 8 MiB, it has 4 slots for
//     validation, and 2 for recompression, schema validation and lookups by time. Those three have
//     4 more slots for smaller batches.
//   - Two lookups by time may hold a stored batch of more than 4 MiB. So may two share fetches;
//     others get fewer records, or KAFKA_STORAGE_ERROR.
//   - For each API that lists or describes state, a node builds 4 responses per user at a time.
//
// odradek's own commands request ListGroups and ListTransactions in pages
// (broker/protocol/paging), so that no amount of state exceeds a client's limit for one response.
package api
