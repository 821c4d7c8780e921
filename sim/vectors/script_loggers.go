package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// brokerLoggers covers log levels (KIP-412). Only the root logger has the same name in both
// brokers.
func brokerLoggers(p *player) {
	const kind = kmsg.ConfigResourceTypeBrokerLogger
	const set, remove, add, subtract = setConfig, 1, 2, 3
	alter := func(name, resource string, changes ...change) {
		for v := int16(0); v <= 1; v++ {
			p.do(name, v, incrementalAlterRequest(kind, resource, changes...))
		}
	}
	root := func(op kmsg.IncrementalAlterConfigOp, level *string) change { return change{"root", op, level} }
	list := kmsg.NewPtrListConfigResourcesRequest()
	list.ResourceTypes = []int8{int8(kind)}
	p.do("list", 1, list)
	describe := func(resource string, version int16) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms, req.IncludeDocumentation = true, true
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName, r.ConfigNames = kind, resource, []string{"root", "no.such.logger"}
		req.Resources = append(req.Resources, r)
		p.do("describe", version, req)
	}
	alter("set", "1", root(set, text("WARN")))
	for v := int16(1); v <= 4; v++ {
		describe("1", v)
	}
	for _, resource := range []string{"", "77", "one"} {
		describe(resource, 4)
		alter("set on "+resource, resource, root(set, text("WARN")))
	}
	for _, level := range []string{"TRACE", "DEBUG", "INFO", "ERROR", "FATAL", "OFF", "ALL", "warn", "loud", ""} {
		alter("set to "+level, "1", root(set, text(level)))
		describe("1", 4)
	}
	check := incrementalAlterRequest(kind, "1", root(set, text("DEBUG")))
	check.ValidateOnly = true
	p.do("validate only", 1, check)
	describe("1", 4)
	alter("no such logger", "1", change{"no.such.logger", set, text("INFO")})
	alter("no such logger, delete", "1", change{"no.such.logger", remove, nil})
	alter("one known and one unknown logger", "1", root(set, text("TRACE")), change{"no.such.logger", set, text("INFO")})
	alter("no level", "1", root(set, nil))
	alter("twice", "1", root(set, text("INFO")), root(set, text("WARN")))
	alter("delete", "1", root(remove, nil))
	alter("append", "1", root(add, text("INFO")))
	alter("subtract", "1", root(subtract, text("INFO")))
	alter("nothing", "1")
	describe("1", 4)
	replace := kmsg.NewPtrAlterConfigsRequest()
	all := kmsg.NewAlterConfigsRequestResource()
	all.ResourceType, all.ResourceName = kind, "1"
	all.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: "root", Value: text("INFO")}}
	replace.Resources = append(replace.Resources, all)
	p.do("replace", 2, replace)
	alter("restore the level", "1", root(set, text("INFO")))
}
