package simulator

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"odradek/broker/config"
	"odradek/chaos"
)

// The broker settings of a plan file may be a copy of a server.properties. A run would report a node that
// they keep from working as a bug of the broker.

// machineKey matches the broker keys for identities, addresses, paths, logins and HTTP services. A runner
// has its own, with which a user's values would conflict.
var machineKey = regexp.MustCompile(`^((node|broker)\.id|process\.roles|port|host\.name|listeners|log\.dirs?|metadata\.log\.dir|cordoned\.log\.dirs|` +
	`.*\.listener\.names?|controller\.quorum\.(voters|bootstrap\.servers|auto\.join\.enable)|security\.inter\.broker\.protocol|` +
	`authorizer\.class\.name|principal\.builder\.class|super\.users|initial\.scram\.users|metrics\.listen|mirror\.files|remote\.log\.storage\.url|config\.providers|` +
	`(advertised|listener|ssl|sasl|zookeeper|console|http|config\.providers|remote\.log\.storage\.s3)\..*)$`)

// brokerSettings returns a cluster's maps of broker settings, by their place in a plan file.
func brokerSettings(c *chaos.Cluster) map[string]map[string]string {
	all := map[string]map[string]string{"cluster.config": c.Config}
	for i, own := range c.Own {
		all[fmt.Sprintf("cluster.own[%d].config", i)] = own.Config
	}
	return all
}

// removeMachineKeys removes the settings that mean nothing in a run, and returns their names.
func removeMachineKeys(c *chaos.Cluster) (removed []string) {
	for place, settings := range brokerSettings(c) {
		for key := range settings {
			if machineKey.MatchString(key) {
				delete(settings, key)
				removed = append(removed, place+"."+key)
			}
		}
	}
	slices.Sort(removed)
	return removed
}

// checkSettings rejects the settings with which a node would not start.
func checkSettings(c *chaos.Cluster) error {
	all := brokerSettings(c)
	for _, place := range slices.Sorted(maps.Keys(all)) {
		var properties []config.Property
		if c.ObjectStore {
			properties = append(properties, config.Property{Key: "remote.log.storage.url", Value: "s3://simulated"})
		}
		for _, settings := range []map[string]string{c.Config, all[place]} {
			for _, key := range slices.Sorted(maps.Keys(settings)) {
				properties = append(properties, config.Property{Key: key, Value: settings[key], Origin: place})
			}
		}
		if _, _, err := config.Load(properties); err != nil {
			return err
		}
	}
	return nil
}
