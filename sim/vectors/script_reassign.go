package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

func reassign(p *player) {
	type target struct {
		topic     string
		partition int32
		replicas  []int32 // nil cancels
	}
	request := func(targets ...target) *kmsg.AlterPartitionAssignmentsRequest {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.TimeoutMillis = requestTimeoutMs
		for _, each := range targets {
			t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			q := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
			q.Partition, q.Replicas = each.partition, each.replicas
			t.Topic, t.Partitions = each.topic, append(t.Partitions, q)
			req.Topics = append(req.Topics, t)
		}
		return req
	}
	list := func(name string, partitions ...int32) *kmsg.ListPartitionReassignmentsRequest {
		req := kmsg.NewPtrListPartitionReassignmentsRequest()
		req.TimeoutMillis = requestTimeoutMs
		if name != "" {
			t := kmsg.NewListPartitionReassignmentsRequestTopic()
			t.Topic, t.Partitions = name, partitions
			req.Topics = append(req.Topics, t)
		}
		return req
	}
	p.setUpTopic("reassign", 2)
	for v := int16(0); v <= 1; v++ {
		p.do("to the current replicas", v, request(target{"reassign", 0, []int32{1}}))
		p.do("cancel without a reassignment", v, request(target{"reassign", 0, nil}))
		p.do("to an unknown node", v, request(target{"reassign", 0, []int32{1, 77}}))
		p.do("to an unknown node alone", v, request(target{"reassign", 0, []int32{77}}))
		p.do("twice the same node", v, request(target{"reassign", 0, []int32{1, 1}}))
		p.do("to no replicas", v, request(target{"reassign", 0, []int32{}}))
		p.do("to a negative node", v, request(target{"reassign", 0, []int32{-1}}))
		p.do("unknown partition", v, request(target{"reassign", 7, []int32{1}}))
		p.do("unknown topic", v, request(target{"reassign-unknown", 0, []int32{1}}))
		p.do("one good, one bad", v, request(target{"reassign", 0, []int32{1}}, target{"reassign", 1, []int32{77}}))
		p.do("none", v, request())
		if v > 0 {
			keep := request(target{"reassign", 0, []int32{1}})
			keep.AllowReplicationFactorChange = false
			p.do("same replication factor", v, keep)
			more := request(target{"reassign", 0, []int32{1, 77}})
			more.AllowReplicationFactorChange = false
			p.do("different replication factor", v, more)
		}
	}
	p.do("list all", 0, list(""))
	p.do("list a topic", 0, list("reassign", 0, 1))
	p.do("list an unknown partition", 0, list("reassign", 7))
	p.do("list an unknown topic", 0, list("reassign-unknown", 0))
}
