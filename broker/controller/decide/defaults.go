package decide

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

const minISRKey = string(metadata.TwoInSync)

// AddReplicationDefaults makes a new cluster replicate by default. It does nothing if the cluster
// already has an ID. min.insync.replicas is left alone if the controller's file sets it, or sets a
// replication factor at which it would stop writes whenever a broker is down.
func (p *Plan) AddReplicationDefaults() {
	if p.Image().ClusterID != "" {
		return
	}
	p.add(metadata.ThreeReplicas.Record(false))
	_, setsMinISR := p.settings.Static[minISRKey]
	_, setsFactor := p.settings.Static[string(metadata.ThreeReplicas)]
	if !setsMinISR && (!setsFactor || p.settings.ReplicationFactor >= metadata.SafeReplicationFactor) {
		p.add(metadata.TwoInSync.Record(false))
		p.add(metadata.OneOfTwo.Record(false))
	}
}

// RaiseMinISR raises the default min.insync.replicas of a new cluster once it has three brokers. The
// number of brokers is unknown at the bootstrap, because they need not be voters.
//
// It waits for partitions that are still copying their only replica. New replicas count toward the
// minimum, so these partitions would reject writes until the copy is complete.
func (p *Plan) RaiseMinISR() {
	image := p.Image()
	if !image.HasDefault(metadata.TwoInSync) || image.Servers() < metadata.SafeReplicationFactor {
		return
	}
	for topic := range image.AllTopics() {
		_, grows := image.TopicConfig(topic.Name)[config.ReplicationGoal]
		if slices.ContainsFunc(topic.Partitions, func(partition *metadata.Partition) bool {
			return (grows || len(partition.Adding) > 0) && len(partition.ISR) < metadata.SafeMinISR
		}) {
			return
		}
	}
	p.add(metadata.TwoInSync.Record(true))
	if p.layers().Topic(nil).MinInsyncReplicas < metadata.SafeMinISR {
		next := map[string]string{}
		maps.Copy(next, p.Image().Config(allBrokers))
		next[minISRKey] = strconv.Itoa(metadata.SafeMinISR)
		p.setConfigs(allBrokers, next)
	}
}

// lowerMinISR gives min.insync.replicas=1 to the configs of a topic with two replicas, and reports whether
// it did. With the cluster's default, the topic would reject writes whenever one of its brokers is down.
func lowerMinISR(image *metadata.Image, configs map[string]string) bool {
	lowers := configs[minISRKey]+configs[config.ReplicationGoal] == "" && image.HasDefault(metadata.OneOfTwo)
	if lowers {
		configs[minISRKey], configs[config.LoweredMinISR] = "1", "true"
	}
	return lowers
}

// FitMinISRs keeps lowerMinISR's setting in step with reassignments and with tools that reset settings.
func (p *Plan) FitMinISRs() {
	if !p.Image().HasDefault(metadata.OneOfTwo) {
		return
	}
	for topic := range p.Image().AllTopics() {
		all := func(holds func(*metadata.Partition) bool) bool {
			return !slices.ContainsFunc(topic.Partitions, func(partition *metadata.Partition) bool { return !holds(partition) })
		}
		own := p.Image().TopicConfig(topic.Name)
		hasTwo := all(func(partition *metadata.Partition) bool { return len(partition.Replicas) == 2 })
		if !hasTwo && own[config.LoweredMinISR] == "" {
			continue
		}
		next := map[string]string{}
		maps.Copy(next, own)
		switch {
		case hasTwo && lowerMinISR(p.Image(), next):
		case own[minISRKey] != "1": // A user has chosen a value.
			delete(next, config.LoweredMinISR)
		case own[config.LoweredMinISR] != "" && all(func(partition *metadata.Partition) bool { return len(partition.ISR) > 2 && !partition.Reassigning() }):
			delete(next, config.LoweredMinISR)
			delete(next, minISRKey)
		}
		if !maps.Equal(own, next) {
			p.setConfigs(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic.Name}, next)
		}
	}
}

// keepChosenMinISR removes the defaults for min.insync.replicas if accepted changes set the cluster's
// value, even to its current one.
func (p *Plan) keepChosenMinISR(resource metadata.ConfigResource, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	setsMinISR := func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == minISRKey }
	for _, d := range []metadata.ReplicationDefault{metadata.TwoInSync, metadata.OneOfTwo} {
		if resource == allBrokers && p.Image().HasDefault(d) && slices.ContainsFunc(changes, setsMinISR) {
			p.add(d.Record(true))
		}
	}
}
