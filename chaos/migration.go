package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A Migration moves topics back and forth between the plan's cluster and a second one, the peer,
// using the code of `odradek mirror`. Runs on real processes (package proc) have no migration.
type Migration struct {
	Peer Peer `json:"peer"`
	// Inbound makes the peer the first source.
	Inbound bool `json:"inbound,omitempty"`
	// Schemas adds the schema registry's topic _schemas to the source cluster. With OwnSchemas, the
	// target of the first move already has a _schemas topic of its own, which is empty if the seed
	// is even.
	Schemas    bool `json:"schemas,omitempty"`
	OwnSchemas bool `json:"own_schemas,omitempty"`
	// ShareGroup adds a share group with a setting to the groups whose positions change.
	ShareGroup bool `json:"share_group,omitempty"`
	// Changes are made at the source in random order, one per ChangeEvery on average.
	Changes     []SourceChange `json:"changes,omitempty"`
	ChangeEvery Duration       `json:"change_every"`
	// TopicChangesMax limits how often, in each move, a topic is created, deleted or re-created
	// after the first switch attempt has started. Each such change makes an attempt fail. 0 is no
	// limit.
	TopicChangesMax int `json:"topic_changes_max,omitempty"`
	// Moves alternate in direction. None starts after the fault phase.
	Moves []Move `json:"moves"`
}

// Peer is the second cluster of a migration.
type Peer struct {
	Nodes int      `json:"nodes"`
	Kind  PeerKind `json:"kind"`
	// Crashes kill its brokers; Instance is the node's number.
	Crashes []Kill `json:"crashes,omitempty"`
}

// PeerKind selects the features of a peer.
type PeerKind string

// The kinds of peer. The two Kafka kinds imitate Apache Kafka: they run odradek, but reject mirror
// topics. Records must therefore be copied to such a peer in transactions, and a switch stops its
// producers by a size limit and ACLs.
const (
	PeerOdradek   PeerKind = "odradek"
	PeerKafka     PeerKind = "kafka"
	PeerKafkaACLs PeerKind = "kafka-acls" // with allow.everyone.if.no.acl.found
)

// SourceChange is something that an administrator does at the source.
type SourceChange string

// The changes of a migration.
const (
	CreateTopic   SourceChange = "create"
	DeleteTopic   SourceChange = "delete"
	RecreateTopic SourceChange = "recreate"
	GrowTopic     SourceChange = "grow"
	Reconfigure   SourceChange = "reconfigure"
	TrimTopic     SourceChange = "trim"
	AdvanceGroup  SourceChange = "advance"
	RewindGroup   SourceChange = "rewind"
)

var sourceChanges = []SourceChange{CreateTopic, DeleteTopic, RecreateTopic, GrowTopic, Reconfigure, TrimTopic, AdvanceGroup, RewindGroup}

// A Move is one migration of the topics from one cluster to the other. The operator mirrors the
// topics, and then repeats `odradek mirror switch` until it succeeds.
type Move struct {
	// Mirror is how long the mirror runs before the first switch.
	Mirror Duration `json:"mirror"`
	// Outage is how long the mirror process stays down. It is killed once it has run for the
	// duration Mirror.
	Outage Duration `json:"outage,omitzero"`
	// KeepMirror restarts the mirror after the outage and leaves it running until the end of the
	// run. If the peer is Kafka, it only runs until the end of the move, because mirrors in both
	// directions must not overlap.
	KeepMirror bool `json:"keep_mirror,omitempty"`
	// Pause pauses the mirroring of one topic until a switch attempt has failed.
	Pause     bool `json:"pause,omitempty"`
	SkipCheck bool `json:"skip_check,omitempty"`
	// Interruptions stop the first attempts to switch: the nth interruption stops the nth attempt.
	Interruptions []Interruption `json:"interruptions,omitempty"`
}

// An Interruption stops `odradek mirror switch` prematurely.
type Interruption struct {
	// Step is the step of the command in which it is stopped, counted from 1. 0 selects the last
	// step, which includes the commit.
	Step int `json:"step"`
	// Writes is the number of modifying requests that the command may still send, counted from the
	// start of Step.
	Writes int `json:"writes"`
	// Signal interrupts the command as SIGINT does. Otherwise it is killed.
	Signal bool `json:"signal,omitempty"`
	// Undo runs the command with --undo next, instead of repeating it.
	Undo bool `json:"undo,omitempty"`
}

// Names of the topics of a migration.
const (
	MigratedPrefix          = "m-"
	MigratedCompactedPrefix = "m-compacted-"
	SchemasTopic            = "_schemas"
	mirrorStatePrefix       = "odradek-mirror-"
)

// Owns reports whether a topic belongs to the migration, and whether it may be compacted. The
// migration may be nil.
func (m *Migration) Owns(topic string) (owned, compacted bool) {
	if m == nil {
		return false, false
	}
	compacted = topic == SchemasTopic || strings.HasPrefix(topic, MigratedCompactedPrefix) || strings.HasPrefix(topic, mirrorStatePrefix)
	return compacted || strings.HasPrefix(topic, MigratedPrefix), compacted
}

// Describe returns lines for reports. The migration may be nil.
func (m *Migration) Describe() (lines []string) {
	if m == nil {
		return nil
	}
	lines = append(lines, fmt.Sprintf("the peer (%s) has %d nodes and %d crashes; changes at the source: %v", m.Peer.Kind, m.Peer.Nodes, len(m.Peer.Crashes), m.Changes))
	for i, move := range m.Moves {
		direction := "to"
		if m.Inbound == (i%2 == 0) {
			direction = "from"
		}
		lines = append(lines, fmt.Sprintf("mirror %s the peer for %s, then switch, with %d interruptions", direction, move.Mirror, len(move.Interruptions)))
	}
	return lines
}

const (
	peerNodesMax = 3
	movesMax     = 16
	switchSteps  = 4
)

func (m *Migration) check(p *Plan) error {
	switch {
	case m.Peer.Nodes < 1 || m.Peer.Nodes > peerNodesMax:
		return fmt.Errorf("peer.nodes must be between 1 and %d, got %d", peerNodesMax, m.Peer.Nodes)
	case !slices.Contains([]PeerKind{PeerOdradek, PeerKafka, PeerKafkaACLs}, m.Peer.Kind):
		return fmt.Errorf("peer.kind must be %s, %s or %s, got %q", PeerOdradek, PeerKafka, PeerKafkaACLs, m.Peer.Kind)
	case m.Peer.Kind == PeerKafkaACLs && m.Peer.Nodes > 1:
		// With several nodes, either the nodes would have to authenticate, or every client would be
		// a super user.
		return fmt.Errorf("peer.nodes must be 1 for the kind %s, got %d", PeerKafkaACLs, m.Peer.Nodes)
	case m.ChangeEvery <= 0:
		return fmt.Errorf("change_every must be positive, got %s", m.ChangeEvery)
	case len(m.Moves) < 1 || len(m.Moves) > movesMax:
		return fmt.Errorf("there must be between 1 and %d moves, got %d", movesMax, len(m.Moves))
	case m.OwnSchemas && !m.Schemas:
		return errors.New("own_schemas needs schemas")
	case m.TopicChangesMax < 0:
		return fmt.Errorf("topic_changes_max must not be negative, got %d", m.TopicChangesMax)
	}
	for _, topic := range p.Cluster.Topics {
		if owned, _ := m.Owns(topic.Name); owned {
			return fmt.Errorf("the topic name %q is reserved for the migration", topic.Name)
		}
	}
	for _, change := range m.Changes {
		if !slices.Contains(sourceChanges, change) {
			return fmt.Errorf("changes must be among %v, got %q", sourceChanges, change)
		}
	}
	for i, k := range m.Peer.Crashes {
		if k.Graceful {
			return fmt.Errorf("peer.crashes[%d]: graceful applies only to an app", i)
		}
		if k.Instance < 1 || k.Instance > m.Peer.Nodes || k.For <= 0 || k.At < p.Phases.Calm || k.End() > p.Phases.FaultsEnd() {
			return fmt.Errorf("peer.crashes[%d] must hit one of the nodes 1 to %d between %s and %s", i, m.Peer.Nodes, p.Phases.Calm, p.Phases.FaultsEnd())
		}
	}
	for i, move := range m.Moves {
		if move.Mirror < 0 || move.Outage < 0 {
			return fmt.Errorf("moves[%d]: mirror and outage must not be negative", i)
		}
		for _, each := range move.Interruptions {
			if each.Step < 0 || each.Step > switchSteps || each.Writes < 0 {
				return fmt.Errorf("moves[%d]: an interruption's step must be between 0 and %d, and its writes must not be negative, got %d and %d", i, switchSteps, each.Step, each.Writes)
			}
		}
	}
	return nil
}

// MigrationSettings returns the broker settings that both clusters of a migration have.
func MigrationSettings(nodes int) map[string]string {
	replicas, insync := strconv.Itoa(nodes), strconv.Itoa(min(nodes, 2))
	return map[string]string{
		"auto.create.topics.enable": "false", "unclean.leader.election.enable": "false", "min.insync.replicas": insync,
		"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": replicas,
		"share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": replicas, "share.coordinator.state.topic.min.isr": insync,
		"transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": replicas, "transaction.state.log.min.isr": insync,
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
		"log.flush.interval.messages":                                 "1", "log.cleaner.backoff.ms": "1000", "log.retention.check.interval.ms": "1000", "log.initial.task.delay.ms": "0",
	}
}

// Settings returns the settings of the peer's brokers, except for their IDs and addresses. The
// default retention is so short that records disappear if a topic's retention is not copied.
func (p Peer) Settings() map[string]string {
	settings := MigrationSettings(p.Nodes)
	maps.Copy(settings, map[string]string{
		"log.retention.ms": "2000", "log.cleaner.backoff.ms": "1700",
		"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "1000", "replica.lag.time.max.ms": "3000",
	})
	if p.Kind == PeerKafkaACLs {
		settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		settings["allow.everyone.if.no.acl.found"] = "true"
	}
	return settings
}
