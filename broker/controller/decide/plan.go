// Package decide implements the active controller's rules: given an image of the cluster, it
// computes the records that result from a request or an event. It is a state machine without I/O or
// a clock. A [Plan] starts from an image and handles requests in order, each seeing the effects of
// the previous ones. The result is one batch of records, which the controller proposes to the
// quorum.
//
// The rules follow Kafka's ReplicationControlManager, ClusterControlManager and
// ConfigurationControlManager, and KIP-966 for eligible leader replicas. Where they differ, a
// comment gives the reason. partitionchange.go explains leader elections.
package decide

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

// Settings holds a plan's inputs other than the image. These are the active controller's
// configuration, including the defaults for new topics, and the state that it keeps only in memory.
type Settings struct {
	// Static holds the settings from the node's configuration file. They override the built-in
	// defaults, and are overridden by dynamic configs.
	Static            map[string]string
	NumPartitions     int32
	ReplicationFactor int16
	// Full reports whether a replica should lead only if no other can, because it is out of disk
	// space or damaged. It may be nil.
	Full func(node int32, topic metadata.UUID, index int32) bool
	// Verified reports whether a replica was recently assigned to VerifiedDirectory. It may be nil.
	Verified func(node int32, topic metadata.UUID, index int32) bool
	// Tails returns what a node has reported since it stopped acknowledging alone. It may be nil.
	Tails func(node int32) Tails
	// InitialLevel is the level of metadata.MetadataVersion for a new cluster. Zero selects the
	// latest.
	InitialLevel int16
	// Members returns the members of the metadata quorum.
	Members func() []Member
	// Running reports whether a registered process may still be running. If it is nil, a
	// registration with the same directory always replaces the previous one.
	Running func(*metadata.Broker) bool
	// Logs returns the latest log report for a node's replica of a leaderless partition, or nil if
	// there is none. If Logs itself is nil, leaders are elected without comparing logs. recovery.go
	// explains the reports and the two timeouts.
	Logs                                    func(node int32, topic metadata.UUID, index int32) *ReplicaLog
	RecoveryTimeout, UncleanRecoveryTimeout time.Duration
	// EmptyLeaderElection lets a partition continue once all of its replicas have lost their disks.
	EmptyLeaderElection bool
	// Now is the time that is recorded in the tombstones of deleted topics.
	Now time.Time
}

// Plan accumulates the records of one batch.
type Plan struct {
	base     *metadata.Image
	builder  *metadata.Builder
	records  []metadata.Record
	settings Settings
	random   *rand.Rand
	topics   map[string]config.Topic // resolved configs, by topic
	// leftISR holds partitionChange.leftInBatch for each partition's next departure. Any other
	// change of the partition deletes its entry.
	leftISR map[metadata.PartitionID][]int32
	// awaited lists the leader of each partition whose planned change was left out for a handover.
	awaited []int32
	// unknownFloor is above the epochs of the logs with an unknown history that the plan has elected.
	unknownFloor Floor
	// violation is the first invariant violation in the current call of Guard, or nil.
	violation error
	// skipped holds the violations of the changes that commitOrSkip has left out. skipping is set
	// while it runs.
	skipped  []error
	skipping bool
	// trace describes the current request, and changes holds the results for the earlier ones.
	trace   *trace
	changes []changes.Change
	unclean []UncleanElection // includes those that a violation has removed
}

// NewPlan returns a plan that starts from base, which should be the latest image. random generates
// topic IDs and replica placements. The same requests with the same random source produce the same
// batch.
func NewPlan(base *metadata.Image, settings Settings, random *rand.Rand) *Plan {
	return &Plan{base: base, builder: metadata.NewBuilder(base), settings: settings, random: random, leftISR: map[metadata.PartitionID][]int32{}}
}

// Batch returns the records to propose. A batch without records need not be proposed. If an
// invariant was violated outside a call of Guard, the batch is empty.
func (p *Plan) Batch() metadata.Batch {
	if p.violation != nil {
		return metadata.Batch{BaseVersion: p.base.Version}
	}
	return metadata.Batch{BaseVersion: p.base.Version, Records: p.records}
}

// Image returns the metadata as it will be once the batch is committed. It is valid until the plan
// next changes.
func (p *Plan) Image() *metadata.Image { return p.builder.Image() }

// Handle decides a request and returns its response. It returns nil only for requests that Handles
// doesn't support.
func (p *Plan) Handle(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return p.CreateTopics(req)
	case *kmsg.DeleteTopicsRequest:
		return p.DeleteTopics(req)
	case *kmsg.CreatePartitionsRequest:
		return p.CreatePartitions(req)
	case *kmsg.AlterPartitionRequest:
		return p.AlterPartition(req)
	case *kmsg.ElectLeadersRequest:
		return p.ElectLeaders(req)
	case *kmsg.IncrementalAlterConfigsRequest:
		return p.IncrementalAlterConfigs(req)
	case *kmsg.AlterConfigsRequest:
		return p.AlterConfigs(req)
	case *kmsg.AllocateProducerIDsRequest:
		return p.AllocateProducerIDs(req)
	case *kmsg.BrokerRegistrationRequest:
		return p.RegisterBroker(req)
	case *kmsg.BrokerHeartbeatRequest:
		return p.Heartbeat(req)
	case *kmsg.UnregisterBrokerRequest:
		return p.UnregisterBroker(req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return p.AlterPartitionReassignments(req)
	case *kmsg.ListPartitionReassignmentsRequest:
		return p.ListPartitionReassignments(req)
	case *kmsg.AssignReplicasToDirsRequest:
		return p.AssignReplicasToDirs(req)
	case *kmsg.AlterClientQuotasRequest:
		return p.AlterClientQuotas(req)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return p.AlterUserSCRAMCredentials(req)
	case *kmsg.CreateDelegationTokenRequest:
		return p.CreateDelegationToken(req)
	case *kmsg.RenewDelegationTokenRequest:
		return p.RenewDelegationToken(req)
	case *kmsg.ExpireDelegationTokenRequest:
		return p.ExpireDelegationToken(req)
	case *kmsg.CreateACLsRequest:
		return p.CreateACLs(req)
	case *kmsg.DeleteACLsRequest:
		return p.DeleteACLs(req)
	case *kmsg.UpdateFeaturesRequest:
		return p.UpdateFeatures(req)
	case *kmsg.AddRaftVoterRequest:
		return p.AddRaftVoter(req)
	case *kmsg.RemoveRaftVoterRequest:
		return p.RemoveRaftVoter(req)
	case *TierRequest:
		return p.changeTier(req)
	case *history.Request:
		return p.handleHistory(req)
	}
	return nil
}

// Handles reports whether Handle supports an API key.
func Handles(key int16) bool { return slices.Contains(handled, kmsg.Key(key)) }

var handled = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterPartition, kmsg.ElectLeaders, kmsg.IncrementalAlterConfigs,
	kmsg.AlterConfigs, kmsg.AllocateProducerIDs, kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.UnregisterBroker,
	kmsg.AssignReplicasToDirs,
	kmsg.UpdateFeatures, kmsg.AlterUserSCRAMCredentials, kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.CreateACLs, kmsg.DeleteACLs,
	kmsg.AlterClientQuotas, kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments,
	kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, kmsg.Key(TierKey), kmsg.Key(history.Key),
}

// NameCluster sets the ID and the initial feature levels of a new cluster. It does nothing if the
// cluster already has an ID.
func (p *Plan) NameCluster(id string) {
	if p.Image().ClusterID != "" {
		return
	}
	p.add(&metadata.ClusterRecord{ClusterID: id})
	for _, f := range metadata.Features {
		level := f.Initial
		if f.Name == metadata.MetadataVersion {
			level = cmp.Or(p.settings.InitialLevel, level)
		}
		if f.Name == metadata.ShareVersion && p.settings.InitialLevel != 0 {
			level = metadata.DeadLetterLevel - 1 // nodes of older releases must be able to join
		}
		if level != p.Image().FeatureLevel(f.Name) {
			p.add(&metadata.FeatureRecord{Name: f.Name, Level: level})
		}
	}
}

// add appends a record to the batch. The record must be consistent with the image, and readable by
// every node. Otherwise add records an invariant violation, and Guard discards the whole decision.
func (p *Plan) add(record metadata.Record) {
	if p.violation == nil {
		p.violation = p.checkRecord(record)
	}
	if p.violation != nil && p.skipping {
		return
	}
	if r, ok := record.(*metadata.ConfigRecord); ok && r.Key == "min.insync.replicas" {
		defer p.preserveLastInSync(r.Resource)()
	}
	p.trace.observe(p.Image(), record)
	if err := p.builder.Apply(record); err != nil {
		if p.violation == nil {
			p.violation = invariant.Violated("controller/record-applies", "%v", err)
		}
		return
	}
	p.records = append(p.records, record)
	switch r := record.(type) {
	case *metadata.ConfigRecord:
		if r.Resource.Type == metadata.ResourceTopic || r.Resource.Type == metadata.ResourceBroker {
			p.topics = nil
		}
	case *metadata.RemoveTopicRecord:
		p.topics = nil
	}
}

func (p *Plan) newUUID() (id metadata.UUID) {
	for {
		binary.BigEndian.PutUint64(id[:8], p.random.Uint64())
		binary.BigEndian.PutUint64(id[8:], p.random.Uint64())
		id[6] = id[6]&0x0f | 0x40 // version 4
		id[8] = id[8]&0x3f | 0x80 // variant RFC 9562
		// Like Kafka, skip IDs whose base64 form starts with a dash, which its tools would parse as
		// a flag.
		if id[0]>>2 != 62 && p.Image().TopicByID(id) == nil && p.Image().DeletedTopic(id) == nil {
			return id
		}
	}
}

// topicConfig returns a topic's effective configuration, including cluster-wide and built-in
// defaults.
func (p *Plan) topicConfig(topic string) config.Topic {
	if resolved, ok := p.topics[topic]; ok {
		return resolved
	}
	resolved := p.layers().Topic(p.Image().TopicConfig(topic))
	if p.topics == nil {
		p.topics = map[string]config.Topic{}
	}
	p.topics[topic] = resolved
	return resolved
}

// layers returns the cluster-wide dynamic configuration on top of this node's static one.
func (p *Plan) layers() config.Layers {
	return config.Layers{
		Cluster: p.Image().Config(metadata.ConfigResource{Type: metadata.ResourceBroker}),
		Static:  p.settings.Static,
	}
}

// failure is a Kafka error code with a message.
type failure struct {
	code    *kerr.Error
	message string
}

func failf(code *kerr.Error, format string, args ...any) *failure {
	return &failure{code, fmt.Sprintf(format, args...)}
}

// wire returns the error code and message for a response. A nil failure means success.
func (f *failure) wire() (code int16, message *string) {
	if f == nil {
		return 0, nil
	}
	return f.code.Code, &f.message
}
