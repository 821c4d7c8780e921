package app

import (
	"slices"
	"time"

	"odradek/sim/netsim"
)

// followExchange shows the director the data between an instance and a dependency, and loses the
// responses that it selects.
func (t *trafficTap) followExchange(now time.Duration, from, to netsim.End, data []byte) {
	if t.isDependency(to) {
		key := [2]netsim.End{from, to}
		if t.exchanges[key] == nil {
			exchange := t.apps.traffic.director.NewExchange(from.Host, to.Host)
			if exchange == nil {
				return
			}
			t.exchanges[key] = exchange
		}
		t.exchanges[key].Sent(len(data))
	} else if exchange := t.exchanges[[2]netsim.End{to, from}]; exchange != nil && exchange.LosesResponse(now, len(data)) {
		link := appLink{t.apps, to, from}
		link.DropResponses()
		link.Reset()
	}
}

func (t *trafficTap) isDependency(end netsim.End) bool {
	return end.Port == appPort && slices.ContainsFunc(t.apps.dependencies, func(d *dependency) bool { return d.Name == end.Host })
}
