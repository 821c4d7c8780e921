package decide

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
	"odradek/broker/protocol/topicname"
)

const (
	// partitionsPerRequestMax limits the partitions that one request may create, like Kafka's
	// MAX_PARTITIONS_PER_BATCH, because a batch must fit into one entry of the metadata log.
	partitionsPerRequestMax = 10_000
)

var tooManyPartitions = failf(kerr.PolicyViolation, "Excessively large number of partitions per request.")

// CreateTopics creates topics independently: a rejected one doesn't affect the others. It supports
// versions 2–7. The broker that responds to the client fills in the response's configs.
func (p *Plan) CreateTopics(req *kmsg.CreateTopicsRequest) *kmsg.CreateTopicsResponse {
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	seen := map[string]int{}
	for i := range req.Topics {
		seen[req.Topics[i].Topic]++
	}
	handled := map[string]bool{}
	partitions := 0
	for i := range req.Topics {
		want := &req.Topics[i]
		if handled[want.Topic] {
			continue // one result per name, as in Kafka
		}
		handled[want.Topic] = true
		result := kmsg.NewCreateTopicsResponseTopic()
		result.Topic, result.NumPartitions, result.ReplicationFactor = want.Topic, -1, -1
		var created *newTopic
		var f *failure
		switch {
		case seen[want.Topic] > 1:
			f = failf(kerr.InvalidRequest, "Duplicate topic name.")
		case i >= resourcesPerRequestMax && p.Image().Topic(want.Topic) == nil:
			f = tooManyResources
		case partitions > partitionsPerRequestMax: // don't place partitions that can't be created
			f = tooManyPartitions
		default:
			created, f = p.newTopic(want)
		}
		if f == nil {
			if partitions += len(created.assignments); partitions > partitionsPerRequestMax {
				f = tooManyPartitions
			}
		}
		if result.ErrorCode, result.ErrorMessage = f.wire(); f == nil {
			result.NumPartitions = int32(len(created.assignments))
			result.ReplicationFactor = int16(len(created.assignments[0]))
			if !req.ValidateOnly {
				result.TopicID = p.create(created)
			}
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

// newTopic is a validated topic that can be created.
type newTopic struct {
	name        string
	assignments [][]int32
	configs     map[string]string
	restored    *restored.Topic // nil for an ordinary topic
}

func (p *Plan) newTopic(want *kmsg.CreateTopicsRequestTopic) (*newTopic, *failure) {
	switch state, err := restored.TopicOf(want); {
	case err != nil:
		return nil, failf(kerr.InvalidRequest, "%s", err.Error())
	case state != nil:
		return p.restoredTopic(*want, state)
	}
	return p.ordinaryTopic(want)
}

func (p *Plan) ordinaryTopic(want *kmsg.CreateTopicsRequestTopic) (*newTopic, *failure) {
	if f := checkTopicName(want.Topic); f != nil {
		return nil, f
	}
	if p.Image().Topic(want.Topic) != nil {
		return nil, failf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", want.Topic)
	}
	if f := p.checkCollision(want.Topic); f != nil {
		return nil, f
	}
	topic := &newTopic{name: want.Topic, configs: map[string]string{}}
	for _, c := range want.Configs {
		if c.Value == nil {
			return nil, failf(kerr.InvalidConfig, "Null value not supported for topic configs: %s", c.Name)
		}
		if err := config.Check(config.ScopeTopic, c.Name, *c.Value); err != nil {
			return nil, failf(kerr.InvalidConfig, "%s", err.Error())
		}
		topic.configs[c.Name] = *c.Value
	}
	if !restored.IsTopic(want) { // a restored topic is not new, and stays untiered if it was
		if f := p.tierByDefault(want.Topic, topic.configs); f != nil {
			return nil, f
		}
	}
	f := p.checkCombination(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: want.Topic}, topic.configs)
	if f != nil {
		return nil, f
	}
	if len(want.ReplicaAssignment) > 0 {
		topic.assignments, f = p.manualAssignments(want)
		topic.configs[config.PinnedTopic] = "true"
	} else {
		topic.assignments, f = p.automaticAssignments(want, topic.configs)
	}
	if f == nil && !restored.IsTopic(want) && len(topic.assignments[0]) == 2 {
		lowerMinISR(p.Image(), topic.configs)
	}
	return topic, f
}

// quorumTopic is the name of Kafka's metadata topic. It is reserved, because Kafka's tools would
// mistake a topic of that name for the metadata log.
const quorumTopic = "__cluster_metadata"

func checkTopicName(name string) *failure {
	switch {
	case name == quorumTopic:
		return failf(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	case name == "":
		return failf(kerr.InvalidTopicException, "Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return failf(kerr.InvalidTopicException, "Topic name is invalid: '%s' is not allowed", name)
	case len(name) > topicname.BytesMax:
		return failf(kerr.InvalidTopicException, "Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, topicname.BytesMax)
	}
	for i := range len(name) {
		c := name[i]
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-') {
			return failf(kerr.InvalidTopicException, "Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
		}
	}
	return nil
}

// checkCollision rejects a name that differs from an existing topic's only in '.' and '_', because
// their metric names would be the same.
func (p *Plan) checkCollision(name string) *failure {
	if other := p.Image().CollidingTopic(name); other != nil {
		return failf(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other.Name)
	}
	return nil
}

// automaticAssignments places a topic's replicas. It adds a replication goal to configs if the cluster
// has too few brokers for its default.
func (p *Plan) automaticAssignments(want *kmsg.CreateTopicsRequestTopic, configs map[string]string) ([][]int32, *failure) {
	count, factor := want.NumPartitions, want.ReplicationFactor
	if factor < -1 || factor == 0 {
		return nil, failf(kerr.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	}
	if count < -1 || count == 0 {
		return nil, failf(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if count == -1 {
		count = p.settings.NumPartitions
	}
	if factor == -1 {
		var grows bool
		factor, grows = p.Image().DefaultReplicationFactor(p.settings.Static, p.settings.ReplicationFactor)
		if grows && configs[config.ReplicationGoal] == "" {
			configs[config.ReplicationGoal] = strconv.Itoa(metadata.SafeReplicationFactor)
		}
	}
	if count > partitionsPerRequestMax {
		return nil, tooManyPartitions
	}
	return place(p.Image(), int(count), int(factor), p.random)
}

func (p *Plan) manualAssignments(want *kmsg.CreateTopicsRequestTopic) ([][]int32, *failure) {
	if want.ReplicationFactor != -1 {
		return nil, failf(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if want.NumPartitions != -1 {
		return nil, failf(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	assignments := make([][]int32, len(want.ReplicaAssignment))
	for _, a := range want.ReplicaAssignment {
		if a.Partition < 0 || int(a.Partition) >= len(assignments) {
			return nil, failf(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if assignments[a.Partition] != nil {
			return nil, failf(kerr.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if f := p.checkAssignment(a.Partition, a.Replicas, len(want.ReplicaAssignment[0].Replicas)); f != nil {
			return nil, f
		}
		assignments[a.Partition] = a.Replicas
	}
	return assignments, nil
}

// checkReplicas checks that a replica list consists of distinct registered brokers.
func (p *Plan) checkReplicas(replicas []int32) *failure {
	if len(replicas) == 0 {
		return failf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	for i, node := range replicas {
		if slices.Contains(replicas[:i], node) {
			return failf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", node)
		}
		if broker := p.Image().Brokers[node]; broker == nil || !broker.Serves() {
			return failf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes broker %d, but no such broker is registered.", node)
		}
	}
	return nil
}

// checkAssignment validates the manual replica assignment of a new partition.
func (p *Plan) checkAssignment(index int32, replicas []int32, factor int) *failure {
	if f := p.checkReplicas(replicas); f != nil {
		return f
	}
	if len(replicas) != factor {
		return failf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(replicas), factor)
	}
	if !slices.ContainsFunc(replicas, p.Image().Active) {
		return failf(kerr.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", index)
	}
	return nil
}

func (p *Plan) create(topic *newTopic) metadata.UUID {
	var id metadata.UUID
	if topic.restored == nil {
		id = p.newUUID()
	} else if id = topic.restored.ID; p.Image().TopicByID(id) != nil {
		return id // a retry
	}
	p.add(&metadata.TopicRecord{ID: id, Name: topic.name})
	resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic.name}
	for _, key := range slices.Sorted(maps.Keys(topic.configs)) {
		p.add(&metadata.ConfigRecord{Resource: resource, Key: key, Value: topic.configs[key]})
	}
	p.addPartitions(id, 0, topic.assignments)
	if topic.restored != nil {
		p.restoreState(topic.restored)
	}
	p.growTopic(resource) // nodes may have joined since the sender counted them
	return id
}

// addPartitions creates partitions starting at index first. The active replicas form the ISR, and
// the first of them is the leader.
func (p *Plan) addPartitions(id metadata.UUID, first int32, assignments [][]int32) {
	topic := p.Image().TopicByID(id)
	if topic == nil {
		return // its record has violated an invariant
	}
	for i, replicas := range assignments {
		partition := metadata.Partition{Replicas: slices.Clone(replicas), Leader: metadata.NoLeader, LastKnownLeader: metadata.NoLeader}
		partition.LeaderEpoch = int32(aging.LeaderEpoch.First())
		for _, node := range replicas {
			if p.Image().Active(node) {
				partition.ISR = append(partition.ISR, node)
			}
		}
		if len(partition.ISR) > 0 {
			partition.Leader = partition.ISR[0]
		}
		p.setPartition(topic, first+int32(i), &partition, nil)
	}
}

// CreatePartitions adds partitions to existing topics. It supports versions 0–3.
func (p *Plan) CreatePartitions(req *kmsg.CreatePartitionsRequest) *kmsg.CreatePartitionsResponse {
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	seen := map[string]int{}
	for i := range req.Topics {
		seen[req.Topics[i].Topic]++
	}
	handled := map[string]bool{}
	allowance := int32(partitionsPerRequestMax)
	for i := range req.Topics {
		want := &req.Topics[i]
		if handled[want.Topic] {
			continue
		}
		handled[want.Topic] = true
		result := kmsg.NewCreatePartitionsResponseTopic()
		result.Topic = want.Topic
		var f *failure
		if seen[want.Topic] > 1 {
			f = failf(kerr.InvalidRequest, "Duplicate topic in request.")
		} else {
			f = p.increasePartitions(want, req.ValidateOnly, &allowance)
		}
		result.ErrorCode, result.ErrorMessage = f.wire()
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

// fixedPartitions holds the topics whose partition count must not change, each with the reason.
// Coordinators map a key to a partition by its hash modulo that count.
var fixedPartitions = map[string]string{
	metadata.GroupTopic:       "groups would move to other partitions and lose their committed offsets",
	metadata.TransactionTopic: "transactional IDs would move to other partitions and lose their open transactions",
	metadata.ShareTopic:       "share groups would move to other partitions and lose their state",
	metadata.SchemasTopic:     "the schema registry reads and writes only the first partition",
}

// increasePartitions adds at most allowance partitions, and subtracts them from it.
func (p *Plan) increasePartitions(want *kmsg.CreatePartitionsRequestTopic, validateOnly bool, allowance *int32) *failure {
	topic := p.Image().Topic(want.Topic)
	if topic == nil {
		return failf(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	}
	have := int32(len(topic.Partitions))
	switch {
	case want.Count == have:
		return failf(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case want.Count < have:
		return failf(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", want.Topic, have, want.Count)
	case fixedPartitions[topic.Name] != "":
		return failf(kerr.InvalidRequest, "Partitions cannot be added to the internal topic %s: %s.", topic.Name, fixedPartitions[topic.Name])
	case want.Count-have > *allowance:
		return tooManyPartitions
	}
	first := topic.Partitions[0]
	factor := len(first.Replicas) - len(first.Removing)
	var assignments [][]int32
	if want.Assignment != nil {
		if len(want.Assignment) != int(want.Count-have) {
			return failf(kerr.InvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", want.Count-have, len(want.Assignment))
		}
		for i, a := range want.Assignment {
			if f := p.checkAssignment(have+int32(i), a.Replicas, factor); f != nil {
				return f
			}
			assignments = append(assignments, a.Replicas)
		}
	} else {
		var f *failure
		if assignments, f = place(p.Image(), int(want.Count-have), factor, p.random); f != nil {
			return f
		}
	}
	*allowance -= want.Count - have
	if !validateOnly {
		p.addPartitions(topic.ID, have, assignments)
		if want.Assignment != nil {
			p.pinTopic(topic.Name)
		}
	}
	return nil
}
