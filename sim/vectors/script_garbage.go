package vectors

import "fmt"

// produceGarbage sends data that is not a batch of any version, alongside valid batches and to
// unknown topics.
func produceGarbage(p *player) {
	const topic = "garbage"
	p.setUpTopic(topic, 2)
	bad := []struct {
		name    string
		records []byte
	}{
		{"magic 3", altered(1, atMagic, int8(3))},
		{"magic -1", altered(1, atMagic, int8(-1))},
		{"magic 1", altered(1, atMagic, int8(1))},
		{"length of -1", altered(1, atLength, int32(-1))},
		{"length of 13", altered(1, atLength, int32(13))},
		{"length of 14", altered(1, atLength, int32(14))},
		{"magic 3, truncated", altered(1, atMagic, int8(3))[:atMagic+1]},
		{"truncated before the magic", altered(1, atMagic, int8(3))[:atMagic]},
		{"truncated after a length of 13", altered(1, atLength, int32(13))[:atLeaderEpoch]},
		{"truncated within the length", altered(1, atLength, int32(13))[:atLeaderEpoch-1]},
	}
	good, transactional := plain(1).bytes(), plain(1)
	transactional.attributes = 1 << 4
	for _, v := range []int16{3, 9, 12} {
		for _, each := range bad {
			p.do(each.name+", unknown topic", v, p.produceRequest(-1, part{"garbage-unknown", 0, each.records}))
			p.do(each.name+", with a valid batch", v, p.produceRequest(-1, part{topic, 0, good}, part{topic, 1, each.records}))
			p.do(each.name+", log end offset", 5, listOffsetsRequest(topic, 0, -1))
		}
		p.do("after a transactional batch", v, p.produceRequest(-1, part{topic, 0, transactional.bytes()}, part{topic, 1, bad[0].records}))
		p.do("before a transactional batch", v, p.produceRequest(-1, part{topic, 0, bad[0].records}, part{topic, 1, transactional.bytes()}))
		p.do(fmt.Sprint("bad acks, ", bad[0].name), v, p.produceRequest(2, part{topic, 0, bad[0].records}))
	}
}
