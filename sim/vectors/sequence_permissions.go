package vectors

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// permissionMoves are the additional kinds of request in sequences that are sent as the user
// GuestName. The first two change that user's permissions, and are sent as the administrator. The
// others are requests whose responses depend only on permissions.
var permissionMoves = []Kind{
	{"add an ACL", kmsg.CreateACLs, aclDimensions, (*sequencer).addACL},
	{"remove ACLs", kmsg.DeleteACLs, aclDimensions, (*sequencer).removeACLs},
	{"create ACLs", kmsg.CreateACLs, nil, (*sequencer).createGuestACLs},
	{"delete ACLs", kmsg.DeleteACLs, nil, (*sequencer).deleteGuestACLs},
	{"describe the cluster", kmsg.DescribeCluster, nil, (*sequencer).describeCluster},
	{"describe the quorum", kmsg.DescribeQuorum, nil, emptyRequest(kmsg.DescribeQuorum)},
	{"list what is configured", kmsg.ListConfigResources, nil, (*sequencer).listConfigResources},
	{"move a replica", kmsg.AlterReplicaLogDirs, nil, (*sequencer).moveReplica},
	{"unregister a broker", kmsg.UnregisterBroker, nil, (*sequencer).unregisterBroker},
	{"update features", kmsg.UpdateFeatures, nil, (*sequencer).updateFeatures},
	{"begin shares", kmsg.InitializeShareGroupState, nil, (*sequencer).initializeShareState},
	{"read shares", kmsg.ReadShareGroupState, nil, (*sequencer).readShareState},
	{"write shares", kmsg.WriteShareGroupState, nil, (*sequencer).writeShareState},
	{"summarize shares", kmsg.ReadShareGroupStateSummary, nil, (*sequencer).summarizeShareState},
	{"forget shares", kmsg.DeleteShareGroupState, nil, (*sequencer).deleteShareState},
	{"a streams thread", kmsg.StreamsGroupHeartbeat, nil, (*sequencer).streamsHeartbeat},
	{"describe a streams group", kmsg.StreamsGroupDescribe, nil, (*sequencer).describeStreamsGroup},
}

// GuestName is the user that sends the requests in sequences about permissions.
const GuestName = "guest"

var aclDimensions = dims(
	"permission", []string{"allow", "deny"},
	"operation", []string{"2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12"},
	"resource", []string{"topic t0", "topic t1", "topic t2", "its topics", "all topics", "group g0", "its groups", "all groups", "transaction x0", "all transactions", "cluster"},
	"principal", []string{"User:" + GuestName, "User:*", "User:another"},
	"host", []string{"*", "127.0.0.1", "10.0.0.1"},
)

func (s *sequencer) aclOf(with options) kmsg.CreateACLsRequestCreation {
	c := kmsg.NewCreateACLsRequestCreation()
	c.PermissionType, c.Operation, c.Principal, c.Host = kmsg.ACLPermissionTypeAllow, kmsg.ACLOperation(with.number("operation")), with["principal"], with["host"]
	if with["permission"] == "deny" {
		c.PermissionType = kmsg.ACLPermissionTypeDeny
	}
	c.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
	own := func(kind kmsg.ACLResourceType, name string) { c.ResourceType, c.ResourceName = kind, name }
	switch resource := with["resource"]; resource {
	case "its topics", "its groups":
		c.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
		own(map[string]kmsg.ACLResourceType{"its topics": 2, "its groups": 3}[resource], s.name)
	case "all topics":
		own(kmsg.ACLResourceTypeTopic, "*")
	case "all groups":
		own(kmsg.ACLResourceTypeGroup, "*")
	case "all transactions":
		own(kmsg.ACLResourceTypeTransactionalId, "*")
	case "group g0":
		own(kmsg.ACLResourceTypeGroup, s.group("g0"))
	case "transaction x0":
		own(kmsg.ACLResourceTypeTransactionalId, s.topic("x0"))
	case "cluster":
		own(kmsg.ACLResourceTypeCluster, "kafka-cluster")
	default:
		own(kmsg.ACLResourceTypeTopic, s.topic(resource[len("topic "):]))
	}
	return c
}

func (s *sequencer) addACL(version int16, with options) {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{s.aclOf(with)}
	s.guest.step = "" // sent by the administrator
	s.do(s.stepName, version, req)
	s.awaitACLs(filterOf(req.Creations[0]), 1)
}

func (s *sequencer) removeACLs(version int16, with options) {
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Filters = []kmsg.DeleteACLsRequestFilter{filterOf(s.aclOf(with))}
	s.guest.step = ""
	s.do(s.stepName, version, req)
	s.awaitACLs(req.Filters[0], 0)
}

// filterOf returns the filter that matches exactly one ACL.
func filterOf(c kmsg.CreateACLsRequestCreation) kmsg.DeleteACLsRequestFilter {
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourceName, f.ResourcePatternType = c.ResourceType, &c.ResourceName, c.ResourcePatternType
	f.Principal, f.Host, f.Operation, f.PermissionType = &c.Principal, &c.Host, c.Operation, c.PermissionType
	return f
}

// anyACL returns the filter that matches all ACLs.
func anyACL() kmsg.DeleteACLsRequestFilter {
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType = 1, 1, 1, 1
	return f
}

// awaitACLs waits until the node has n resources with matching ACLs. The reference responds before
// an ACL change takes effect.
func (s *sequencer) awaitACLs(f kmsg.DeleteACLsRequestFilter, n int) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.Version = 3
	req.ResourceType, req.ResourceName, req.ResourcePatternType = f.ResourceType, f.ResourceName, f.ResourcePatternType
	req.Principal, req.Host, req.Operation, req.PermissionType = f.Principal, f.Host, f.Operation, f.PermissionType
	s.await("ACLs", func() (bool, error) {
		resp, err := s.client.roundTrip(req, req.Version)
		return err == nil && len(resp.(*kmsg.DescribeACLsResponse).Resources) == n, err
	})
}

// deleteAllACLs removes the ACLs that other sequences left behind.
func (s *sequencer) deleteAllACLs() {
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Version, req.Filters = 3, []kmsg.DeleteACLsRequestFilter{anyACL()}
	if s.connected() {
		_, s.err = s.client.roundTrip(req, req.Version)
	}
	s.awaitACLs(req.Filters[0], 0)
}

// emptyRequest returns a move that sends an empty request.
func emptyRequest(key kmsg.Key) func(*sequencer, int16, options) {
	return func(s *sequencer, version int16, _ options) { s.sendMove(version, kmsg.RequestForKey(int16(key))) }
}

func (s *sequencer) createGuestACLs(version int16, _ options) {
	req := kmsg.NewPtrCreateACLsRequest()
	c := s.aclOf(options{"operation": "8", "principal": "User:another", "host": "*", "resource": "topic t0"})
	req.Creations = []kmsg.CreateACLsRequestCreation{c, c}
	s.sendMove(version, req)
}

func (s *sequencer) deleteGuestACLs(version int16, _ options) {
	req := kmsg.NewPtrDeleteACLsRequest()
	f := filterOf(s.aclOf(options{"operation": "8", "principal": "User:another", "host": "*", "resource": "topic t0"}))
	req.Filters = []kmsg.DeleteACLsRequestFilter{f, f}
	s.sendMove(version, req)
}

func (s *sequencer) describeCluster(version int16, _ options) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	s.sendMove(version, req)
}

func (s *sequencer) listConfigResources(version int16, _ options) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	if version > 0 {
		req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeBroker)}
	}
	s.sendMove(version, req)
}

func (s *sequencer) moveReplica(version int16, _ options) {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/none", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: s.topic("t0"), Partitions: []int32{0, 1}}}}}
	s.sendMove(version, req)
}

func (s *sequencer) unregisterBroker(version int16, _ options) {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = 99
	s.sendMove(version, req)
}

func (s *sequencer) updateFeatures(version int16, _ options) {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = "none.such", 1, 1
	req.TimeoutMillis, req.FeatureUpdates = requestTimeoutMs, []kmsg.UpdateFeaturesRequestFeatureUpdate{u}
	s.sendMove(version, req)
}

func (s *sequencer) initializeShareState(version int16, _ options) {
	req := kmsg.NewPtrInitializeShareGroupStateRequest()
	req.GroupID = s.group("h0")
	req.Topics = []kmsg.InitializeShareGroupStateRequestTopic{{TopicID: s.id(s.topic("t0")), Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{{StartOffset: 1}}}}
	s.sendMove(version, req)
}

func (s *sequencer) readShareState(version int16, _ options) {
	req := kmsg.NewPtrReadShareGroupStateRequest()
	req.GroupID = s.group("h0")
	req.Topics = []kmsg.ReadShareGroupStateRequestTopic{{TopicID: s.id(s.topic("t0")), Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{}}}}
	s.sendMove(version, req)
}

func (s *sequencer) writeShareState(version int16, _ options) {
	req := kmsg.NewPtrWriteShareGroupStateRequest()
	req.GroupID = s.group("h0")
	req.Topics = []kmsg.WriteShareGroupStateRequestTopic{{TopicID: s.id(s.topic("t0")), Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{{StartOffset: 2}}}}
	s.sendMove(version, req)
}

func (s *sequencer) summarizeShareState(version int16, _ options) {
	req := kmsg.NewPtrReadShareGroupStateSummaryRequest()
	req.GroupID = s.group("h0")
	req.Topics = []kmsg.ReadShareGroupStateSummaryRequestTopic{{TopicID: s.id(s.topic("t0")), Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{}}}}
	s.sendMove(version, req)
}

func (s *sequencer) deleteShareState(version int16, _ options) {
	req := kmsg.NewPtrDeleteShareGroupStateRequest()
	req.GroupID = s.group("h0")
	req.Topics = []kmsg.DeleteShareGroupStateRequestTopic{{TopicID: s.id(s.topic("t0")), Partitions: []kmsg.DeleteShareGroupStateRequestTopicPartition{{}}}}
	s.sendMove(version, req)
}

func (s *sequencer) streamsHeartbeat(version int16, _ options) {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	t := streamsGroup{s.player, s.group("s0")}
	req.Group, req.MemberID, req.MemberEpoch = t.group, "thread", 0
	t.initialHeartbeat()(req)
	s.sendMove(version, req)
}

func (s *sequencer) describeStreamsGroup(version int16, _ options) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups, req.IncludeAuthorizedOperations = []string{s.group("s0")}, true
	s.sendMove(version, req)
}
