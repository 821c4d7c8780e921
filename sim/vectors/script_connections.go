package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// connectionRate covers the limit on a node's new connections per second.
func connectionRate(p *player) {
	const key, broker = "max.connection.creation.rate", kmsg.ConfigResourceTypeBroker
	for _, resource := range []string{"", "1"} {
		p.describe(broker, resource, key)
		for _, value := range []string{"0", "-1", "1000", "much", "2147483647", "2147483648", ""} {
			req := incrementalAlterRequest(broker, resource, change{key, setConfig, text(value)})
			req.ValidateOnly = true
			p.do("set to "+value, 1, req)
		}
		p.do("set", 1, incrementalAlterRequest(broker, resource, change{key, setConfig, text("1000")}))
		p.awaitChanged(broker, resource, key, "1000")
		p.describe(broker, resource, key)
	}
	for _, resource := range []string{"1", ""} {
		p.do("unset", 1, incrementalAlterRequest(broker, resource, change{key, 1, nil}))
	}
}
