package config

type demotion struct{ Enabled bool }

var demotionKeys = table(func(d *demotion) []Key {
	return []Key{
		{Name: "broker.demotion.enable", Field: &d.Enabled, Type: Boolean, Default: "true", Importance: Medium, Agreement: OfLeader, Dynamic: true, WhenSet: true,
			Doc: "Moves leaderships and ISR memberships away from a running node whose disk hangs, which most other brokers reach slowly, or which is outside the largest set of brokers that all reach each other. " +
				"Also lets an active controller with such a problem step down, and a node that responds to no voter be fenced before its session expires. Not one of Kafka's keys."},
	}
})

// DemotionEnabled returns the current value of broker.demotion.enable.
func (l Layers) DemotionEnabled() bool {
	var d demotion
	fill(&d, demotionKeys, l.brokerValue)
	return d.Enabled
}
