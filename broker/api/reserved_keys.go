package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
)

// reservedTopicKeys hold the state of the controller and of the commands that manage the whole
// cluster. A user who may only configure a topic must not direct those.
var reservedTopicKeys = []string{config.ThrottleUndo, config.PinnedTopic, config.MovingReplicas, config.ReplicationGoal}

// authorizeReservedKey checks that the client may set or delete a key of a topic.
func (h *Handler) authorizeReservedKey(c call, key string) error {
	if !slices.Contains(reservedTopicKeys, key) || h.authorize(c, OpAlter, ResourceCluster, clusterName, acl.Tried) || h.authorizeCluster(c, OpAlterConfigs) {
		return nil
	}
	return configErrorf(kerr.ClusterAuthorizationFailed, "Changing %s requires the permission Alter or AlterConfigs on the cluster.", key)
}

// authorizeReservedKeys checks the changes to a resource. A client that writes back the
// configuration that it has read changes nothing, and needs no further permission.
func (h *Handler) authorizeReservedKeys(c call, kind kmsg.ConfigResourceType, name string, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	if kind != kmsg.ConfigResourceTypeTopic {
		return nil
	}
	current := h.Controller.Image().TopicConfig(name)
	for _, change := range changes {
		value, isSet := current[change.Name]
		unchanged := change.Op == kmsg.IncrementalAlterConfigOpSet && isSet && change.Value != nil && *change.Value == value
		if unchanged {
			continue
		}
		if err := h.authorizeReservedKey(c, change.Name); err != nil {
			return err
		}
	}
	return nil
}

// authorizeInitialKeys checks the configuration of a new topic.
func (h *Handler) authorizeInitialKeys(c call, configs []kmsg.CreateTopicsRequestTopicConfig) error {
	for _, each := range configs {
		if err := h.authorizeReservedKey(c, each.Name); err != nil {
			return err
		}
	}
	return nil
}
