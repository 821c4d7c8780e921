package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// describeLogDirs describes the data directories, with and without filters.
func describeLogDirs(p *player) {
	p.setUpTopic("dirs", 2)
	p.do("fill", 9, p.produceRequest(-1, part{"dirs", 1, plain(3).bytes()}))
	p.do("fill", 9, p.produceRequest(-1, part{"dirs", 1, plain(2).bytes()}))
	request := func(topics ...kmsg.DescribeLogDirsRequestTopic) *kmsg.DescribeLogDirsRequest {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.Topics = topics
		return req
	}
	of := func(topic string, partitions ...int32) kmsg.DescribeLogDirsRequestTopic {
		t := kmsg.NewDescribeLogDirsRequestTopic()
		t.Topic, t.Partitions = topic, partitions
		return t
	}
	for v := int16(1); v <= 5; v++ {
		p.do("all", v, request())
		p.do("a topic", v, request(of("dirs", 0, 1)))
		p.do("a partition", v, request(of("dirs", 1)))
		p.do("unknown", v, request(of("dirs", 7), of("dirs-unknown", 0)))
		p.do("a topic without partitions", v, request(of("dirs")))
		none := request()
		none.Topics = []kmsg.DescribeLogDirsRequestTopic{}
		p.do("no topic", v, none)
	}
}

// alterReplicaLogDirs requests replica moves on a node with one directory.
func alterReplicaLogDirs(p *player) {
	p.setUpTopic("moved", 2)
	all := kmsg.NewPtrDescribeLogDirsRequest()
	described, _ := p.do("all", 2, all).(*kmsg.DescribeLogDirsResponse)
	if described == nil || len(described.Dirs) == 0 {
		return
	}
	here := described.Dirs[0].Dir
	request := func(dir string, parts ...part) *kmsg.AlterReplicaLogDirsRequest {
		req := kmsg.NewPtrAlterReplicaLogDirsRequest()
		d := kmsg.NewAlterReplicaLogDirsRequestDir()
		d.Dir = dir
		for _, each := range parts {
			t := kmsg.NewAlterReplicaLogDirsRequestDirTopic()
			t.Topic, t.Partitions = each.topic, []int32{each.partition}
			d.Topics = append(d.Topics, t)
		}
		req.Dirs = append(req.Dirs, d)
		return req
	}
	for v := int16(1); v <= 2; v++ {
		p.do("to the current directory", v, request(here, part{topic: "moved"}, part{topic: "moved", partition: 1}))
		p.do("unknown directory", v, request("/no/such/directory", part{topic: "moved"}))
		p.do("unknown topic", v, request(here, part{topic: "moved-unknown"}, part{topic: "moved"}))
		p.do("unknown partition", v, request(here, part{topic: "moved", partition: 7}))
		p.do("unknown topic and directory", v, request("/no/such/directory", part{topic: "moved-unknown"}))
		p.do("nothing", v, kmsg.NewPtrAlterReplicaLogDirsRequest())
	}
}
