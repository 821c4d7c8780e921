// Package counts measures the brokers' cost of producing and fetching one batch, in numbers that
// don't depend on the machine: network and disk calls, bytes, syncs and allocations. The brokers
// run in memory (broker/env/memenv).
//
// counts.txt has the expected numbers, and a test fails if a batch costs more or less. After a
// deliberate change, update the file:
//
//	go test ./bench/counts -rewrite
//
// The tests named TestGrowth* run one operation at two sizes of a cluster and fail if its cost
// grows with the size. growth_test.go explains how to add one. `make counts` also compares the
// number of executed code blocks, which catches scans that allocate nothing.
//
// linger_test.go checks that the small batches of a busy producer share their writes and reads.
//
// requests_test.go checks that no request of a tenant costs more than a multiple of its size.
//
// # The cost of a request
//
// Apart from the state that it may read, a Kafka request costs at most the sum of these amounts. A
// resource is a partition that is created or deleted, or a configuration that is described.
//
//	for each            allocated  response  stored  logged  code blocks
//	request             1 MiB      64 KiB    16 KiB  32 KiB  200,000
//	byte                128 B      4 B       8 B     1 B     32
//	array element       8 KiB      128 B     128 B           3,000
//	resource            128 KiB    4 KiB     2 KiB   1 KiB   50,000
//	regular expression  20 MiB
//
// `make counts` checks this for every API, version and field, with the longest strings, extreme
// numbers, and arrays of 1,000 elements. Compressed records count with their decompressed size.
// These come on top: the names that a stored offset repeats, the time to match a regular
// expression, the audit log's denials, and a codec's buffers (for zstd, up to 8 MiB to decompress
// and about 40 MiB to recompress).
package counts
