package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// clientMetrics covers the configuration of client metrics subscriptions (KIP-714). Clients never
// receive the subscriptions, because no metrics receiver is configured.
func clientMetrics(p *player) {
	const kind = kmsg.ConfigResourceTypeClientMetrics
	const set, remove, add, subtract = setConfig, 1, 2, 3
	list := func() {
		for v := int16(0); v <= 1; v++ {
			req := kmsg.NewPtrListConfigResourcesRequest()
			if v > 0 {
				req.ResourceTypes = []int8{int8(kind)}
			}
			p.do("list", v, req)
		}
	}
	full := func(name string) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms, req.IncludeDocumentation = true, true
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kind, name
		req.Resources = append(req.Resources, r)
		for v := int16(1); v <= 4; v++ {
			p.do("describe", v, req)
		}
	}
	alter := func(name string, changes ...change) { p.do(name, 1, incrementalAlterRequest(kind, "sub", changes...)) }
	list()
	full("sub")
	full("")
	alter("interval too short", change{"interval.ms", set, text("99")})
	alter("interval too long", change{"interval.ms", set, text("3600001")})
	alter("interval is not a number", change{"interval.ms", set, text("x")})
	alter("no interval", change{"interval.ms", set, nil})
	alter("unknown key", change{"no.such.key", set, text("1")})
	for _, match := range []string{"client_id", "client_id=", "client_id=[", "no_such=a", "client_id=a,client_id=b", "client_id=a=b", "=a", ""} {
		alter("match "+match, change{"match", set, text(match)})
	}
	p.describe(kind, "sub")
	alter("append to a number", change{"interval.ms", add, text("1")})
	p.do("no name", 1, incrementalAlterRequest(kind, "", change{"interval.ms", set, text("1000")}))
	check := incrementalAlterRequest(kind, "sub", change{"interval.ms", set, text("1000")})
	check.ValidateOnly = true
	p.do("validate only", 1, check)
	alter("set", change{"interval.ms", set, text("1000")}, change{"metrics", set, text("org.apache.kafka.producer.,org.apache.kafka.consumer.")},
		change{"match", set, text("client_id=a.*, client_software_name=j.*,client_source_address=127.*,client_source_port=1.*,client_instance_id=b,client_software_version=3.*")})
	p.awaitChanged(kind, "sub", "interval.ms", "1000")
	full("sub")
	list()
	alter("append a second pattern", change{"match", add, text("client_id=b")})
	alter("append", change{"metrics", add, text("*")})
	alter("subtract", change{"metrics", subtract, text("*")})
	p.describe(kind, "sub", "metrics", "no.such.key")
	replace := kmsg.NewPtrAlterConfigsRequest()
	r := kmsg.NewAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, "sub"
	r.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: "interval.ms", Value: text("2000")}}
	replace.Resources = append(replace.Resources, r)
	p.do("replace", 2, replace)
	p.awaitChanged(kind, "sub", "interval.ms", "2000")
	p.describe(kind, "sub")
	alter("delete", change{"interval.ms", remove, nil})
	p.awaitChanged(kind, "sub", "interval.ms", "300000")
	p.describe(kind, "sub")
	list()
}
