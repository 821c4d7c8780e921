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
// requests_test.go checks that no request of a tenant costs more than a multiple of its size.
package counts
