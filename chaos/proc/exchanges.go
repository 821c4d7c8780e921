package proc

import (
	"time"

	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
)

// followExchange implements relay.filter for a dependency. It lets the director lose responses.
func (a *appRun) followExchange(c *relayed) (request, response func([]byte) bool) {
	var exchange *aim.Exchange
	a.tap.with(func(*traffic.Observer, time.Duration) {
		exchange = a.tap.director.NewExchange(a.cluster.links.name(c.from), a.cluster.links.name(c.to))
	})
	if exchange == nil {
		forward := func([]byte) bool { return true }
		return forward, forward
	}
	request = func(data []byte) bool {
		a.tap.with(func(*traffic.Observer, time.Duration) { exchange.Sent(len(data)) })
		return true
	}
	response = func(data []byte) bool {
		lost := false
		a.tap.with(func(_ *traffic.Observer, now time.Duration) { lost = exchange.LosesResponse(now, len(data)) })
		if lost {
			abort(c.near)
			abort(c.far)
		}
		return !lost
	}
	return request, response
}
