// Package tiering compares what clients see of odradek's tiered storage with what they see of
// Apache Kafka's.
//
// Each situation (situations_test.go) sends requests to a cluster of two nodes and writes the
// results as a transcript. The situations are those of Kafka's own integration tests for tiered
// storage, and the rules for topic settings. testdata has Kafka's transcripts, and
// differences_test.go lists the lines in which odradek differs on purpose.
//
// By default the test uses brokers in memory with a simulated clock. `make compat-tiering` runs it
// against real processes of both brokers, and `make compat-tiering RECORD=1` rewrites testdata.
package tiering
