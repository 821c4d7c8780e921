// Package incidents is the checklist for a user's services: a fixed list of named incidents, each of
// which is a plan that simulations and real processes can run. It runs nothing itself.
package incidents

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
)

// An Incident is one entry of the checklist.
type Incident struct {
	Name     string
	Event    string // what happens
	remedies remedies
	needs    requirement
	add      func(*builder) // adds its faults to a plan
}

const (
	second = chaos.Duration(time.Second)
	// outageTime exceeds the retries of common libraries and frameworks.
	outageTime = 150 * second
	// brokerOutageTime exceeds the default delivery timeouts: two minutes in Java, and five in librdkafka.
	brokerOutageTime = 315 * second
)

const (
	redelivery  = "Uncommitted records are delivered again, so make their effects idempotent."
	catchErrors = "Catch the error for each record, also that of the deserializer. Skip the record or write a dead letter, and continue with the rest of its batch."
)

// All is the checklist. The longest incidents come first, so that parallel runs finish together.
var All = []Incident{
	{
		Name:  "brokers-unreachable",
		Event: "no broker can be reached for longer than the clients' retries and delivery timeouts",
		remedies: remedies{
			loss:      "Confirm work only after its send has succeeded.",
			duplicate: redelivery,
			stop:      "When a client gives up, create a new one or exit.",
		},
		add: func(b *builder) {
			b.aim(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, Peer: chaos.PeerBrokers, For: brokerOutageTime})
		},
	},
	{
		Name:     "dependency-down",
		Event:    "each dependency in turn refuses connections until the service gives up",
		remedies: remedies{loss: "After the last retry, do not commit the record: keep retrying, exit, or write a dead letter and declare its topic under `or`."},
		needs:    dependency,
		add:      func(b *builder) { b.cutEachDependency(outageTime, false) },
	},
	{
		Name:     "send-refused",
		Event:    "sends fail with TOPIC_AUTHORIZATION_FAILED, which clients do not retry, until the service gives up",
		remedies: remedies{loss: "Check the result of every send, also of a retry or dead letter, before the commit or the response. A flush does not report failed sends."},
		add:      (*builder).refuseSends,
	},
	{
		Name:  "kill-after-commit",
		Event: "an instance is killed while its outputs stall, and directly after a commit",
		remedies: remedies{
			loss:      "Commit an offset only after the effects of all earlier records. Automatic commits do not wait for other threads or for buffered sends.",
			duplicate: redelivery,
		},
		add: func(b *builder) {
			b.aimAtEachService(chaos.AfterFetch, chaos.AimedStall, second)
			b.aimAtEachService(chaos.AfterCommit, chaos.AimedKill, second)
		},
	},
	{
		Name:     "kill-before-commit",
		Event:    "an instance is killed between an effect and its commit",
		remedies: remedies{duplicate: "The record is delivered again. Make the effect idempotent, or put it in one transaction with the offset."},
		add:      func(b *builder) { b.aimAtEachService(chaos.BeforeCommit, chaos.AimedKill, second) },
	},
	{
		Name:  "rebalance-in-outage",
		Event: "an instance restarts, and its group rebalances, while a dependency is down",
		remedies: remedies{
			loss:      "When a shutdown or a rebalance interrupts a retry, leave that record and all later ones uncommitted.",
			duplicate: redelivery,
		},
		needs: dependency,
		add:   func(b *builder) { b.cutEachDependency(40*second, true) },
	},
	{
		Name:  "long-pause",
		Event: "an instance with fetched records pauses beyond its session, and continues",
		remedies: remedies{
			duplicate: "Another instance has processed the same records. Make effects idempotent or transactional.",
			stop:      "Rejoin the group after losing partitions.",
		},
		add: func(b *builder) { b.aimAtEachService(chaos.AfterFetch, chaos.AimedPause, 10*second) },
	},
	{
		Name:     "leader-change",
		Event:    "leaders change with requests in flight: two brokers are isolated in turn, one crashes, and one restarts",
		remedies: remedies{loss: "Produce with acks=all and idempotence, and retry for longer than an election takes."},
		add:      (*builder).changeLeaders,
	},
	{
		Name:  "rolling-deployment",
		Event: "each instance in turn gets SIGTERM while it works, and is replaced 10 s later",
		remedies: remedies{
			loss:      "On SIGTERM and when partitions are revoked, finish or discard the fetched records, flush, and commit only what is finished.",
			duplicate: redelivery,
		},
		add: func(b *builder) {
			for _, in := range b.App.AllInstances() {
				b.aim(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedStop, Service: in.Service.Name, Instance: in.Number, For: 10 * second})
			}
		},
	},
	{
		Name:     "send-retried",
		Event:    "sends get retriable errors before and after their append, and lose their responses",
		remedies: remedies{duplicate: "Enable idempotence, and leave retries to the client: a send that has failed or timed out may have been appended."},
		add: func(b *builder) {
			b.aimAtEachService(chaos.WhileProducing, chaos.AimedRejection, second)
			b.aimAtEachService(chaos.WhileProducing, chaos.AimedISRShrink, 6*second)
			b.aimAtEachService(chaos.WhileProducing, chaos.AimedLostResponses, 3*second)
		},
	},
	{
		Name:  "dependency-flaky",
		Event: "calls to dependencies are delayed, fail, or take effect without a response",
		remedies: remedies{
			loss:      "Check the result of every call, and retry one that has failed.",
			duplicate: "A call or COMMIT without a response may have taken effect. Retry it with an idempotency key or a unique key that is derived from the record.",
		},
		needs: dependency,
		add:   (*builder).disturbDependencies,
	},
	{
		Name:  "commit-rejected",
		Event: "the coordinator rejects commits, as it does after a missed rebalance",
		remedies: remedies{
			loss:      "After a failed commit, abort a transaction, and return to the committed offsets.",
			duplicate: redelivery,
			stop:      "Keep polling after a failed commit.",
		},
		add: func(b *builder) { b.aimAtEachService(chaos.WhileCommitting, chaos.AimedRefusal, 2*second) },
	},
	{
		Name:     "backlog-at-start",
		Event:    "all inputs are waiting when the service first starts",
		remedies: remedies{loss: "Start a new group at the earliest offset, and stop fetching instead of dropping records when a queue is full."},
		needs:    inputs,
		add:      func(b *builder) { b.App.Incident.Backlog = true },
	},
	{
		Name:  "poison-record",
		Event: "a record that cannot be processed arrives among the others",
		remedies: remedies{
			loss: catchErrors,
			stop: catchErrors,
		},
		needs: poison,
		add:   (*builder).addPoison,
	},
	{
		Name:     "duplicate-input",
		Event:    "the same input arrives twice, as after a restart of its producer",
		remedies: remedies{duplicate: "Make the effect idempotent by the ID in the record, also within one batch."},
		needs:    duplicates,
		add:      (*builder).repeatInputs,
	},
}

// Find returns the incident with a name. Its error lists the names.
func Find(name string) (Incident, error) {
	if i := slices.IndexFunc(All, func(in Incident) bool { return in.Name == name }); i >= 0 {
		return All[i], nil
	}
	var names []string
	for _, in := range All {
		names = append(names, in.Name)
	}
	return Incident{}, fmt.Errorf("the incident must be one of %s, got %q", strings.Join(names, ", "), name)
}
