package kafkaenv

import (
	"fmt"
	"slices"
	"strings"

	"odradek/broker/config"
	"odradek/broker/sasl"
)

// JoinLines returns the lines to add to the file of a broker with ZooKeeper, so that it forms a cluster
// with the others. They secure the controller port like the inter-broker listener, and contain no secrets.
func JoinLines(properties []config.Property, node config.Node) []string {
	lines := []string{"controller.quorum.voters=1@host1:9190,2@host2:9190,3@host3:9190"}
	at := slices.IndexFunc(node.Listeners, func(l config.Listener) bool { return l.Name == node.InterBroker })
	if at >= 0 && node.Listeners[at].Protocol != config.Plaintext && node.Controller == nil && node.Quorum.Protocol == config.Plaintext {
		lines = append(lines, controllerSecurity(properties, node, node.Listeners[at])...)
	}
	if node.Access.Authorizer != "" {
		lines = append(lines, "# super.users must include the principal with which the nodes connect to port 9190.")
	}
	return append(lines, "# The brokers that are not among these three also need process.roles=broker.")
}

// controllerSecurity returns the lines that give the controller listener the settings of another.
func controllerSecurity(properties []config.Property, node config.Node, model config.Listener) []string {
	var protocols []string
	for _, l := range node.Listeners {
		protocols = append(protocols, l.Name+":"+string(l.Protocol))
	}
	lines := []string{fmt.Sprintf("listener.security.protocol.map=%s,%s:%s", strings.Join(protocols, ","), node.Quorum.Name, model.Protocol)}
	if model.Login != nil {
		lines = append(lines, "sasl.mechanism.controller.protocol="+model.Login.Mechanism)
	}
	if model.Login != nil && model.Login.Mechanism != sasl.Plain {
		lines = append(lines, "initial.scram.users="+model.Login.Mechanism+"=[name=<the nodes' user>,password=<its password>]")
	}
	for _, p := range properties {
		key, isOwn := strings.CutPrefix(p.Key, listenerKey(model.Name))
		line := fmt.Sprintf("%s=<the value of %s>", listenerKey(node.Quorum.Name, key), p.Key)
		if isOwn && config.Lookup(config.ScopeBroker, p.Key) != nil && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}
