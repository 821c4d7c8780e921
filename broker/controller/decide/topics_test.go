package decide

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

func assign(req *kmsg.CreateTopicsRequest, partition int32, replicas ...int32) {
	a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	a.Partition, a.Replicas = partition, replicas
	req.Topics[0].ReplicaAssignment = append(req.Topics[0].ReplicaAssignment, a)
}

func addConfig(req *kmsg.CreateTopicsRequest, key string, value *string) {
	c := kmsg.NewCreateTopicsRequestTopicConfig()
	c.Name, c.Value = key, value
	req.Topics[0].Configs = append(req.Topics[0].Configs, c)
}

func TestCreateTopicsRejectsInvalidRequests(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	w.createOn(t, "dotted.name", 1)
	w.decide(t, func(p *Plan) { p.Fence(3) })
	value := func(s string) *string { return &s }
	for name, c := range map[string]struct {
		req    *kmsg.CreateTopicsRequest
		change func(*kmsg.CreateTopicsRequest)
		want   *kerr.Error
	}{
		"exists":               {createRequest("dotted.name", 1, 1), nil, kerr.TopicAlreadyExists},
		"collides":             {createRequest("dotted_name", 1, 1), nil, kerr.InvalidTopicException},
		"empty name":           {createRequest("", 1, 1), nil, kerr.InvalidTopicException},
		"metadata topic":       {createRequest("__cluster_metadata", 1, 1), nil, kerr.InvalidRequest},
		"dots":                 {createRequest("..", 1, 1), nil, kerr.InvalidTopicException},
		"slash":                {createRequest("a/b", 1, 1), nil, kerr.InvalidTopicException},
		"long name":            {createRequest(strings.Repeat("a", 250), 1, 1), nil, kerr.InvalidTopicException},
		"no partitions":        {createRequest("t", 0, 1), nil, kerr.InvalidPartitions},
		"negative partitions":  {createRequest("t", -2, 1), nil, kerr.InvalidPartitions},
		"too many partitions":  {createRequest("t", 10_001, 1), nil, kerr.PolicyViolation},
		"no replicas":          {createRequest("t", 1, 0), nil, kerr.InvalidReplicationFactor},
		"too many replicas":    {createRequest("t", 1, 4), nil, kerr.InvalidReplicationFactor},
		"unknown config":       {createRequest("t", 1, 1), func(r *kmsg.CreateTopicsRequest) { addConfig(r, "no.such", value("1")) }, kerr.InvalidConfig},
		"bad config":           {createRequest("t", 1, 1), func(r *kmsg.CreateTopicsRequest) { addConfig(r, "segment.bytes", value("x")) }, kerr.InvalidConfig},
		"null config":          {createRequest("t", 1, 1), func(r *kmsg.CreateTopicsRequest) { addConfig(r, "segment.bytes", nil) }, kerr.InvalidConfig},
		"factor and manual":    {createRequest("t", -1, 1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1) }, kerr.InvalidRequest},
		"count and manual":     {createRequest("t", 1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1) }, kerr.InvalidRequest},
		"manual gap":           {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 1, 1) }, kerr.InvalidReplicaAssignment},
		"manual twice":         {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1); assign(r, 0, 2) }, kerr.InvalidReplicaAssignment},
		"manual empty":         {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0) }, kerr.InvalidReplicaAssignment},
		"manual repeated node": {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1, 1) }, kerr.InvalidReplicaAssignment},
		"manual unknown node":  {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1, 9) }, kerr.InvalidReplicaAssignment},
		"manual uneven":        {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 1); assign(r, 1, 1, 2) }, kerr.InvalidReplicaAssignment},
		"manual all fenced":    {createRequest("t", -1, -1), func(r *kmsg.CreateTopicsRequest) { assign(r, 0, 3) }, kerr.InvalidReplicaAssignment},
		"twice in a request":   {createRequest("t", 1, 1), func(r *kmsg.CreateTopicsRequest) { r.Topics = append(r.Topics, r.Topics[0]) }, kerr.InvalidRequest},
	} {
		t.Run(name, func(t *testing.T) {
			if c.change != nil {
				c.change(c.req)
			}
			p := NewPlan(w.image, w.settings, w.random)
			resp := p.CreateTopics(c.req)
			if len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != c.want.Code || resp.Topics[0].ErrorMessage == nil || resp.Topics[0].NumPartitions != -1 {
				t.Errorf("result = %+v, want %s", resp.Topics, c.want.Message)
			}
			if len(p.Batch().Records) != 0 {
				t.Errorf("a rejected topic produced %d records, want none", len(p.Batch().Records))
			}
		})
	}
}

func TestCreateTopics(t *testing.T) {
	w := newWorld()
	w.settings.NumPartitions, w.settings.ReplicationFactor = 4, 2
	w.up(t, 1, 2, 3)
	req := createRequest("t", -1, -1)
	value := "1"
	addConfig(req, "min.insync.replicas", &value)
	req.ValidateOnly = true
	p := NewPlan(w.image, w.settings, w.random)
	if r := p.CreateTopics(req).Topics[0]; r.ErrorCode != 0 || r.NumPartitions != 4 || r.ReplicationFactor != 2 || len(p.Batch().Records) != 0 {
		t.Errorf("validate-only result = %+v with %d records, want the defaults and no records", r, len(p.Batch().Records))
	}
	req.ValidateOnly = false
	var id metadata.UUID
	w.decide(t, func(p *Plan) { id = p.CreateTopics(req).Topics[0].TopicID })
	topic := w.image.TopicByID(id)
	if topic == nil || len(topic.Partitions) != 4 || w.image.TopicConfig("t")["min.insync.replicas"] != "1" {
		t.Fatalf("topic = %+v, want 4 partitions and its config", topic)
	}
	for i, p := range topic.Partitions {
		if len(p.ISR) != 2 || p.Leader != p.Replicas[0] {
			t.Errorf("partition %d = %s, want two ISR members and the preferred leader", i, describe(p))
		}
	}

	// A recreated topic gets a new ID, and none of the old configs.
	w.decide(t, func(p *Plan) {
		del := kmsg.NewPtrDeleteTopicsRequest()
		byID := kmsg.NewDeleteTopicsRequestTopic()
		byID.TopicID = id
		del.Topics = append(del.Topics, byID)
		if r := p.DeleteTopics(del).Topics[0]; r.ErrorCode != 0 || *r.Topic != "t" {
			t.Errorf("DeleteTopics = %+v, want topic t deleted", r)
		}
		if again := p.CreateTopics(createRequest("t", 1, 1)).Topics[0]; again.ErrorCode != 0 || again.TopicID == id {
			t.Errorf("CreateTopics = %+v, want success with a new ID", again)
		}
	})
	if configs := w.image.TopicConfig("t"); len(configs) != 0 {
		t.Errorf("configs = %v, want none", configs)
	}
}

func TestFencedNodesArePlacedLast(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	w.decide(t, func(p *Plan) { p.Fence(2) })
	w.decide(t, func(p *Plan) { p.CreateTopics(createRequest("t", 1, 3)) })
	p := w.image.Topic("t").Partitions[0]
	if p.Replicas[2] != 2 || len(p.ISR) != 2 {
		t.Errorf("replicas = %v, %s; want the fenced node last and outside the ISR", p.Replicas, describe(p))
	}
}

func TestCreatePartitions(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2)
	for _, topic := range []string{"t", metadata.GroupTopic, metadata.TransactionTopic, metadata.ShareTopic, metadata.SchemasTopic} {
		w.createOn(t, topic, 1, 2)
	}
	for name, c := range map[string]struct {
		topic  string
		count  int32
		manual [][]int32
		want   *kerr.Error
	}{
		"unknown":             {"u", 2, nil, kerr.UnknownTopicOrPartition},
		"same":                {"t", 1, nil, kerr.InvalidPartitions},
		"fewer":               {"t", 0, nil, kerr.InvalidPartitions},
		"too many":            {"t", 20_000, nil, kerr.PolicyViolation},
		"uneven":              {"t", 2, [][]int32{{1}}, kerr.InvalidReplicaAssignment},
		"wrong number":        {"t", 2, [][]int32{{1, 2}, {2, 1}}, kerr.InvalidReplicaAssignment},
		"manual":              {"t", 2, [][]int32{{2, 1}}, nil},
		"automatic placement": {"t", 5, nil, nil},
		"offsets":             {metadata.GroupTopic, 2, nil, kerr.InvalidRequest},
		"transactions":        {metadata.TransactionTopic, 2, [][]int32{{2, 1}}, kerr.InvalidRequest},
		"share groups":        {metadata.ShareTopic, 2, nil, kerr.InvalidRequest},
		"schemas":             {metadata.SchemasTopic, 2, nil, kerr.InvalidRequest},
	} {
		t.Run(name, func(t *testing.T) {
			req := kmsg.NewPtrCreatePartitionsRequest()
			rt := kmsg.NewCreatePartitionsRequestTopic()
			rt.Topic, rt.Count = c.topic, c.count
			for _, replicas := range c.manual {
				a := kmsg.NewCreatePartitionsRequestTopicAssignment()
				a.Replicas = replicas
				rt.Assignment = append(rt.Assignment, a)
			}
			req.Topics = append(req.Topics, rt)
			p := NewPlan(w.image, w.settings, w.random)
			got := p.CreatePartitions(req).Topics[0]
			if c.want != nil {
				if got.ErrorCode != c.want.Code {
					t.Errorf("result = %+v, want %s", got, c.want.Message)
				}
				return
			}
			if made := p.Image().Topic("t").Partitions; got.ErrorCode != 0 || len(made) != int(c.count) || len(made[1].Replicas) != 2 {
				t.Errorf("result = %+v, want the requested partitions with two replicas each", got)
			}
		})
	}
}

func TestPartitionLimitAppliesToTheWholeRequest(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	w.createOn(t, "a", 1)
	w.createOn(t, "b", 1)
	p := NewPlan(w.image, w.settings, w.random)
	got := p.CreatePartitions(&kmsg.CreatePartitionsRequest{
		ValidateOnly: true, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 6000}, {Topic: "b", Count: 6000}},
	}).Topics
	if got[0].ErrorCode != 0 || got[1].ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("got %+v, want POLICY_VIOLATION for the second topic only", got)
	}

	allocations := func(topics int) float64 {
		req := &kmsg.CreateTopicsRequest{ValidateOnly: true}
		for i := range topics {
			req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: strings.Repeat("t", i+1), NumPartitions: 6000, ReplicationFactor: 1})
		}
		return testing.AllocsPerRun(1, func() { p.CreateTopics(req) })
	}
	if few, many := allocations(2), allocations(50); many > 2*few {
		t.Errorf("got %v allocations for 50 topics and %v for 2, want no placement beyond the limit", many, few)
	}
}

func TestAlterConfigsValidatesAndAppliesChanges(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	w.createOn(t, "t", 1)
	topic := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}
	alter := func(resource metadata.ConfigResource, key string, op kmsg.IncrementalAlterConfigOp, value string) (code int16) {
		req := setConfig(resource, key, value)
		req.Resources[0].Configs[0].Op = op
		w.decide(t, func(p *Plan) { code = p.IncrementalAlterConfigs(req).Resources[0].ErrorCode })
		return code
	}
	const set, del, add, sub = kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpDelete, kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract
	const throttled = "leader.replication.throttled.replicas"
	almostFull := strings.Repeat("0:1,", textMax/4-1) + "0:1" // four bytes below textMax
	for _, step := range []struct {
		resource   metadata.ConfigResource
		key        string
		op         kmsg.IncrementalAlterConfigOp
		value      string
		want       *kerr.Error
		thenHas    string
		thenHasNot bool
	}{
		{topic, "segment.bytes", set, "2000000", nil, "2000000", false},
		{topic, "segment.bytes", add, "1", kerr.InvalidConfig, "2000000", false},
		{topic, throttled, set, almostFull, nil, almostFull, false},
		{topic, throttled, add, "10:1", kerr.InvalidConfig, almostFull, false},
		{topic, throttled, add, "1:1", nil, almostFull + ",1:1", false},
		{topic, throttled, del, "", nil, "", true},
		{topic, "segment.bytes", del, "", nil, "", true},
		{topic, "cleanup.policy", add, "compact", nil, "delete,compact", false},
		{topic, "cleanup.policy", sub, "delete", nil, "compact", false},
		{topic, "cleanup.policy", set, "nonsense", kerr.InvalidConfig, "compact", false},
		{topic, "no.such.key", set, "1", kerr.InvalidConfig, "", true},
		{topic, "cleanup.policy", 9, "x", kerr.InvalidRequest, "compact", false},
		{metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "u"}, "segment.bytes", set, "2000000", kerr.UnknownTopicOrPartition, "", true},
		{metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "9"}, "min.insync.replicas", set, "1", kerr.BrokerIDNotRegistered, "", true},
		{metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "x"}, "min.insync.replicas", set, "1", kerr.InvalidRequest, "", true},
		{metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}, "node.id", set, "2", kerr.InvalidRequest, "", true},
		{metadata.ConfigResource{Type: metadata.ResourceBroker}, "min.insync.replicas", set, "2", nil, "2", false},
		{metadata.ConfigResource{Type: 77}, "x", set, "2", kerr.InvalidRequest, "", true},
	} {
		got := alter(step.resource, step.key, step.op, step.value)
		var want int16
		if step.want != nil {
			want = step.want.Code
		}
		has, ok := w.image.Config(step.resource)[step.key]
		if got != want || has != step.thenHas || ok == step.thenHasNot {
			t.Errorf("step %+v: got error code %d, value %q, set %v", step, got, has, ok)
		}
	}

	// AlterConfigs replaces all configs.
	req := kmsg.NewPtrAlterConfigsRequest()
	rr := kmsg.NewAlterConfigsRequestResource()
	rr.ResourceType, rr.ResourceName = kmsg.ConfigResourceTypeTopic, "t"
	value := "5"
	rr.Configs = append(rr.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: "flush.ms", Value: &value})
	req.Resources = append(req.Resources, rr)
	w.decide(t, func(p *Plan) { p.AlterConfigs(req) })
	if got := w.image.Config(topic); len(got) != 2 || got["flush.ms"] != "5" || !isTopicPinned(w.image, "t") {
		t.Errorf("got %v, want flush.ms=5 and the topic's pin", got)
	}
}

func TestProducerIDBlocksAreNeverReused(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = 1, w.image.Brokers[1].Epoch
	for want := int64(0); want < 3000; want += ProducerIDBlock {
		w.decide(t, func(p *Plan) {
			if r := p.AllocateProducerIDs(req); r.ErrorCode != 0 || r.ProducerIDStart != want || r.ProducerIDLen != ProducerIDBlock {
				t.Errorf("AllocateProducerIDs = %+v, want a block that starts at %d", r, want)
			}
		})
	}
	req.BrokerEpoch--
	w.decide(t, func(p *Plan) {
		if r := p.AllocateProducerIDs(req); r.ErrorCode != kerr.StaleBrokerEpoch.Code {
			t.Errorf("AllocateProducerIDs with an old epoch = %+v, want STALE_BROKER_EPOCH", r)
		}
	})
}

func TestRegistrationIsValidatedAndIdempotent(t *testing.T) {
	w := newWorld()
	w.decide(t, func(p *Plan) { p.NameCluster("cluster") })
	w.up(t, 1)
	var epoch int64
	again := w.registration(1, clean)
	w.decide(t, func(p *Plan) { epoch = p.RegisterBroker(again).BrokerEpoch })
	if d := w.decide(t, func(p *Plan) {
		if r := p.RegisterBroker(again); r.ErrorCode != 0 || r.BrokerEpoch != epoch {
			t.Errorf("repeated registration = %+v, want epoch %d", r, epoch)
		}
	}); len(d.Brokers) != 0 {
		t.Error("the repeated registration changed the metadata")
	}
	for name, c := range map[string]struct {
		change func(*kmsg.BrokerRegistrationRequest)
		want   *kerr.Error
	}{
		"another cluster":          {func(r *kmsg.BrokerRegistrationRequest) { r.ClusterID = "other" }, kerr.InconsistentClusterID},
		"another node's directory": {func(r *kmsg.BrokerRegistrationRequest) { r.BrokerID = 2 }, kerr.InvalidRegistration},
		"no directory":             {func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = nil }, kerr.InvalidRegistration},
		"no controller listener":   {func(r *kmsg.BrokerRegistrationRequest) { r.Listeners = r.Listeners[:1] }, kerr.InvalidRegistration},
		"negative node":            {func(r *kmsg.BrokerRegistrationRequest) { r.BrokerID = -1 }, kerr.InvalidRegistration},
		"no incarnation":           {func(r *kmsg.BrokerRegistrationRequest) { r.IncarnationID = [16]byte{} }, kerr.InvalidRegistration},
		"the right cluster":        {func(r *kmsg.BrokerRegistrationRequest) { r.ClusterID = "cluster" }, nil},
		"unknown previous epoch":   {func(r *kmsg.BrokerRegistrationRequest) { r.PreviousBrokerEpoch = -1 }, nil},
	} {
		req := w.registration(1, clean)
		c.change(req)
		p := NewPlan(w.image, w.settings, w.random)
		var want int16
		if c.want != nil {
			want = c.want.Code
		}
		if got := p.RegisterBroker(req); got.ErrorCode != want {
			t.Errorf("%s: RegisterBroker = %+v, want error code %d", name, got, want)
		}
	}
}

// The previous process was registered, but crashed before it stored its epoch.
func TestPreviousIncarnationKeepsNodeInELR(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2)
	w.createOn(t, "t", 1)
	old := w.image.Brokers[1].IncarnationID
	for _, known := range []bool{true, false} {
		req := w.registration(1, unclean)
		tag := append(make([]byte, 16), old[:]...)
		if !known {
			tag = tag[:16]
		}
		req.UnknownTags.Set(PreviousIncarnationsTag, tag)
		p := NewPlan(w.image, w.settings, w.random)
		p.RegisterBroker(req)
		if partition := p.Image().Topic("t").Partitions[0]; (len(partition.ELR) == 1) != known {
			t.Errorf("previous incarnation listed = %v: partition = %s, want an ELR only if it is listed", known, describe(partition))
		}
	}
}
