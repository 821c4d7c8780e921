package sim

import (
	"testing"

	"odradek/broker/config"
	"odradek/chaos"
	"odradek/sim/internal/parts"
)

// Brokers accept the listener settings of each node.
func TestListenersOfNodes(t *testing.T) {
	plan := tasks{plan: &chaos.Plan{Cluster: chaos.Cluster{Nodes: 4, ClientListener: true}}}
	for number := 1; number <= 4; number++ {
		listeners := map[string]string{}
		plan.listen(listeners, number)
		var settings []config.Property
		for key, value := range listeners {
			settings = append(settings, config.Property{Key: key, Value: value})
		}
		roles := "broker,controller"
		if number > 3 {
			roles = "broker"
		}
		static, _, err := config.Load(append(settings, config.Property{Key: "process.roles", Value: roles}, config.Property{Key: "node.id", Value: "9"},
			config.Property{Key: "controller.quorum.bootstrap.servers", Value: "10.0.0.1:9093"}))
		if err != nil {
			t.Fatalf("node %d: %v", number, err)
		}
		if n := static.Node(); n.InterBroker != "PLAINTEXT" || len(n.Listeners) != 2 || (n.Controller != nil) != (number <= 3) {
			t.Errorf("node %d has the listeners %+v, want two, and a controller listener only on nodes 1 to 3", number, n.Listeners)
		}
	}
}

// Brokers accept the settings of each SASL mechanism.
func TestAuthenticationOfNodes(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256"} {
		plan := tasks{plan: &chaos.Plan{Cluster: chaos.Cluster{Nodes: 4, ClientListener: true, Mechanism: mechanism}}}
		plan.parts = []parts.Part{parts.Authentication(&parts.Context{Plan: plan.plan}, nil)}
		for number := 1; number <= 4; number++ {
			var settings []config.Property
			for key, value := range plan.broker(number, 0).Settings {
				settings = append(settings, config.Property{Key: key, Value: value})
			}
			static, _, err := config.Load(settings)
			if err != nil {
				t.Fatalf("node %d: %v", number, err)
			}
			n := static.Node()
			for _, l := range append(n.Listeners, n.Quorum) {
				if l.SASL == nil || l.SASL.Mechanisms[0].Name != mechanism {
					t.Errorf("%s, node %d: listener %s has the SASL settings %+v, want that mechanism", mechanism, number, l.Name, l.SASL)
				}
			}
			if n.Quorum.Login == nil {
				t.Errorf("%s, node %d: no login at controllers", mechanism, number)
			}
		}
	}
}
