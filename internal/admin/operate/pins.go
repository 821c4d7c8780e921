package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// LoadMarks loads the pins, which exclude topics and nodes from the controller's balancer, and which
// nodes are in maintenance.
func (c *Cluster) LoadMarks(ctx context.Context) error {
	topics := c.topics()
	described, err := describeConfigs(ctx, c.source, append(topics, brokerDefaults), config.PinnedTopic, config.PinnedNodes, config.MaintenanceNodes)
	if err != nil {
		return err
	}
	c.PinnedTopics = nil
	for _, topic := range topics {
		if value := described[topic].own(topic, config.PinnedTopic); value != nil && strings.EqualFold(strings.TrimSpace(*value), "true") {
			c.PinnedTopics = append(c.PinnedTopics, topic.name)
		}
	}
	_, c.supportsPins = described[brokerDefaults][config.PinnedNodes]
	lists := func(key string, node int32) bool {
		value := described[brokerDefaults].own(brokerDefaults, key)
		return value != nil && slices.Contains(config.ParseNodes(*value), node)
	}
	for i := range c.Nodes {
		n := &c.Nodes[i]
		n.Pinned, n.Maintenance = lists(config.PinnedNodes, n.ID), lists(config.MaintenanceNodes, n.ID)
	}
	return nil
}

// PinnedNodes returns the IDs of the pinned nodes. LoadMarks must have been called.
func (c *Cluster) PinnedNodes() (ids []int32) {
	for _, n := range c.Nodes {
		if n.Pinned {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// topics returns the cluster's topics, sorted by name.
func (c *Cluster) topics() (topics []resource) {
	for _, p := range c.Partitions {
		topics = append(topics, topicResource(p.Topic))
	}
	return slices.Compact(topics)
}

// SetPins pins or unpins topics and nodes. It changes nothing if one of them does not exist.
func (c *Cluster) SetPins(ctx context.Context, client *kgo.Client, pinned bool, topics []string, nodes []int32) error {
	if err := c.require(nodes...); err != nil {
		return err
	}
	known := c.topics()
	for _, name := range topics {
		if !slices.Contains(known, topicResource(name)) {
			return refuse("there is no topic %s", name)
		}
	}
	var value *string
	if pinned {
		value = kmsg.StringPtr("true")
	}
	for _, name := range topics {
		if err := alterConfigs(ctx, client, topicResource(name), assignment(config.PinnedTopic, value)); err != nil {
			return fmt.Errorf("topic %s: %w", name, explainPinError(err))
		}
	}
	for _, id := range nodes {
		if err := pinNode(ctx, client, id, pinned); err != nil {
			return fmt.Errorf("node %d: %w", id, err)
		}
	}
	return nil
}

func pinNode(ctx context.Context, client *kgo.Client, id int32, pinned bool) error {
	return explainPinError(listNode(ctx, client, config.PinnedNodes, id, pinned))
}

// listNode adds a node to a note that lists nodes, or removes it.
func listNode(ctx context.Context, client *kgo.Client, key string, id int32, listed bool) error {
	change := configChange{Name: key, Op: kmsg.IncrementalAlterConfigOpSubtract, Value: kmsg.StringPtr(strconv.Itoa(int(id)))}
	if listed {
		change.Op = kmsg.IncrementalAlterConfigOpAppend
	}
	return alterConfigs(ctx, client, brokerDefaults, change)
}

var errNoPins = errors.New("the active controller runs a release without pins")

func explainPinError(err error) error {
	if errors.Is(err, kerr.InvalidConfig) {
		return fmt.Errorf("%w: %w", errNoPins, err)
	}
	return err
}
