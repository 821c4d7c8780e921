package web

import (
	"context"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker"
	"odradek/broker/env"
	"odradek/broker/secure"
)

// dialTimeout limits the time to connect, including the TLS handshake, as franz-go's own dialer
// does.
const dialTimeout = 10 * time.Second

// Reach returns the options for a Kafka client that dials brokers through network. address is the
// host:port of the seed broker.
func Reach(address string, network env.Net) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(address), kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return network.Dial(ctx, address)
	})}
}

// ClientOptions returns the options for a Kafka client that connects to the node's own cluster on
// the inter-broker listener, with the node's identity. That client has all permissions, so anything
// that it does for a [Visitor] must first be authorized with [Visitor.May].
func ClientOptions(m broker.Membership) []kgo.Opt {
	options := Reach(m.Address, m.Net)
	if m.Login != nil {
		options = append(options, kgo.SASL(secure.Mechanism(*m.Login)))
	}
	return options
}
