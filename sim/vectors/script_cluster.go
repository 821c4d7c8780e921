package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

func updateFeatures(p *player) {
	type update struct {
		name  string
		level int16
		how   int8
	}
	const upgrade, safeDowngrade, unsafeDowngrade = 1, 2, 3
	request := func(updates ...update) *kmsg.UpdateFeaturesRequest {
		req := kmsg.NewPtrUpdateFeaturesRequest()
		req.TimeoutMillis = requestTimeoutMs
		for _, u := range updates {
			f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			f.Feature, f.MaxVersionLevel, f.UpgradeType, f.AllowDowngrade = u.name, u.level, u.how, u.how != upgrade
			req.FeatureUpdates = append(req.FeatureUpdates, f)
		}
		return req
	}
	checked := func(req *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesRequest {
		req.ValidateOnly = true
		return req
	}
	const elr = "eligible.leader.replicas.version"
	for v := int16(0); v <= 2; v++ {
		p.do("upgrade to the current level", v, request(update{elr, 1, upgrade}))
		p.do("too high", v, request(update{elr, 9, upgrade}))
		p.do("unknown", v, request(update{"no.such.version", 1, upgrade}))
		p.do("disable an unknown feature", v, request(update{"no.such.version", 0, safeDowngrade}))
		p.do("negative", v, request(update{elr, -1, upgrade}))
		p.do("downgrade with the upgrade type", v, request(update{elr, 0, upgrade}))
		p.do("one good, one bad", v, request(update{elr, 1, upgrade}, update{"no.such.version", 1, upgrade}))
		p.do("twice", v, request(update{elr, 1, upgrade}, update{elr, 1, upgrade}))
		p.do("no name", v, request(update{"", 1, upgrade}))
		p.do("none", v, request())
		if v > 0 {
			p.do("unknown upgrade type", v, request(update{elr, 0, 9}))
			p.do("validate only", v, checked(request(update{elr, 0, safeDowngrade})))
			p.do("validate only, too high", v, checked(request(update{elr, 9, upgrade})))
			p.do("downgrade to the current level", v, request(update{elr, 1, safeDowngrade}))
			p.do("unsafe downgrade to the current level", v, request(update{elr, 1, unsafeDowngrade}))
		}
	}
	p.do("downgrade", 1, request(update{elr, 0, safeDowngrade}))
	p.do("upgrade again", 1, request(update{elr, 1, upgrade}))
}

func unregisterBroker(p *player) {
	request := func(id int32) *kmsg.UnregisterBrokerRequest {
		req := kmsg.NewPtrUnregisterBrokerRequest()
		req.BrokerID = id
		return req
	}
	p.do("unknown", 0, request(77))
	p.do("negative", 0, request(-1))
}

func listConfigResources(p *player) {
	request := func(kinds ...int8) *kmsg.ListConfigResourcesRequest {
		req := kmsg.NewPtrListConfigResourcesRequest()
		req.ResourceTypes = kinds
		return req
	}
	p.setUpTopic("list-configs", 1)
	p.do("configure a group", 1, incrementalAlterRequest(kmsg.ConfigResourceType(32), "list-configs-group", change{"consumer.session.timeout.ms", setConfig, text("50000")}))
	p.do("client metrics", 0, request())
	for _, kind := range []int8{4, 16, 32} {
		p.do("filter by type", 1, request(kind))
	}
	p.do("unknown type", 1, request(0))
	p.do("another unknown type", 1, request(99))
	p.do("groups and an unknown type", 1, request(32, 99))
}

func groupConfigs(p *player) {
	const group = kmsg.ConfigResourceType(32)
	const set, remove, add = setConfig, 1, 2
	p.do("set", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", set, text("50000")}))
	p.describe(group, "g")
	p.describe(group, "g", "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms")
	p.describe(group, "nobody", "consumer.session.timeout.ms")
	p.describe(group, "")
	p.do("bad value", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", set, text("x")}))
	p.do("too low", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", set, text("1")}))
	p.do("too high", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", set, text("5000000")}))
	p.do("heartbeat interval above the session timeout", 1, incrementalAlterRequest(group, "g", change{"consumer.heartbeat.interval.ms", set, text("55000")}))
	p.do("unknown key", 1, incrementalAlterRequest(group, "g", change{"no.such.key", set, text("1")}))
	p.do("append", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", add, text("1")}))
	p.do("assignment interval too long", 1, incrementalAlterRequest(group, "g", change{"consumer.assignment.interval.ms", set, text("20000")}))
	p.do("no name", 1, incrementalAlterRequest(group, "", change{"consumer.session.timeout.ms", set, text("50000")}))
	p.do("delete", 1, incrementalAlterRequest(group, "g", change{"consumer.session.timeout.ms", remove, nil}))
	p.describe(group, "g", "consumer.session.timeout.ms")
	replace := kmsg.NewPtrAlterConfigsRequest()
	r := kmsg.NewAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = group, "g"
	r.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: "consumer.session.timeout.ms", Value: text("48000")}}
	replace.Resources = append(replace.Resources, r)
	p.do("replace", 2, replace)
	p.describe(group, "g", "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms")
}
