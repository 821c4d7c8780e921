package chaos

import (
	"fmt"
	"slices"
	"time"
)

// An AimedFault has no time. It waits until a service makes progress, and then hits the instance
// whose requests show a moment. The aimed faults of an app occur one at a time and in order, and may
// continue after the fault phase.
type AimedFault struct {
	Moment Moment    `json:"moment"`
	Kind   AimedKind `json:"kind"`
	For    Duration  `json:"for"`
	// Service, unless it is empty, selects the service. Instance, unless it is 0, selects one of its
	// instances for the moment WhileWorking, which is then hit even if it has no work.
	Service  string `json:"service,omitempty"`
	Instance int    `json:"instance,omitempty"`
	// Peer is what an AimedOutage takes away: PeerBrokers, a service, or one of App.Peers. Rebalance
	// restarts an instance during that outage, which then does not end early.
	Peer      string `json:"peer,omitempty"`
	Rebalance bool   `json:"rebalance,omitempty"`
	// RefuseFallbacks fails the first sends to each retry or dead-letter topic during that outage, as
	// AimedRefusal does.
	RefuseFallbacks bool `json:"refuse_fallbacks,omitempty"`
}

// A Moment is a point in the work of a service that its requests reveal.
type Moment string

// The moments. A commit is that of offsets or of a transaction.
const (
	AfterFetch      Moment = "after-fetch"   // the instance has just received records
	WhileProducing  Moment = "producing"     // its produce requests are in flight
	BeforeCommit    Moment = "before-commit" // it sends a commit, which never arrives
	AfterCommit     Moment = "after-commit"  // it sends a commit, which arrives
	DuringRebalance Moment = "rebalance"     // it is about to receive its partitions
	WhileResuming   Moment = "resuming"      // it requests its committed offsets
	WhileCommitting Moment = "committing"    // it sends offsets as a group's member, also in a transaction
	WhileWorking    Moment = "working"       // it receives or produces records
)

// An AimedKind is what an AimedFault does.
type AimedKind string

// The kinds of aimed fault. Those that lose data affect only the connections of the moment's requests,
// and reset them in the end.
const (
	AimedKill          AimedKind = "kill"
	AimedStop          AimedKind = "stop"      // see Kill.Graceful
	AimedPartition     AimedKind = "partition" // from the brokers, for the session timeout plus For
	AimedLostRequests  AimedKind = "lose-requests"
	AimedLostResponses AimedKind = "lose-responses"
	// AimedRejection fails the first produce request of each connection with a retriable error. The
	// responses are held back, so later requests can overtake its retry.
	AimedRejection AimedKind = "reject"
	// AimedISRShrink imitates followers that stall and then leave the ISR. Batches with acks=all are
	// appended, and get NOT_ENOUGH_REPLICAS_AFTER_APPEND when the fault ends.
	AimedISRShrink AimedKind = "shrink-isr"
	// AimedStall is a kill that follows a stall of the instance's outputs. For longer than the usual commit
	// interval, its produce requests are lost, and it reaches no dependency, sink or other service.
	AimedStall AimedKind = "stall"
	// AimedPause suspends the process for the session timeout plus For.
	AimedPause AimedKind = "pause"
	// AimedOutage refuses the connections of all instances to a peer. It ends early if the program gives up.
	AimedOutage AimedKind = "outage"
	// AimedRefusal fails the service's requests with an error that is not retriable. Produce requests get
	// TOPIC_AUTHORIZATION_FAILED until the program gives up. Outside an incident, those to a pipeline's
	// alternative pass. Commits get the error for a wrong generation.
	AimedRefusal AimedKind = "refuse"
)

// String describes the fault in one line.
func (f AimedFault) String() string { return fmt.Sprintf("%s: %s for %s", f.Moment, f.Kind, f.For) }

func (f AimedFault) check() error {
	longest := Duration(time.Minute)
	if f.Kind == AimedOutage || f.Kind == AimedRefusal {
		longest = Duration(time.Hour)
	}
	kinds := []AimedKind{AimedKill, AimedStop, AimedPartition}
	switch f.Moment {
	case AfterFetch:
		kinds = append(kinds, AimedStall, AimedPause)
	case WhileWorking:
		kinds = append(kinds, AimedOutage)
	case WhileCommitting:
		kinds = []AimedKind{AimedRefusal}
	case BeforeCommit:
		kinds = append(kinds, AimedLostRequests)
	case AfterCommit:
		kinds = []AimedKind{AimedKill, AimedStop, AimedLostResponses}
	case WhileProducing:
		kinds = append(kinds, AimedLostRequests, AimedLostResponses, AimedRejection, AimedISRShrink, AimedRefusal)
	case DuringRebalance, WhileResuming:
		kinds = append(kinds, AimedLostRequests, AimedLostResponses)
	default:
		return fmt.Errorf("moment must be one of %v, got %q", []Moment{AfterFetch, WhileProducing, BeforeCommit, AfterCommit, DuringRebalance, WhileResuming, WhileCommitting, WhileWorking}, f.Moment)
	}
	if !slices.Contains(kinds, f.Kind) {
		return fmt.Errorf("kind must be one of %v for the moment %s, got %q", kinds, f.Moment, f.Kind)
	}
	if f.For <= 0 || f.For > longest {
		return fmt.Errorf("for must be positive and at most %s, got %s", longest, f.For)
	}
	return nil
}

func (f AimedFault) checkTargets(a *App) error {
	switch {
	case f.Service != "" && !a.hasService(f.Service):
		return fmt.Errorf("service %q does not exist", f.Service)
	case f.Instance != 0 && (f.Moment != WhileWorking || !a.hasInstance(InstanceName(f.Service, f.Instance))):
		return fmt.Errorf("instance must be one of the service, and needs the moment %s, got %d and %s", WhileWorking, f.Instance, f.Moment)
	case f.Kind != AimedOutage && (f.Peer != "" || f.Rebalance || f.RefuseFallbacks):
		return fmt.Errorf("peer, rebalance and refuse_fallbacks need the kind %s, got %s", AimedOutage, f.Kind)
	case f.Kind == AimedOutage && f.Peer != PeerBrokers && !slices.Contains(a.Peers, f.Peer) && (len(a.Services) < 2 || !a.hasService(f.Peer)):
		return fmt.Errorf("peer must be %s, a dependency, an HTTP sink or one of several services, got %q", PeerBrokers, f.Peer)
	}
	return nil
}
