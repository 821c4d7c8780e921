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
)

// String describes the fault in one line.
func (f AimedFault) String() string { return fmt.Sprintf("%s: %s for %s", f.Moment, f.Kind, f.For) }

func (f AimedFault) check() error {
	const longest = Duration(time.Minute)
	kinds := []AimedKind{AimedKill, AimedStop, AimedPartition}
	switch f.Moment {
	case AfterFetch:
		kinds = append(kinds, AimedStall)
	case BeforeCommit:
		kinds = append(kinds, AimedLostRequests)
	case AfterCommit:
		kinds = []AimedKind{AimedKill, AimedStop, AimedLostResponses}
	case WhileProducing:
		kinds = append(kinds, AimedLostRequests, AimedLostResponses, AimedRejection, AimedISRShrink)
	case DuringRebalance, WhileResuming:
		kinds = append(kinds, AimedLostRequests, AimedLostResponses)
	default:
		return fmt.Errorf("moment must be one of %v, got %q", []Moment{AfterFetch, WhileProducing, BeforeCommit, AfterCommit, DuringRebalance, WhileResuming}, f.Moment)
	}
	if !slices.Contains(kinds, f.Kind) {
		return fmt.Errorf("kind must be one of %v for the moment %s, got %q", kinds, f.Moment, f.Kind)
	}
	if f.For <= 0 || f.For > longest {
		return fmt.Errorf("for must be positive and at most %s, got %s", longest, f.For)
	}
	return nil
}
