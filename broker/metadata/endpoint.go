package metadata

import (
	"slices"
	"strings"
)

// Endpoint is where clients reach a node by one of its listeners.
type Endpoint struct {
	Listener string // its name in upper case, as in the nodes' listeners
	Host     string
	Port     int32
	// Protocol is Kafka's number of the security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
	Protocol int16
}

// endpointPrefix begins the names of the ranges that are endpoints: listener/NAME/host, with the port and the protocol for levels.
//
// An endpoint is kept among the features that a node registers with because that is the one list that older programs keep whole without knowing
// its entries, as active controllers, in their logs and in their snapshots. They end over a record or a field that they don't know, and
// would forget an endpoint that only the registration had. So nodes can be upgraded, and go back, in any order.
const endpointPrefix = "listener/"

// Range is the endpoint as a node registers with it.
func (e Endpoint) Range() FeatureRange {
	return FeatureRange{Name: endpointPrefix + e.Listener + "/" + e.Host, Min: int16(uint16(e.Port)), Max: e.Protocol}
}

// What a node says of itself by a range without levels, beside its endpoints and for the same reason.
const (
	// DialsOut marks a node that may have no address at which controllers reach it: it keeps connections to them.
	DialsOut = "node/dials-out"
	// Votes marks a node that is meant to vote in the metadata quorum, where no configuration lists the voters.
	Votes = "node/votes"
	// Controls marks a node that has the role of a controller, and may be given a vote.
	Controls = "node/controls"
	// OnlyController marks a controller that is no broker: it stays fenced, has no replicas, and no client is told of it.
	OnlyController = "node/only-controller"
	// ReportsLogs marks a broker whose heartbeats describe its replicas of leaderless partitions.
	ReportsLogs = "node/reports-logs"
)

// Is says whether a node registered with a mark.
func (b *Broker) Is(mark string) bool {
	return slices.ContainsFunc(b.Features, func(f FeatureRange) bool { return f.Name == mark })
}

// Endpoint is where clients that come by a listener reach the node; ok is false when it has no listener of that name. One that registered
// with an older program has a single address for everyone.
func (b *Broker) Endpoint(listener string) (e Endpoint, ok bool) {
	older := true
	for _, f := range b.Features {
		rest, is := strings.CutPrefix(f.Name, endpointPrefix)
		if !is {
			continue
		}
		older = false
		if name, host, _ := strings.Cut(rest, "/"); name == listener {
			return Endpoint{Listener: name, Host: host, Port: int32(uint16(f.Min)), Protocol: f.Max}, true
		}
	}
	return Endpoint{Listener: listener, Host: b.Host, Port: b.Port}, older && b.Host != ""
}
