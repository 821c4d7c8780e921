package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

func describeConfigs(p *player) {
	p.do("create", 7, createTopicsRequest(topic("configs-describe", 1, 1, "segment.bytes", "2097152", "retention.ms", "-1")))
	p.awaitLeaders("configs-describe", 1)
	request := func(kind kmsg.ConfigResourceType, resource string, names ...string) *kmsg.DescribeConfigsRequest {
		req := kmsg.NewPtrDescribeConfigsRequest()
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName, r.ConfigNames = kind, resource, names
		req.Resources = append(req.Resources, r)
		return req
	}
	full := func(req *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsRequest {
		req.IncludeSynonyms, req.IncludeDocumentation = true, true
		return req
	}
	const topicType, brokerType = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	for v := int16(1); v <= 4; v++ {
		p.do("a topic", v, request(topicType, "configs-describe"))
		p.do("a topic with synonyms and documentation", v, full(request(topicType, "configs-describe")))
		p.do("some names", v, full(request(topicType, "configs-describe", "segment.bytes", "no.such.key", "retention.ms")))
		p.do("an unknown topic", v, request(topicType, "configs-unknown"))
		p.do("a bad name", v, request(topicType, "bad name"))
		p.do("an unknown type", v, request(99, "x"))
		p.do("a broker with synonyms and documentation", v, full(request(brokerType, "1")))
		p.do("all brokers", v, request(brokerType, ""))
		p.do("an unknown broker", v, request(brokerType, "77"))
		p.do("non-numeric broker name", v, request(brokerType, "one"))
	}
}

type change struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

// setConfig is the SET operation of IncrementalAlterConfigs.
const setConfig kmsg.IncrementalAlterConfigOp = 0

func incrementalAlterRequest(kind kmsg.ConfigResourceType, resource string, changes ...change) *kmsg.IncrementalAlterConfigsRequest {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, resource
	for _, each := range changes {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op, c.Value = each.name, each.op, each.value
		r.Configs = append(r.Configs, c)
	}
	req.Resources = append(req.Resources, r)
	return req
}

func incrementalAlterConfigs(p *player) {
	const topicType, brokerType = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	request := incrementalAlterRequest
	const set, remove, add, subtract = setConfig, 1, 2, 3
	for v := int16(0); v <= 1; v++ {
		name := "configs-incremental-" + string('0'+rune(v))
		p.setUpTopic(name, 1)
		p.do("set", v, request(topicType, name, change{"segment.bytes", set, text("3145728")}))
		p.do("append", v, request(topicType, name, change{"cleanup.policy", add, text("compact")}))
		p.do("subtract", v, request(topicType, name, change{"cleanup.policy", subtract, text("delete")}))
		p.awaitConfig(name, "cleanup.policy", "compact")
		p.describe(topicType, name, "segment.bytes", "cleanup.policy")
		p.do("delete", v, request(topicType, name, change{"segment.bytes", remove, nil}))
		p.awaitConfig(name, "segment.bytes", "1073741824")
		p.describe(topicType, name, "segment.bytes")
		p.do("bad value", v, request(topicType, name, change{"segment.bytes", set, text("x")}))
		p.do("no value", v, request(topicType, name, change{"segment.bytes", set, nil}))
		p.do("unknown key", v, request(topicType, name, change{"no.such.key", set, text("1")}))
		p.do("append to a key that is not a list", v, request(topicType, name, change{"segment.bytes", add, text("1")}))
		p.do("a key twice", v, request(topicType, name, change{"segment.bytes", set, text("3145728")}, change{"segment.bytes", remove, nil}))
		p.do("unknown topic", v, request(topicType, "configs-unknown", change{"segment.bytes", set, text("3145728")}))
		p.do("unknown type", v, request(99, "x", change{"segment.bytes", set, text("3145728")}))
		check := request(topicType, name, change{"segment.bytes", set, text("4194304")})
		check.ValidateOnly = true
		p.do("validate only", v, check)
		p.describe(topicType, name, "segment.bytes")
		p.do("all brokers", v, request(brokerType, "", change{"log.segment.bytes", set, text("5242880")}))
		p.awaitConfig(name, "segment.bytes", "5242880")
		p.describe(topicType, name, "segment.bytes")
		p.do("all brokers, delete", v, request(brokerType, "", change{"log.segment.bytes", remove, nil}))
		p.awaitConfig(name, "segment.bytes", "1073741824")
		p.do("read-only", v, request(brokerType, "1", change{"node.id", set, text("5")}))
		p.do("unknown broker", v, request(brokerType, "77", change{"log.segment.bytes", set, text("5242880")}))
	}
}

func alterConfigs(p *player) {
	request := func(resource string, pairs ...string) *kmsg.AlterConfigsRequest {
		req := kmsg.NewPtrAlterConfigsRequest()
		r := kmsg.NewAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, resource
		for i := 0; i+1 < len(pairs); i += 2 {
			c := kmsg.NewAlterConfigsRequestResourceConfig()
			c.Name, c.Value = pairs[i], text(pairs[i+1])
			r.Configs = append(r.Configs, c)
		}
		req.Resources = append(req.Resources, r)
		return req
	}
	for v := int16(0); v <= 2; v++ {
		name := "configs-alter-" + string('0'+rune(v))
		p.setUpTopic(name, 1)
		p.do("replace", v, request(name, "segment.bytes", "3145728"))
		p.awaitConfig(name, "segment.bytes", "3145728")
		p.describe(kmsg.ConfigResourceTypeTopic, name, "segment.bytes", "retention.ms")
		p.do("bad value", v, request(name, "segment.bytes", "x"))
		p.do("unknown key", v, request(name, "no.such.key", "x"))
		p.do("unknown topic", v, request("configs-unknown", "segment.bytes", "3145728"))
		p.do("replace with no keys", v, request(name))
		p.awaitConfig(name, "segment.bytes", "1073741824")
		p.describe(kmsg.ConfigResourceTypeTopic, name, "segment.bytes")
	}
}

func (p *player) describe(kind kmsg.ConfigResourceType, resource string, names ...string) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = kind, resource, names
	req.IncludeSynonyms = true
	req.Resources = append(req.Resources, r)
	p.do("describe", 4, req)
}

// awaitConfig waits until a topic's configuration key has the given value.
func (p *player) awaitConfig(topic, name, value string) {
	p.awaitChanged(kmsg.ConfigResourceTypeTopic, topic, name, value)
}

// awaitChanged waits, without recording steps, until a key has the given value. The reference
// applies changes only after it has responded.
func (p *player) awaitChanged(kind kmsg.ConfigResourceType, resource, name, value string) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 4
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = kind, resource, []string{name}
	req.Resources = append(req.Resources, r)
	p.await(name+" of "+resource, func() (bool, error) {
		resp, err := p.client.roundTrip(req, req.Version)
		if err != nil {
			return false, err
		}
		configs := resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs
		return len(configs) == 1 && configs[0].Value != nil && *configs[0].Value == value, nil
	})
}

// replicationThrottles covers the replication rate limits, which DescribeConfigs returns only while
// they are set.
func replicationThrottles(p *player) {
	const topicType, brokerType = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	p.setUpTopic("throttled", 1)
	describe := func(name string, kind kmsg.ConfigResourceType, resource string, keys ...string) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName, r.ConfigNames = kind, resource, keys
		req.IncludeSynonyms = true
		req.Resources = append(req.Resources, r)
		p.do(name, 4, req)
	}
	rates := []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second"}
	for _, resource := range []string{"1", ""} {
		describe("unset", brokerType, resource, rates...)
		for _, rate := range rates {
			for _, value := range []string{"1000", "0", "-1", "9223372036854775807", "9223372036854775808", "much", ""} {
				p.do("set to "+value, 1, incrementalAlterRequest(brokerType, resource, change{rate, setConfig, text(value)}))
			}
			p.do("set", 1, incrementalAlterRequest(brokerType, resource, change{rate, setConfig, text("5000")}))
		}
		describe("set", brokerType, resource, rates...)
	}
	for _, resource := range []string{"1", ""} {
		for _, rate := range rates {
			p.do("unset", 1, incrementalAlterRequest(brokerType, resource, change{rate, 1, nil}))
		}
	}
	describe("unset again", brokerType, "1", rates...)
	replicas := []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
	for _, list := range replicas {
		for _, value := range []string{"*", "", "0:1", "0:1,1:2", " 0:1 , 1:2 ", "0", "0:", "x:1", "0:1:2", "*,0:1", "0:-1", "none"} {
			p.do("replicas "+value, 1, incrementalAlterRequest(topicType, "throttled", change{list, setConfig, text(value)}))
		}
		describe("replicas", topicType, "throttled", list)
	}
}

// staticKeys covers broker keys that cannot be changed at run time, including some that odradek
// ignores.
func staticKeys(p *player) {
	const kind = kmsg.ConfigResourceTypeBroker
	for _, resource := range []string{"1", ""} {
		for _, key := range []string{"node.id", "queued.max.requests", "authorizer.class.name"} {
			p.do("set "+key, 1, incrementalAlterRequest(kind, resource, change{key, setConfig, text("5")}))
			p.do("delete "+key, 1, incrementalAlterRequest(kind, resource, change{key, 1, nil}))
			replace := kmsg.NewPtrAlterConfigsRequest()
			r := kmsg.NewAlterConfigsRequestResource()
			r.ResourceType, r.ResourceName = kind, resource
			r.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: text("5")}}
			replace.Resources, replace.ValidateOnly = append(replace.Resources, r), true
			p.do("replace "+key, 2, replace)
		}
		p.do("two static keys", 1, incrementalAlterRequest(kind, resource, change{"queued.max.requests", setConfig, text("5")}, change{"node.id", setConfig, text("5")}))
	}
}
