package metadata

import (
	"slices"
	"strings"
)

// Endpoint is the advertised client address of one of a node's listeners.
type Endpoint struct {
	Listener string // the listener's name, in upper case
	Host     string
	Port     int32
	// Protocol is Kafka's ID of the security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3
	// SASL_SSL.
	Protocol int16
}

// endpointPrefix starts the name of a FeatureRange that encodes an endpoint. The name is
// listener/NAME/host. Min holds the port, and Max holds the protocol.
//
// Endpoints are encoded as features for compatibility with older releases, so that nodes can be
// upgraded and downgraded in any order. A node's feature list is the only list whose unknown
// entries an older release preserves: as the active controller, in its log and in its snapshots. An
// older release would exit on a new record or field, and would drop an endpoint that was only in
// the registration request.
const endpointPrefix = "listener/"

// Range encodes the endpoint as a feature range, for a registration.
func (e Endpoint) Range() FeatureRange {
	return FeatureRange{Name: endpointPrefix + e.Listener + "/" + e.Host, Min: int16(uint16(e.Port)), Max: e.Protocol}
}

// The following constants are marks: flags that a node sets in its registration (see Broker.Is).
// Each is encoded as a feature range without levels, so that older releases preserve it (see
// endpointPrefix).
const (
	// DialsOut marks a node that controllers may be unable to dial. The node dials the controllers
	// instead, and keeps idle connections open for them to use.
	DialsOut = "node/dials-out"
	// Votes marks a node that should be a voter of the metadata quorum, in clusters without a
	// static voter list.
	Votes = "node/votes"
	// Controls marks a node that has the controller role, and so may become a voter.
	Controls = "node/controls"
	// OnlyController marks a controller without the broker role. It stays fenced, has no replicas,
	// and is not advertised to clients.
	OnlyController = "node/only-controller"
	// ReportsLogs marks a broker whose heartbeats describe its replicas of leaderless partitions. All
	// running brokers have it, but a stored registration may not.
	ReportsLogs = "node/reports-logs"
	// RedirectsReads marks a broker that sends consumers to followers in their racks (KIP-392).
	RedirectsReads = "node/redirects-reads"
	// ShortSession marks a node that may be fenced before its session expires, if no voter reaches it and
	// it lacks the mark AcksAlone.
	ShortSession = "node/short-session"
	// AcksAlone marks a broker that may have acknowledged records which no other replica has. The controller
	// adds and removes it as the broker's heartbeats request, but keeps it while the broker is fenced.
	AcksAlone = "node/acks-alone"
	// HandsOver marks a broker that hands over such records on request, and not only when it is demoted.
	HandsOver = "node/hands-over"
	// UnverifiedLogs marks a broker that did not stop cleanly. Its data directories can't be
	// distinguished from a backup that was taken while it ran.
	UnverifiedLogs = "node/unverified-logs"
	// ReplacedDisk marks a broker whose disk has taken the place of another that was still registered.
	// The controller adds it.
	ReplacedDisk = "node/replaced-disk"
)

// Nodes set these marks only because release 0.8.0 treats a node without them as an older one.
const (
	// ConfirmsTier marks a broker that, as a leader, checks the object store before a reassignment
	// removes replicas of a tiered partition.
	ConfirmsTier = "node/confirms-tier"
	// VerifiesLastCopy marks a broker that verifies its replica of a partition before a reassignment
	// removes others and adds none.
	VerifiesLastCopy = "node/verifies-last-copy"
	// KnowsNeutralBase marks a node that applies the former name's ACLs to a topic that undo has renamed,
	// also if the new name does not start with the former one. It also identifies 0.8.0 (see Broker.Release).
	KnowsNeutralBase = "node/neutral-base"
)

// Is reports whether a node registered with a flag, such as DialsOut or Controls.
func (b *Broker) Is(mark string) bool {
	return slices.ContainsFunc(b.Features, func(f FeatureRange) bool { return f.Name == mark })
}

// Endpoint returns the node's address for clients of a listener. ok is false if the node has no
// listener of that name. A node that registered with an older release has a single address for all
// listeners.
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
