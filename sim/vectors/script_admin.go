package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

func apiVersions(p *player) {
	request := func(name, software string) *kmsg.ApiVersionsRequest {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = software, "1.0"
		return req
	}
	for v := int16(0); v <= 4; v++ {
		p.do("all", v, request("all", "vectors"))
	}
	p.do("no software name", 3, request("", ""))
	p.do("bad software name", 4, request("", "-a b-"))
	p.doAs("unsupported version", 99, 0, request("", "vectors"))
}

// expectedNode covers version 5, in which a client names the node that it expects (KIP-1242).
func expectedNode(p *player) {
	cluster := call[*kmsg.DescribeClusterResponse](p, 0, kmsg.NewPtrDescribeClusterRequest()).ClusterID
	send := func(name, software string, cluster *string, node int32) {
		p.do("expects "+name, 5, &kmsg.ApiVersionsRequest{ClientSoftwareName: software, ClientSoftwareVersion: "1.0", ClusterID: cluster, NodeID: node})
	}
	send("any node", "vectors", nil, -1)
	send("another node", "vectors", &cluster, 2)
	send("a negative node", "vectors", &cluster, -2)
	send("another cluster", "vectors", text("other"), 1)
	send("an empty cluster ID", "vectors", text(""), 1)
	send("only a cluster", "vectors", &cluster, -1)
	send("only a node", "vectors", nil, 1)
	send("only a negative node", "vectors", nil, -2)
	send("another node, without a software name", "", &cluster, 2)
	send("this node", "vectors", &cluster, 1)
	p.doAs("expects an unsupported version", 6, 0, kmsg.NewPtrApiVersionsRequest())
}

func metadata(p *player) {
	request := func(create bool, names ...string) *kmsg.MetadataRequest {
		req := kmsg.NewPtrMetadataRequest()
		req.AllowAutoTopicCreation = create
		req.Topics = []kmsg.MetadataRequestTopic{}
		for _, name := range names {
			t := kmsg.NewMetadataRequestTopic()
			t.Topic = text(name)
			req.Topics = append(req.Topics, t)
		}
		return req
	}
	p.setUpTopic("meta-a", 3)
	for v := int16(0); v <= 13; v++ {
		p.do("one topic", v, request(false, "meta-a"))
		p.do("no topics", v, request(false))
		all := request(false)
		all.Topics = nil
		p.do("all topics", v, all)
		if v >= 4 {
			p.do("unknown and bad names", v, request(false, "meta-unknown", "bad/name", "", ".", "meta-a"))
		}
		p.do("the same name twice", v, request(false, "meta-a", "meta-a"))
		if v >= 8 {
			req := request(false, "meta-a")
			req.IncludeTopicAuthorizedOperations, req.IncludeClusterAuthorizedOperations = true, v <= 10
			p.do("authorized operations", v, req)
		}
		if v >= 10 {
			req := request(false)
			for _, id := range [][16]byte{p.id("meta-a"), {1, 2, 3}} {
				t := kmsg.NewMetadataRequestTopic()
				t.TopicID = id
				if v < 12 {
					t.Topic = text("")
				}
				req.Topics = append(req.Topics, t)
			}
			p.do("by id", v, req)
		}
	}
	p.do("auto-create", 4, request(true, "meta-made-4"))
	p.do("auto-create, bad name", 12, request(true, "meta made"))
	p.do("auto-create, another topic", 12, request(true, "meta-made-12"))
}

func createTopics(p *player) {
	assigned := func(name string, partition int32, replicas ...int32) kmsg.CreateTopicsRequestTopic {
		t := topic(name, -1, -1)
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = partition, replicas
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
		return t
	}
	for v := int16(2); v <= 7; v++ {
		name := "create-" + string('0'+rune(v))
		p.do("plain", v, createTopicsRequest(topic(name, 2, 1)))
		p.do("again", v, createTopicsRequest(topic(name, 2, 1)))
		p.do("with configs", v, createTopicsRequest(topic(name+"-configs", 1, 1, "segment.bytes", "2097152", "cleanup.policy", "compact,delete")))
		p.do("defaults", v, createTopicsRequest(topic(name+"-defaults", -1, -1)))
		p.do("assigned", v, createTopicsRequest(assigned(name+"-assigned", 0, 1)))
		p.do("names", v, createTopicsRequest(topic("bad name", 1, 1), topic("", 1, 1), topic("..", 1, 1), topic(name+"-"+long(250), 1, 1)))
		p.do("numbers", v, createTopicsRequest(topic(name+"-x1", 0, 1), topic(name+"-x2", -2, 1), topic(name+"-x3", 1, 0), topic(name+"-x4", 1, 2), topic(name+"-x5", 1, -2)))
		p.do("bad configs", v, createTopicsRequest(topic(name+"-y1", 1, 1, "no.such.key", "1"), topic(name+"-y2", 1, 1, "segment.bytes", "ten"), topic(name+"-y3", 1, 1, "retention.ms", "-2")))
		p.do("bad assignments", v, createTopicsRequest(assigned(name+"-z1", 1, 1), assigned(name+"-z2", 0, 99), assigned(name+"-z3", 0, 1, 1), assigned(name+"-z4", 0)))
		both := assigned(name+"-z5", 0, 1)
		both.NumPartitions, both.ReplicationFactor = 1, 1
		p.do("assignment with partition count and replication factor", v, createTopicsRequest(both))
		p.do("twice in one request", v, createTopicsRequest(topic(name+"-twice", 1, 1), topic(name+"-twice", 1, 1)))
		check := createTopicsRequest(topic(name+"-check", 1, 1), topic(name, 1, 1))
		check.ValidateOnly = true
		p.do("validate only", v, check)
		p.do("none", v, createTopicsRequest())
	}
	p.do("collides", 7, createTopicsRequest(topic("create.7", 1, 1)))
	p.do("collides with a dot", 7, createTopicsRequest(topic("create_7", 1, 1), topic("create_7_", 1, 1)))
}

func long(n int) string {
	name := make([]byte, n)
	for i := range name {
		name[i] = 'x'
	}
	return string(name)
}

func deleteTopics(p *player) {
	for v := int16(1); v <= 6; v++ {
		name := "delete-" + string('0'+rune(v))
		p.setUpTopic(name+"-a", 1)
		p.setUpTopic(name+"-b", 1)
		named := kmsg.NewPtrDeleteTopicsRequest()
		named.TimeoutMillis = requestTimeoutMs
		names := []string{name + "-a", name + "-unknown", "bad name"}
		named.TopicNames = names
		for _, n := range names {
			t := kmsg.NewDeleteTopicsRequestTopic()
			t.Topic = text(n)
			named.Topics = append(named.Topics, t)
		}
		p.do("by name", v, named)
		if v < 6 {
			twice := kmsg.NewPtrDeleteTopicsRequest()
			twice.TimeoutMillis, twice.TopicNames = requestTimeoutMs, []string{name + "-b", name + "-b"}
			p.do("twice in one request", v, twice)
			continue
		}
		byID := func(ids ...[16]byte) *kmsg.DeleteTopicsRequest {
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.TimeoutMillis = requestTimeoutMs
			for _, id := range ids {
				t := kmsg.NewDeleteTopicsRequestTopic()
				t.TopicID = id
				req.Topics = append(req.Topics, t)
			}
			return req
		}
		p.do("by id", v, byID(p.id(name+"-b"), [16]byte{1, 2, 3}))
		p.do("neither name nor id", v, byID([16]byte{}))
		p.setUpTopic(name+"-c", 1)
		both := byID(p.id(name + "-c"))
		both.Topics[0].Topic = text(name + "-c")
		p.do("name and id", v, both)
		twice := byID(p.id(name+"-c"), p.id(name+"-c"))
		p.do("twice in one request", v, twice)
	}
	p.do("deleted topic", 12, func() *kmsg.MetadataRequest {
		req := kmsg.NewPtrMetadataRequest()
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = text("delete-1-a")
		req.Topics = append(req.Topics, t)
		return req
	}())
}

func createPartitions(p *player) {
	request := func(name string, count int32, replicas ...int32) kmsg.CreatePartitionsRequestTopic {
		t := kmsg.NewCreatePartitionsRequestTopic()
		t.Topic, t.Count = name, count
		for _, r := range replicas {
			a := kmsg.NewCreatePartitionsRequestTopicAssignment()
			a.Replicas = []int32{r}
			t.Assignment = append(t.Assignment, a)
		}
		return t
	}
	all := func(topics ...kmsg.CreatePartitionsRequestTopic) *kmsg.CreatePartitionsRequest {
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.TimeoutMillis, req.Topics = requestTimeoutMs, topics
		return req
	}
	for v := int16(0); v <= 3; v++ {
		name := "partitions-" + string('0'+rune(v))
		p.setUpTopic(name, 2)
		check := all(request(name, 5))
		check.ValidateOnly = true
		p.do("validate only", v, check)
		p.do("more", v, all(request(name, 3)))
		p.do("same count", v, all(request(name, 3)))
		p.do("fewer", v, all(request(name, 1)))
		p.do("negative count", v, all(request(name, -1)))
		p.do("assigned", v, all(request(name, 5, 1, 1)))
		p.do("assigned to an unknown broker", v, all(request(name, 6, 99)))
		p.do("too few assignments", v, all(request(name, 8, 1)))
		p.do("unknown", v, all(request("partitions-unknown", 5)))
		p.do("twice in one request", v, all(request(name, 9), request(name, 9)))
	}
}

func electLeaders(p *player) {
	p.setUpTopic("elect", 2)
	for v := int16(0); v <= 2; v++ {
		request := func(kind int8, names ...string) *kmsg.ElectLeadersRequest {
			req := kmsg.NewPtrElectLeadersRequest()
			req.ElectionType, req.TimeoutMillis = kind, requestTimeoutMs
			for _, name := range names {
				t := kmsg.NewElectLeadersRequestTopic()
				t.Topic, t.Partitions = name, []int32{0, 7}
				req.Topics = append(req.Topics, t)
			}
			return req
		}
		p.do("preferred", v, request(0, "elect", "elect-unknown"))
		if v >= 1 {
			p.do("unclean", v, request(1, "elect"))
		}
	}
}

func describeCluster(p *player) {
	for v := int16(0); v <= 2; v++ {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.EndpointType = 1
		p.do("brokers", v, req)
		with := kmsg.NewPtrDescribeClusterRequest()
		with.EndpointType, with.IncludeClusterAuthorizedOperations = 1, true
		p.do("authorized operations", v, with)
		if v >= 1 {
			controllers := kmsg.NewPtrDescribeClusterRequest()
			controllers.EndpointType = 2
			p.do("controllers", v, controllers)
			other := kmsg.NewPtrDescribeClusterRequest()
			other.EndpointType = 3
			p.do("unknown endpoint type", v, other)
		}
		if v >= 2 {
			fenced := kmsg.NewPtrDescribeClusterRequest()
			fenced.EndpointType, fenced.IncludeFencedBrokers = 1, true
			p.do("include fenced brokers", v, fenced)
		}
	}
}

func describeTopicPartitions(p *player) {
	p.setUpTopic("describe-a", 3)
	p.setUpTopic("describe-b", 2)
	request := func(limit int32, cursor string, partition int32, names ...string) *kmsg.DescribeTopicPartitionsRequest {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit = limit
		if cursor != "" {
			c := kmsg.NewDescribeTopicPartitionsRequestCursor()
			c.Topic, c.Partition = cursor, partition
			req.Cursor = &c
		}
		for _, name := range names {
			t := kmsg.NewDescribeTopicPartitionsRequestTopic()
			t.Topic = name
			req.Topics = append(req.Topics, t)
		}
		return req
	}
	p.do("two topics", 0, request(2000, "", 0, "describe-b", "describe-a"))
	p.do("limit", 0, request(2, "", 0, "describe-a", "describe-b"))
	p.do("limit at the end of a topic", 0, request(3, "", 0, "describe-a", "describe-b"))
	p.do("cursor", 0, request(2, "describe-a", 2, "describe-a", "describe-b"))
	p.do("cursor names an unrequested topic", 0, request(2, "describe-aa", 0, "describe-a", "describe-b"))
	p.do("cursor after the last topic", 0, request(2, "describe-c", 0, "describe-a", "describe-b"))
	p.do("negative cursor", 0, request(2, "describe-a", -1, "describe-a"))
	p.do("unknown and bad names", 0, request(2000, "", 0, "describe-unknown", "bad name", "describe-a"))
	p.do("no limit", 0, request(0, "", 0, "describe-a"))
	p.do("twice", 0, request(2000, "", 0, "describe-a", "describe-a"))
}
