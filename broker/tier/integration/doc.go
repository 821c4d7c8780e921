// Package integration tests tiered storage with whole brokers and a Kafka client, on a fake clock
// and with all assertions enabled. It has only tests.
package integration
