package broker

import (
	"maps"
	"time"

	"odradek/broker/metrics"
	"odradek/broker/wire"
)

// measureLoad adds the metrics that show how busy the node's listeners are, and with which clients.
func (b *Broker) measureLoad(m *metrics.Measures) {
	software := map[metrics.Software]int{}
	for i, s := range b.servers {
		listener, activity := b.node.Listeners[i].Name, s.Activity()
		m.Add(metrics.RequestsInFlight, float64(activity.Queued), listener, "queued")
		m.Add(metrics.RequestsInFlight, float64(activity.Handling), listener, "handling")
		m.Add(metrics.RequestsInFlight, float64(activity.Responding), listener, "responding")
		m.Add(metrics.ConnectionsThrottled, float64(activity.Throttled), listener)
		maps.Copy(software, activity.Software)
	}
	b.metrics.software.Measure(m, software, time.Now())
	measureBudget := func(pool string, budget *wire.Budget) {
		if budget != nil {
			m.Add(metrics.RequestMemoryUsed, float64(budget.Used())/float64(budget.Max()), pool)
		}
	}
	measureBudget("clients", b.budgets.clients)
	measureBudget("nodes", b.budgets.nodes)
}
