// Package brokertest starts real brokers inside a test, in one line:
//
//	c := brokertest.Start(t, brokertest.Topic("orders", 3))
//	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
//
// The brokers run the production code: protocol, logs, replication, quorum and coordinators. Only
// the environment differs: files are kept in memory, and the cluster is closed when the test
// finishes. The brokers listen on free loopback ports, so any client in any language can connect.
// With [InMemory], nothing leaves the process: clients dial through Cluster.Dial, and in a
// testing/synctest bubble, timeouts, sessions and backoffs take no real time. Run such a test with
// go test -tags synctests if it uses franz-go. Otherwise that client waits for a sync.Mutex during a
// request, which stops the bubble's clock, and the test hangs.
//
// Tests can inject faults. A [Node] can be killed, lose power, be isolated, become slow or get a
// failing disk. A [Fault] delays, rejects or drops requests by their API key.
//
// The package depends only on the public options of package broker, and no broker code imports it.
package brokertest
