package config

import (
	"slices"
	"strings"
)

// withNodeID treats broker.id, the ZooKeeper-era name, as a synonym of node.id, as Kafka does. If
// both are set, they must be equal.
func withNodeID(settings []Property) ([]Property, error) {
	const current, legacy = "node.id", "broker.id"
	at := func(key string) int { // the last setting of a key wins
		for i, p := range slices.Backward(settings) {
			if p.Key == key {
				return i
			}
		}
		return -1
	}
	id, old := at(current), at(legacy)
	if old < 0 {
		return settings, nil
	}
	if id >= 0 && strings.TrimSpace(settings[id].Value) != strings.TrimSpace(settings[old].Value) {
		return nil, invalid(current, "%s, but %s is %s; that is the old name of the same key: remove it", settings[id].shownValue(), legacy, settings[old].shownValue())
	}
	settings = slices.Clone(settings)
	settings[old].Key = current
	return slices.DeleteFunc(settings, func(p Property) bool { return p.Key == legacy }), nil
}

// isZooKeeperAuthorizer reports whether p selects a predecessor of standardAuthorizer, which has the same
// ACLs and settings.
func isZooKeeperAuthorizer(p Property) bool {
	class := strings.TrimSpace(p.Value)
	return p.Key == "authorizer.class.name" && (class == "kafka.security.authorizer.AclAuthorizer" || class == "kafka.security.auth.SimpleAclAuthorizer")
}
